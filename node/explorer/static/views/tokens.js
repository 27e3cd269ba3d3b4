// The token balances of an address, and its newest transfers.

import { h, slot } from "../lib/dom.js";
import { count, int } from "../lib/format.js";
import { Holdings, TRANSFERS_MAX } from "../lib/holdings.js";
import { NOBODY } from "../lib/movements.js";
import { guarded, hasSearched, searchNotes } from "../lib/panels.js";
import { addressLink, chainName, empty, panel, table, timeAgo, transactionLink } from "../lib/parts.js";
import { tokenLink, wholeTokens } from "../lib/token_facts.js";

/** Return the panel, and a function that updates it. */
export function tokensOf({ network, rpc }, address) {
  const holdings = [...Array(network.shardCount).keys()].map((shard) => new Holdings(rpc, network, shard, address));
  const body = slot(h("div", { class: "stack" }));
  const notes = searchNotes("token transfers");
  const shards = holdings.map((one) => guarded(async () => {
    await one.follow();
    const versions = holdings.map(({ version }) => version);
    const isSearched = versions.every(Boolean) && holdings.every(({ search }) => hasSearched([search]));
    body.set([...versions, isSearched].join(), () => content(holdings, address, isSearched));
    notes.show(holdings.map(({ search }) => search));
  }));
  return { element: panel("Tokens", [shards.map((one) => one.element), body.element, notes.element]), update: () => Promise.all(shards.map((one) => one.update())) };
}

function content(holdings, address, isSearched) {
  const held = holdings.flatMap(({ shard, tokens }) => [...tokens].map(([contract, token]) => [tokenLink(contract, token.symbol), chainName(shard), balance(token)]));
  const moves = holdings.flatMap((one) => one.transfers.map((move) => ({ ...move, token: one.tokens.get(move.log.address) })))
    .sort((a, b) => int(b.log.blockTimestamp) - int(a.log.blockTimestamp)).slice(0, TRANSFERS_MAX);
  if (!held.length && !moves.length) return isSearched ? empty("This address has not sent or received any token in the searched blocks.") : [];
  return [
    held.length > 0 && table(["Token", "Shard", "Balance"], held, ""),
    moves.length > 0 && table(["Transaction hash", "Shard", "Age", "Token", "Amount", "Counterparty"], moves.map((move) => [transactionLink(move.shard, move.log.transactionHash), chainName(move.shard),
      timeAgo(int(move.log.blockTimestamp)), tokenLink(move.log.address, move.token?.symbol), amountOf(move), other(move, address)]), ""),
    empty(`At most ${TRANSFERS_MAX} transfers are shown. A token is listed only if it was transferred in the searched blocks.`)];
}

function balance(token) {
  const { balance: units, isNft } = token;
  if (units === null) return h("span", { class: "quiet" }, "unknown");
  return isNft ? h("span", { class: "num" }, `${count(units)} ${units === 1n ? "NFT" : "NFTs"}`) : wholeTokens(units, token);
}

const amountOf = ({ units, isNft, token }) => (isNft ? h("span", { class: "num" }, `NFT ${count(units)}`) : wholeTokens(units, token, 6));

function other({ from, to }, address) {
  if (from === to) return "self";
  if (to === NOBODY) return "burned, or sent to another shard";
  if (from === NOBODY) return "minted, or received from another shard";
  return h("span", null, from === address ? "to " : "from ", addressLink(from === address ? to : from));
}
