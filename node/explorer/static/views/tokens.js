// The token balances of an address, and its newest transfers.

import { h, slot } from "../lib/dom.js";
import { count, int, tokenAmount } from "../lib/format.js";
import { Holdings, TRANSFERS_MAX } from "../lib/holdings.js";
import { guarded, searchNotes } from "../lib/panels.js";
import { addressLink, chainName, empty, panel, table, timeAgo, transactionLink } from "../lib/parts.js";

/** Return the panel, and a function that updates it. */
export function tokensOf({ network, rpc }, address) {
  const holdings = [...Array(network.shardCount).keys()].map((shard) => new Holdings(rpc, network, shard, address));
  const body = slot(h("div", { class: "stack" }));
  const notes = searchNotes("token transfers");
  const shards = holdings.map((one) => guarded(async () => {
    await one.follow();
    body.set(holdings.map(({ version }) => version).join(), () => content(holdings, address));
    notes.show(holdings.map(({ search }) => search));
  }));
  return { element: panel("Tokens", [shards.map((one) => one.element), body.element, notes.element]), update: () => Promise.all(shards.map((one) => one.update())) };
}

function content(holdings, address) {
  const held = holdings.flatMap(({ shard, tokens }) => [...tokens].map(([contract, token]) => [named(contract, token), chainName(shard), balance(token)]));
  const moves = holdings.flatMap((one) => one.transfers.map((move) => ({ ...move, token: one.tokens.get(move.log.address) })))
    .sort((a, b) => int(b.log.blockTimestamp) - int(a.log.blockTimestamp)).slice(0, TRANSFERS_MAX);
  return [
    held.length > 0 && table(["Token", "Shard", "Balance"], held, ""),
    moves.length > 0 && table(["Transfer", "Shard", "Age", "Token", "Amount", "With"], moves.map((move) => [transactionLink(move.shard, move.log.transactionHash), chainName(move.shard),
      timeAgo(int(move.log.blockTimestamp)), named(move.log.address, move.token), amountOf(move), other(move, address)]), ""),
    empty(`At most ${TRANSFERS_MAX} transfers are shown. Tokens without a transfer in the searched blocks are missing.`)];
}

const named = (contract, token) => h("span", null, token?.symbol && [h("b", { class: "symbol" }, token.symbol), " "], addressLink(contract));

function balance({ balance: units, decimals, isNft }) {
  if (units === null) return h("span", { class: "quiet" }, "not known");
  return h("span", { class: "num" }, isNft ? `${count(units)} ${units === 1n ? "NFT" : "NFTs"}` : tokenAmount(units, decimals));
}

const amountOf = ({ units, isNft, token }) => h("span", { class: "num", title: String(units) }, isNft ? `NFT ${count(units)}` : tokenAmount(units, token?.decimals ?? 0, 6));

function other({ from, to }, address) {
  if (from === to) return "itself";
  return h("span", null, from === address ? "to " : "from ", addressLink(from === address ? to : from));
}
