// An address on all shards.

import { sourceLink } from "../contract/sources.js";
import { withChecksum } from "../lib/checksum.js";
import { aliasOf, identify, isDeliveredCall, withOwners } from "../lib/contracts.js";
import { h, link, slot } from "../lib/dom.js";
import { count, counted, int, sizeOf } from "../lib/format.js";
import { gapNotice, gapOf } from "../lib/gaps.js";
import { addressSource } from "../lib/history.js";
import { transactionList } from "../lib/listing.js";
import { messageStatuses } from "../lib/progress.js";
import { sequelsOf } from "../lib/sequels.js";
import { readName, readSymbol } from "../lib/token_facts.js";
import { amount, chainName, copyButton, empty, heading, nameOf, panel, pill, table } from "../lib/parts.js";
import { logs } from "../lib/logs.js";
import { creatorNote } from "./creator.js";
import { proxyNote } from "./proxy.js";
import { tokenPanels } from "./token.js";
import { tokensOf } from "./tokens.js";
import { LogFeed } from "../lib/log_search.js";
import { guarded, searchNotes, updateAll } from "../lib/panels.js";

const LOG_BLOCKS = 10_000, LOGS_SHOWN = 20;
const COLUMNS = ["Shard", "Balance", "Nonce", "Pending", "Code"];

export async function addressView(app, address, cursor) {
  const { network, rpc } = app;
  const shards = [...Array(network.shardCount).keys()];
  const written = withChecksum(address);
  const total = slot(h("div")), rows = slot(h("div")), alias = slot(h("div", { class: "stack" })), tokens = tokensOf(app, address);
  const notices = slot(h("div", { class: "stack" }));
  const history = transactionList(app, addressSource(app, address), `/address/${address}`, cursor, "This address has no transactions.",
    { follow: (listed) => sequelsOf(app, address, listed) });
  const details = await Promise.all(shards.map((shard) => describe(rpc, shard, address)));
  const token = tokenPanels(app, address, details);
  const holders = details.filter((one) => one.code && one.code !== "0x").map((one) => one.shard);
  const events = holders.map((shard) => eventsOf(app, shard, address));
  const proxy = proxyNote(app, address, holders);
  const creator = creatorNote(app, address, () => details);
  const names = [...new Set(details.map((one) => one.contract).filter(Boolean))].join(", ");
  const functions = holders.length > 0 && link(`/contract/${address}`, { class: "button" }, "Read and write");
  const source = await sourceLink(address, details);
  const origin = guarded(async () => {
    await history.update();
    const delivery = history.rows().find(({ transaction }) => transaction.from === address && isDeliveredCall(transaction));
    const [progress] = delivery && !alias.element.firstChild ? await messageStatuses(rpc, [{ id: delivery.hash }]) : [];
    if (progress) alias.set("known", () => h("p", null, aliasOf(progress), ". That account's cross-shard calls arrive with this address as msg.sender. Nobody has a private key for it."));
  }, { isQuiet: true });
  const balances = guarded(async () => {
    const [held, ...pools] = await Promise.all([rpc.beacon("shard_getBalances", address, "latest"), ...shards.map((shard) => poolOf(app, shard, address))]);
    const gaps = pools.map((pool) => pool?.gap);
    notices.set(JSON.stringify(gaps), () => gaps.filter(Boolean).map(gapNotice));
    const isComplete = held.shards.every(({ balance }) => balance !== null);
    total.set(`${held.total} ${isComplete}`, () =>
      h("p", { class: "total" }, h("span", { class: "quiet" }, isComplete ? "Total balance " : "Balance on available shards "), amount(held.total)));
    rows.set(JSON.stringify([held, pools]), () => table(COLUMNS, held.shards.map((entry, i) => {
      if (entry.balance === null) return [chainName(i), unavailable(), "–", "–", "–"];
      return [chainName(i), amount(entry.balance), h("span", { class: "num" }, count(int(entry.nonce))), pendingCell(pools[i], entry), code(details[i])];
    }), "There are no shards."));
  });
  const element = h("div", { class: "view" }, heading(nameOf(address) ?? (names || "Address"), token.title, total.element, source, functions),
    h("p", { class: "whole mono" }, written, copyButton(written, "the address")), creator.elements, origin.element, alias.element, proxy.elements, notices.element, token.elements,
    panel(null, [balances.element, rows.element]), panel("Transactions", history.element), tokens.element, events.map((one) => one.element));
  // The panels depend on the code. Build them again when a shard could not be read before, or when a contract has been deployed.
  let isOutdated = false;
  const codes = guarded(async () => {
    const lacking = details.filter(({ shard }) => !holders.includes(shard));
    const found = await Promise.all(lacking.map(({ shard }) => describe(rpc, shard, address)));
    isOutdated ||= found.some(({ code }, i) => code !== null && code !== lacking[i].code);
  });
  return { title: "Address", element, isOutdated: () => isOutdated, update: () => updateAll(token, balances, origin, creator, proxy, tokens, codes, ...events) };
}

const unavailable = () => h("span", { class: "quiet" }, "unavailable");

/** Return an address's `nextNonce` in a shard's mempool, and its nonce `gap`. Return null if the mempool could not be read. */
async function poolOf(app, shard, address) {
  const reads = [app.rpc.shard(shard, "eth_getTransactionCount", address, "pending"), gapOf(app, shard, address)];
  return Promise.all(reads).then(([nonce, gap]) => ({ nextNonce: int(nonce), gap }), () => null);
}

function pendingCell(pool, { nonce }) {
  if (!pool) return unavailable();
  const waiting = pool.nextNonce - int(nonce) + (pool.gap?.queued ?? 0);
  return waiting > 0 ? pill("wait", `${count(waiting)} pending`) : h("span", { class: "quiet" }, "none");
}

/** Return the panel with a contract's newest events on a shard, and a function that updates it. */
function eventsOf({ rpc, network }, shard, address) {
  const feed = new LogFeed(rpc, shard, { filter: { address }, logsMax: LOGS_SHOWN, blocksMax: LOG_BLOCKS });
  const list = slot(h("div")), notes = searchNotes("events");
  let shown = null;
  const status = guarded(async () => {
    await feed.follow(network.head(shard));
    notes.show([feed]);
    const key = feed.logs.map((log) => `${log.blockNumber} ${log.logIndex}`).join();
    if (key === shown || feed.failure) return;
    const found = await withOwners(rpc, shard, feed.logs);
    list.set(key, () => (found.length ? logs(found, shard) : empty("No events were found in the searched blocks.")));
    shown = key;
  });
  return { element: panel(["Events on ", chainName(shard, false)], [status.element, list.element, notes.element]), update: status.update };
}

/** Return the `code` at an address and the names of its contract. `code` is null if any of these could not be read. */
async function describe(rpc, shard, address) {
  const code = await rpc.shard(shard, "eth_getCode", address, "latest").catch(() => null);
  if (code === "0x" || code === null) return { shard, code };
  const stated = await Promise.all([readName, readSymbol].map((read) => read(rpc, shard, address))).catch(() => null);
  if (!stated) return { shard, code: null };
  const [name, symbol] = stated;
  return { shard, code, contract: !nameOf(address) && (await identify(shard, address, code)).name, name, symbol };
}

function code(one) {
  if (one.code === null) return unavailable();
  if (one.code === "0x") return h("span", { class: "quiet" }, "none");
  return h("span", null, one.contract && [h("b", { class: "symbol" }, one.contract), ", "], counted(sizeOf(one.code), "bytes"), one.name && h("span", { class: "says" }, " reported name “", h("b", { class: "symbol" }, one.name), "”", one.symbol && [" (", h("b", { class: "symbol" }, one.symbol), ")"]));
}
