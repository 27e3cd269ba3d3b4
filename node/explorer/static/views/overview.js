// The live overview of the network.

import { h, link, slot } from "../lib/dom.js";
import { coins, count, counted, flightNote, int, visible, waiting } from "../lib/format.js";
import { messageStatuses, stateOf, statePill } from "../lib/progress.js";
import { blockLink, chainMark, chainName, gasPrice, hop, hueOf, BEACON_HUE, messageLink, panel, pill, tight, timeAgo } from "../lib/parts.js";
import { activityChart } from "../lib/activity.js";
import { poolGapNotice, shardsWithGaps } from "../lib/gaps.js";
import { blockSource } from "../lib/history.js";
import { transactionList } from "../lib/listing.js";
import { chainFailure, guarded, hasSearched, searchNotes, updateAll } from "../lib/panels.js";
import { addShardButton } from "../wallet/adding.js";

const BLOCKS_SHOWN = 8, MESSAGES_SHOWN = 6, TRANSACTIONS_SHOWN = 6, WALLET_BUTTONS_MAX = 4;
/** Blocks of all shards together that are searched for recent transactions. */
const BLOCKS_SEARCHED_MAX = 600;

export async function overview(app) {
  const { network } = app;
  const excerpt = { rowsMax: TRANSACTIONS_SHOWN, blocksMax: Math.ceil(BLOCKS_SEARCHED_MAX / network.shardCount) };
  const parts = { figures: slot(h("div", { class: "figures" })), picture: slot(h("div", { class: "weave-frame" })), cards: slot(h("div", { class: "cards" })),
    blocks: slot(h("div")), unread: slot(h("div", { class: "stack status" })), messages: messageList(app), gaps: slot(h("div", { class: "stack" })),
    transactions: transactionList(app, blockSource(app), "/transactions", undefined, "No transactions were found in the searched blocks.", { excerpt }) };
  const element = h("div", { class: "view" },
    h("h1", { class: "hidden" }, "Overview"),
    walletRow(app),
    parts.figures.element,
    panel("Live blocks and crosslinks", [parts.unread.element, parts.picture.element], h("p", { class: "legend" }, h("i", { class: "dot final" }), "finalized (crosslinked) ", h("i", { class: "dot" }), "confirmed by its shard")),
    panel("Latest transactions", [parts.transactions.element, parts.gaps.element], link("/transactions", null, "View all")),
    parts.cards.element,
    h("div", { class: "columns uneven" }, panel("Latest blocks", parts.blocks.element), panel("Latest messages", parts.messages.element, link("/messages", null, "View all"))));
  return { title: "Overview", element, update: () => update(app, parts) };
}

function walletRow(app) {
  const { config, network } = app;
  return h("div", { class: "heading-extra" },
    link("/wallet", { class: "button" }, network.shardCount > 1 ? "Send to another shard" : "Send coins or tokens"),
    network.hasFaucet && link("/faucet", { class: "button plain" }, "Get coins"),
    config.shards.slice(0, WALLET_BUTTONS_MAX).map(({ shard }) => addShardButton(app, shard)));
}

function messageList({ network, rpc }) {
  const list = slot(h("div")), notes = searchNotes("messages");
  const status = guarded(async () => {
    notes.show(network.messageFeeds);
    if (!hasSearched(network.messageFeeds)) return;
    const messages = network.messages.slice(0, MESSAGES_SHOWN), statuses = await messageStatuses(rpc, messages);
    list.set(JSON.stringify(messages.map((one, i) => [one.id, stateOf(statuses[i])])), () => tight(["Message", "Route", "Status", "*Value"], messages.map((one, i) => [
      messageLink(one.id), hop(one.source, one.destination), statePill(statuses[i]), h("span", { class: "num", title: `${one.amount} wei` }, coins(one.amount, 6))]),
    "No messages were found in the searched blocks."));
  });
  return { element: h("div", null, status.element, list.element, notes.element), update: status.update };
}

function flightFigure({ errors, supply, pending, closed, uncounted }) {
  if (errors.has("channels") || pending === null) return unknownFigure("Messages in flight", errors.get("channels"));
  if (uncounted) return figure("Messages in flight", pending ? `at least ${count(pending)}` : "–", `${counted(uncounted, "channels")} could not be read`);
  return figure("Messages in flight", count(pending), closed ? `${counted(closed, "channels")} full and temporarily closed` : supply && flightNote(pending, supply));
}

function supplyFigure({ errors, supply }) {
  if (errors.has("supply") || !supply) return unknownFigure("Supply", errors.get("supply"));
  return figure("Supply", BigInt(supply.imbalance) === 0n ? pill("good", "Balanced") : pill("bad", `Off by ${coins(supply.imbalance)}`), link("/supply", null, "View breakdown"));
}

function update(app, parts) {
  const { network } = app;
  const { status, supply, errors } = network;
  // The search may take many requests, so the page does not wait for it.
  parts.transactions.update();
  const unread = ["beacon", ...network.blocks.keys()].filter((chain) => errors.has(chain));
  parts.unread.set(unread.map((chain) => `${chain} ${errors.get(chain).message}`).join(), () => unread.map((chain) => chainFailure("blocks", chain, errors.get(chain))));
  const stuck = shardsWithGaps(status);
  parts.gaps.set(stuck.join(), () => poolGapNotice(stuck));
  const rate = rateText(network);
  parts.figures.set(JSON.stringify([rate, status.peers, supply?.inFlight, supply?.imbalance, network.pending, network.closed, network.uncounted, errors.get("supply")?.message, errors.get("channels")?.message]), () => [
    figure("TPS", rate, "average over the last 30 s"),
    flightFigure(network),
    app.config.minesOnDemand ? figure("Mode", "Development", "one process, no peers")
      : figure("Peers", count(int(status.peers)), status.ready ? "this node is synced" : int(status.peers) ? "syncing" : "disconnected"),
    supplyFigure(network)]);
  parts.picture.set(Math.floor(Date.now() / 500) + app.width(), () => activityChart(network, app.width()));
  parts.cards.set(JSON.stringify([status.shards, status.beacon, [...network.blocks.keys()].map((shard) => network.rate(shard))]), () => [
    beaconCard(app), ...status.shards.map((entry) => shardCard(network, entry))]);
  const newest = network.blocks.flatMap((blocks, shard) => blocks.slice(0, BLOCKS_SHOWN).map((block) => ({ shard, block })))
    .sort((a, b) => int(b.block.timestamp) - int(a.block.timestamp) || int(b.block.number) - int(a.block.number)).slice(0, BLOCKS_SHOWN);
  parts.blocks.set([unread.length, ...newest.map(({ block }) => block.hash)].join(), () => tight(["Chain", "Block", "Transactions", "Age"], newest.map(({ shard, block }) =>
    [chainName(shard), blockLink(shard, int(block.number)), h("span", { class: "num" }, count(block.transactions.length)), timeAgo(int(block.timestamp))]), unread.length ? "The blocks could not be read." : "Loading…"));
  return updateAll(parts.messages);
}

const rateText = (network, shard) => network.rate(shard)?.toFixed(1) ?? "–";

const figure = (name, value, note) => h("div", { class: "figure" }, h("span", { class: "figure-name" }, name), h("strong", null, value), h("span", { class: "figure-note" }, note));

const unknownFigure = (name, error) => figure(name, "–", error ? `could not be read: ${visible(error.message)}` : "loading…");

function heads(rows) {
  return h("dl", { class: "heads" }, rows.map(([name, value, title]) => h("div", { title }, h("dt", null, name), h("dd", { class: "num" }, value))));
}

function shardCard(network, entry) {
  const shard = int(entry.shard);
  const known = (ref) => (ref ? blockLink(shard, int(ref.number)) : "–");
  const pool = entry.pool;
  return h("article", { class: "card", vars: { hue: hueOf(shard) } },
    h("header", null, h("h2", null, link(`/shard/${shard}`, null, chainMark(shard), `Shard ${shard}`)), h("span", { class: "quiet" }, `chain ID ${int(entry.chainId)}`)),
    h("p", { class: "height num" }, count(network.head(shard)), !entry.latest && h("small", null, entry.joining ? ` joining, ${int(entry.joining)} % of the state downloaded` : " not run by this node")),
    heads([["Safe", known(entry.safe), "Confirmed by the shard's committee"], ["Finalized", known(entry.finalized), "Crosslinked in a finalized beacon block"],
      ["Base fee", gasPrice(entry.baseFeePerGas)],
      ["TPS", rateText(network, shard)],
      ["Mempool", pool ? waiting(pool) : "–"],
      ["Committee", count(entry.committee.length)]]));
}

function beaconCard(app) {
  const { beacon } = app.network.status;
  const number = int(beacon.head.number), epoch = int(beacon.epoch);
  return h("article", { class: "card", vars: { hue: BEACON_HUE } },
    h("header", null, h("h2", null, link("/beacon", null, chainMark("beacon"), "Beacon chain")), h("span", { class: "quiet" }, `epoch ${count(epoch)}`)),
    h("p", { class: "height num" }, blockLink("beacon", number)),
    heads([["Finalized", blockLink("beacon", number)], ["Epoch", link(`/validators/${epoch}`, null, count(epoch))], ["Committee", count(beacon.committee.length)],
      ["Progress", h("span", { title: "Beacon blocks so far in this epoch" }, `${count(number % app.config.epochLength)} of ${count(app.config.epochLength)}`)]]));
}
