// The `shardnet` commands that the page shows when it has no account to send from.
//
// A command is a list of words. What the user has typed enters it only after validation, and a placeholder stands for anything else.

import { addressError, withChecksum } from "../lib/checksum.js";
import { h } from "../lib/dom.js";
import { coins } from "../lib/format.js";
import { copyButton } from "../lib/parts.js";
import { Invalid, recipientOf, unitsOf } from "./inputs.js";
import { COIN_DECIMALS } from "./plan.js";

const PLACEHOLDERS = new Map([
  ["KEY", "the private key of a funded account"],
  ["TOKEN", "the token's address"],
  ["ADDRESS", "the recipient"],
  ["AMOUNT", "the amount"],
  ["UNITS", "the amount in the token's smallest unit"],
]);

/** Return a text as one word for bash and zsh. */
const shellWord = (text) => (/^[\w./:-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);

const decimalOf = (wei) => coins(wei).replaceAll(",", "");

/** Return the result of `parse`, or null if it rejects the user's text. */
function parsed(parse) {
  try {
    return parse();
  } catch (error) {
    if (error instanceof Invalid) return null;
    throw error;
  }
}

/** Return the command for the transfer form's input. */
export function transferCommand(rpc, { shard, toShard, tokenText, amountText, recipientText }) {
  const recipient = parsed(() => recipientOf(recipientText, null, tokenText?.toLowerCase()));
  const to = recipient ? withChecksum(recipient) : "ADDRESS";
  const amount = parsed(() => decimalOf(unitsOf(amountText, COIN_DECIMALS))) ?? "AMOUNT";
  const route = ["--shard", shard, ...(shard === toShard ? [] : ["--to-shard", toShard]), "--rpc", rpc.base];
  if (tokenText === null) return ["shardnet", "send", "--from", "KEY", "--to", to, "--value", amount, ...route];
  const token = addressError(tokenText) ? "TOKEN" : withChecksum(tokenText);
  if (shard === toShard) return ["shardnet", "send", token, "transfer(address,uint256)", to, "UNITS", "--from", "KEY", ...route];
  return ["shardnet", "token", "send", token, "--from", "KEY", "--to", to, "--amount", amount, ...route];
}

/** Return the command that sends a call to a contract. */
export function callCommand(rpc, shard, { to, data, value }) {
  const payment = BigInt(value) ? ["--value", decimalOf(value)] : [];
  return ["shardnet", "send", "--from", "KEY", "--to", withChecksum(to), "--data", data, ...payment, "--shard", shard, "--rpc", rpc.base];
}

/** Render a command with a copy button. It follows the sentence `lead`, and a sentence that explains its placeholders. */
export function commandBox(lead, words) {
  const quoted = words.map((word) => shellWord(String(word)));
  const missing = words.filter((word) => PLACEHOLDERS.has(word)).map((word) => `${word} with ${PLACEHOLDERS.get(word)}`);
  // Each word has an element of its own, so that a line does not break at the hyphens of an option.
  const shown = quoted.map((word, index) => [index > 0 && " ", h("span", null, word)]);
  return h(
    "div",
    { class: "command" },
    h("p", null, `${lead} Replace ${new Intl.ListFormat("en").format(missing)}:`),
    h("p", { class: "copied" }, h("code", null, shown), copyButton(quoted.join(" "), "the command")),
  );
}
