// The form of one function of a contract: its fields, and the result of a read or a transaction.

import { h, ignoreRepeat, slot } from "../lib/dom.js";
import { fateLabel, fateOf, isOvertaken } from "../lib/fate.js";
import { count, counted, short, sizeOf, visible } from "../lib/format.js";
import { outcomeOf, outcomePills } from "../lib/outcome.js";
import { addressLink, pill, transactionLink } from "../lib/parts.js";
import { reasonOf } from "../lib/reason.js";
import { CallRefused } from "../lib/rpc.js";
import { abiName } from "../lib/signatures.js";
import { decodeValues, typeOf } from "../lib/values.js";
import { callCommand, commandBox } from "../wallet/commands.js";
import { NotSent, sentenceOf } from "../wallet/senders.js";
import { BadInput, encodeArgument, exampleOf, joined, weiOf } from "./arguments.js";
import { withDraft, withFolding } from "./drafts.js";

const REVERTED = 3;
const ELEMENTS_SHOWN_MAX = 1000, DIGITS_SHOWN_MAX = 2000;

export const isRead = ({ mutability }) => mutability === "view" || mutability === "pure";

const problem = (...parts) => h("p", { class: "problem" }, parts);
const label = (name) => name && h("span", { class: "quiet symbol" }, `${visible(name)}: `);

/** Render a decoded value without abbreviating it. The members of arrays and tuples are shown while `budget.left` lasts. */
function whole({ name, type, value }, budget) {
  if (!Array.isArray(value)) return [label(name), type === "address" ? addressLink(value, true) : h("span", { class: "symbol" }, type === "string" ? `"${visible(value)}"` : String(value))];
  const [open, close] = type === "tuple" ? "()" : "[]";
  const shown = [];
  while (shown.length < value.length && budget.left-- > 0) shown.push(whole(value[shown.length], budget));
  if (shown.length < value.length) shown.push(`… ${count(value.length - shown.length)} more`);
  return [label(name), open, shown.map((one, i) => [i > 0 && ", ", one]), close];
}

function returned({ outputs }, output) {
  if (!outputs) return [problem("The artifacts disagree on the result's type, so choose one of them:"), h("p", { class: "returned mono", tabindex: "0" }, short(output, DIGITS_SHOWN_MAX))];
  const values = decodeValues(outputs, output), budget = { left: ELEMENTS_SHOWN_MAX };
  if (!values) return [problem(`The result (${counted(sizeOf(output), "bytes")}) is too large or does not fit the ABI:`), h("p", { class: "returned mono", tabindex: "0" }, short(output, DIGITS_SHOWN_MAX))];
  return values.length ? values.map((one) => h("p", { class: "returned mono", tabindex: "0" }, whole(one, budget))) : h("p", { class: "quiet" }, "The call returned no data.");
}

/** Render why the node rejected a simulated call. */
const refusal = (error, owners) => (error.code === REVERTED && typeof error.data === "string"
  ? reasonOf({ error: "execution reverted", output: error.data }, owners) : visible(error.message));

function field(draftKey, name, kind, placeholder, parse) {
  const input = withDraft(h("input", { name, placeholder, spellcheck: "false", autocapitalize: "off" }), draftKey);
  const read = () => {
    try {
      input.removeAttribute("aria-invalid");
      return parse(input.value);
    } catch (error) {
      if (!(error instanceof BadInput)) throw error;
      input.setAttribute("aria-invalid", "true");
      input.focus();
      throw new BadInput(`${name}: ${error.message}`);
    }
  };
  return { read, element: h("label", null, h("span", null, h("span", { class: "symbol" }, name), " ", h("small", { class: "mono" }, kind)), input) };
}

async function read({ app, shard, owners }, entry, call) {
  try {
    return returned(entry, await app.rpc.shard(shard, "eth_call", { ...call, from: app.session.address }, "latest"));
  } catch (error) {
    return problem(error instanceof CallRefused ? refusal(error, owners) : visible(error.message));
  }
}

/** Send a call unless it would fail or find no code. Return the `sent` transaction for `fateOf`, or else the `failure` to show. */
async function write({ app: { rpc, session }, shard, owners }, call) {
  const signer = session.current;
  try {
    if (!signer && session.senders.length) throw new NotSent("Choose a wallet under “From”.");
    if (!signer) return { failure: commandBox("Nothing was sent. Install a browser wallet and reload this page, or send from a terminal.", callCommand(rpc, shard, call)) };
    const from = await session.connect(signer);
    if (await rpc.shard(shard, "eth_getCode", call.to, "latest") === "0x") throw new NotSent(`Nothing was sent, because shard ${shard} no longer has this contract.`);
    const rejected = await rpc.shard(shard, "eth_estimateGas", { ...call, from }).then(() => null, (error) => error);
    if (rejected instanceof CallRefused) return { failure: problem("Nothing was sent, because it would fail: ", refusal(rejected, owners)) };
    if (rejected) throw rejected;
    return { sent: { shard, call: { ...call, from }, hash: await signer.send(shard, { ...call, from }) } };
  } catch (error) {
    return { failure: problem(sentenceOf(error)) };
  }
}

/** Render the state of a sent transaction, or that of its replacement. */
async function stateOf(app, sent) {
  const fate = await fateOf(app.rpc, sent);
  const labels = fate.receipt && !isOvertaken(fate) ? outcomePills(await outcomeOf(app, sent.shard, fate.receipt)) : [fateLabel(fate)];
  if (fate.replacement === "faster") labels.unshift(["plain", "Sped up"]);
  const pills = labels.map((one) => [" ", pill(...one)]);
  if (isOvertaken(fate)) return ["Transaction ", transactionLink(sent.shard, sent.hash), pills, " by ", transactionLink(sent.shard, fate.hash)];
  return ["Transaction ", transactionLink(sent.shard, fate.hash), pills];
}

/**
 * Return the `element` of a function, `refresh`, which reads it again with one call at a time, and `follow`, which updates the
 * state of its last transaction. `target` has the `app`, and the contract's `address`, `shard` and `owners`.
 */
export function functionForm(target, entry) {
  const { app, address, shard } = target, { inputs, selector } = entry, draftKey = `${address} ${selector}`;
  const fields = inputs.map((one, i) => field(`${draftKey} ${i}`, visible(one.name) || `argument ${i + 1}`, visible(typeOf(one)), visible(exampleOf(one)), (text) => encodeArgument(one, text)));
  const payment = entry.mutability === "payable" ? field(`${draftKey} value`, "Coins to send", "", "0", weiOf) : null;
  const result = slot(h("div", { class: "result", role: "status" }));
  const button = h("button", { type: "submit", class: isRead(entry) ? "button plain" : "button" }, isRead(entry) ? "Query" : "Write");
  let runs = 0, sent = null, isRefreshing = false, isStale = false;
  /** Replace the result only if its text changes, so that a selection in it survives. */
  const show = (...parts) => {
    const content = h("div", null, parts);
    result.set(content.textContent + sent?.hash, () => content);
  };
  const follow = async () => {
    const followed = sent;
    const state = followed && await stateOf(app, followed);
    if (followed && followed === sent) show(state);
  };
  const send = async (call) => {
    button.disabled = true;
    show(h("p", { class: "quiet" }, app.session.current?.isWallet ? "Confirm in the wallet." : "Sending…"));
    const written = await write(target, call);
    button.disabled = false;
    sent = written.sent ?? null;
    show(written.failure ?? ["Transaction ", transactionLink(shard, sent.hash)]);
    app.network.pollSoon();
  };
  const run = async () => {
    const ownRun = ++runs;
    sent = null;
    try {
      const call = { to: address, data: selector + joined(inputs, fields.map((one) => one.read())) };
      if (!isRead(entry)) return await send({ ...call, value: `0x${(payment?.read() ?? 0n).toString(16)}` });
      const parts = await read(target, entry, call);
      if (ownRun === runs) show(parts);
    } catch (error) {
      if (!(error instanceof BadInput)) throw error;
      show(problem(error.message));
    }
  };
  const refresh = async () => {
    isStale = true;
    if (isRefreshing) return;
    for (isRefreshing = true; isStale;) {
      isStale = false;
      await run();
    }
    isRefreshing = false;
  };
  const submit = (event) => {
    event.preventDefault();
    if (!button.disabled) run();
  };
  const all = [...fields, payment].filter(Boolean), title = [abiName(entry.name), h("span", { class: "quiet" }, `(${visible(inputs.map(typeOf).join(", "))})`)];
  const attributes = { "data-function": entry.name, autocomplete: "off", on: { submit, click: ignoreRepeat, keydown: ignoreRepeat } };
  if (isRead(entry) && !all.length) return { refresh, follow, element: h("form", { class: "function getter", ...attributes }, h("p", { class: "mono" }, title), result.element, button) };
  const element = withFolding(h("details", { class: "function" }, h("summary", null, h("span", { class: "mono" }, title), payment && [" ", pill("plain", "payable")]),
    h("form", attributes, all.map((one) => one.element), h("p", null, button), result.element)), draftKey);
  return { refresh, follow, element };
}
