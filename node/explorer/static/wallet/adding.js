// The buttons that add a shard or a token to the user's wallet.

import { openDialog } from "../lib/dialog.js";
import { h } from "../lib/dom.js";
import { walletFacts } from "./chains.js";
import { chooseSender, NO_WALLET } from "./choosing.js";
import { sentenceOf } from "./senders.js";

/** Run `use` with the chosen wallet. Ask which one, if there are several and none is chosen. */
function withWallet(session, use) {
  const { current, wallets } = session;
  if (current?.isWallet) return use(current);
  if (wallets.length === 1) return use(wallets[0]);
  chooseSender(
    session,
    "Which wallet?",
    () => session.wallets,
    (wallet) => {
      session.choose(wallet.key);
      use(wallet);
    },
  );
}

/** Render a button with a status line. `add` takes a wallet, and returns a sentence. `explain` runs if there is no wallet. */
function addButton(session, attributes, text, add, explain) {
  const status = h("span", { class: "said", role: "status" });
  const use = async (wallet) => {
    status.textContent = `Confirm in ${wallet.name}.`;
    status.textContent = await add(wallet).catch((error) => sentenceOf(error, "Nothing was added", "It was not added"));
  };
  const click = () => (session.wallets.length ? withWallet(session, use) : explain(status));
  return h("span", { class: "add" }, h("button", { type: "button", ...attributes, on: { click } }, text), status);
}

export function addShardButton({ session, config }, shard, style = "button plain") {
  const add = async (wallet) => {
    await wallet.addShard(shard);
    return `Shard ${shard} is in ${wallet.name}.`;
  };
  const explain = () => {
    const advice = h("p", null, `${NO_WALLET} In a wallet, choose “Add a network” and enter:`);
    openDialog("Add this shard manually", advice, walletFacts(config.shards[shard]));
  };
  return addButton(session, { class: style }, `Add shard ${shard} to wallet`, add, explain);
}

export function addTokenButton({ session }, shard, token) {
  const add = async (wallet) => ((await wallet.addToken(shard, token)) ? `The token is in ${wallet.name}.` : "The wallet did not add it.");
  const explain = (status) => {
    status.textContent = NO_WALLET;
  };
  return addButton(session, { class: "copy", id: `add-${shard}-${token.address}` }, "Add token to wallet", add, explain);
}
