// The panel with the account's coins and tokens on each shard, and with the ways to add both to a wallet.

import { h, slot } from "../lib/dom.js";
import { searchNotes } from "../lib/panels.js";
import { addressLink, amount, chainName, empty, panel } from "../lib/parts.js";
import { tokenLink, wholeTokens } from "../lib/token_facts.js";
import { addShardButton, addTokenButton } from "./adding.js";
import { walletFacts } from "./chains.js";
import { TOKENS_MAX } from "./portfolio.js";

const DIGITS_SHOWN = 6;

/** Return a shard's section as `element`, and `show`, which takes the portfolio's entry for that shard, or undefined. */
function shardSection(app, entry) {
  const { shard } = entry;
  const coins = slot(h("span", { class: "held" }));
  const tokens = slot(h("ul", { class: "held-tokens" }));
  const failure = slot(h("div", { class: "stack" }));
  const settings = h("details", null, h("summary", null, "Network settings"), walletFacts(entry));
  const head = h("header", null, h("h3", null, chainName(shard, false)), coins.element);
  const element = h(
    "section",
    { class: "shard-assets" },
    head,
    tokens.element,
    failure.element,
    addShardButton(app, shard, "copy"),
    settings,
  );
  const row = (token) => {
    const canAdd = app.session.wallets.length > 0 && token.decimals !== null;
    const balance = h("span", { class: "held" }, wholeTokens(token.balance, token, DIGITS_SHOWN));
    return h("li", null, tokenLink(token.address, token.symbol), balance, canAdd && addTokenButton(app, shard, token));
  };
  const show = (assets) => {
    const held = [...(assets?.tokens.values() ?? [])].filter(({ balance }) => balance > 0n);
    const wei = assets?.coins ?? null;
    coins.set(String(wei), () => wei !== null && amount(wei, DIGITS_SHOWN));
    tokens.set([app.session.wallets.length, ...held.map(({ address, balance }) => `${address} ${balance}`)].join(), () => held.map(row));
    failure.set(assets, () => assets?.reading.element);
  };
  return { element, show };
}

/** Return the panel as `element`, and `show`, which takes a `Portfolio`, or null without an account. */
export function balancesPanel(app) {
  const sections = app.config.shards.map((entry) => shardSection(app, entry));
  const owner = slot(h("span"));
  const note = slot(h("div"));
  const searches = searchNotes("token transfers");
  const show = (portfolio) => {
    searches.show(portfolio?.shards.map(({ holdings }) => holdings.search) ?? []);
    owner.set(portfolio?.address ?? "", () => portfolio && addressLink(portfolio.address));
    note.set(Boolean(portfolio), () =>
      empty(
        portfolio
          ? `Up to ${TOKENS_MAX} tokens from your recent transfers are listed. If a token is missing, choose “Another token” in the form.`
          : "Connect a wallet to see its balances. A wallet treats each shard as a separate network, with the same account.",
      ),
    );
    for (const [shard, section] of sections.entries()) section.show(portfolio?.shards[shard]);
  };
  return { element: panel("Balances", [sections.map(({ element }) => element), note.element, searches.element], owner.element), show };
}
