// Contract revenue by stream and epoch.

import { h, slot } from "../lib/dom.js";
import { coins, count, int, visible } from "../lib/format.js";
import { guarded, updateAll } from "../lib/panels.js";
import { addressLink, chainName, heading, panel, pill, table } from "../lib/parts.js";
import { unlessPruned } from "../lib/rpc.js";
import { readDecimalsOn, wholeTokens } from "../lib/token_facts.js";
import { paced } from "../lib/waiting.js";

const EPOCHS = 5;
/** An epoch's payments become final a little after its end, so it is read again until then. */
const UNSETTLED = 2;
const PAUSE_MS = 4000;
/** Each token takes one call per shard. The amounts of any further tokens are shown in raw units. */
const TOKENS_READ_MAX = 20;
const DIGITS_SHOWN = 4;

export async function revenueView(app) {
  const { rpc, network } = app;
  const body = slot(h("div")), note = slot(h("div")), title = slot(h("span"));
  let known = new Map();
  const tokens = new Map();
  let decimalsFrom = "";
  /** Return an epoch's `revenue`, which is null if the node lacks it, or the `error`. */
  const read = async (epoch, now) => (known.get(epoch)?.isSettled ? known.get(epoch)
    : unlessPruned(rpc.beacon("shard_getRevenue", null, `0x${epoch.toString(16)}`)).then((revenue) => ({ revenue, isSettled: epoch <= now - UNSETTLED && !revenue?.missing.length }), (error) => ({ error })));
  const status = guarded(paced(PAUSE_MS, async () => {
    const now = int(network.status.beacon.epoch), epochs = [...Array(Math.min(EPOCHS, now + 1)).keys()].map((back) => now - back);
    title.set(now, () => pill("plain", `Epoch ${count(now)}`));
    known = new Map(await Promise.all(epochs.map(async (epoch) => [epoch, await read(epoch, now)])));
    const stored = epochs.filter((epoch) => known.get(epoch).revenue), found = stored.map((epoch) => known.get(epoch).revenue);
    // Only the shards whose payments are shown are asked for decimals, because the others may be unreachable.
    const counted = [...Array(network.shardCount).keys()].filter((shard) => found.some((one) => !one.missing.map(int).includes(shard)));
    if (decimalsFrom !== counted.join()) tokens.clear();
    decimalsFrom = counted.join();
    const show = () => body.set(JSON.stringify([now, found, tokens.size]), () => stored.length > 0 && streams(stored, found, now, tokens));
    show();
    const missing = [...new Set(found.flatMap((one) => one.missing))].sort(), pruned = epochs.find((epoch) => known.get(epoch).revenue === null);
    const range = [stored.length > 0 && `Searched epochs ${count(stored.at(-1))} to ${count(stored[0])}.`, pruned !== undefined && `This node has no history for epoch ${count(pruned)} and earlier.`].filter(Boolean).join(" ");
    note.set(range + missing.join(), () => [
      missing.length > 0 && h("p", { class: "quiet" }, "These shards are not counted, because no node has their blocks: ", missing.map((shard) => [chainName(int(shard)), " "])),
      h("p", { class: "searched-range" }, range)]);
    for (const { token } of found.flatMap((one) => one.streams)) {
      if (!token || tokens.has(token) || tokens.size >= TOKENS_READ_MAX) continue;
      tokens.set(token, { decimals: await readDecimalsOn(rpc, counted, token) });
      show();
    }
    const failed = [...known.values()].find((one) => one.error);
    if (failed) throw failed.error;
  }));
  const element = h("div", { class: "view" }, heading("Income reported by contracts", "Revenue", title.element),
    h("p", { class: "lead" }, "Contracts from shardnet's contract library emit a Paid event for each payment, with the name of its revenue stream, such as royalty. This page adds up those events across all shards."),
    panel("Streams by epoch", [status.element, body.element, note.element]));
  return { title: "Revenue", element, update: () => updateAll(status) };
}

/** Render a row per contract, stream and currency, with its income in each epoch. On a phone, a row is a card without empty epochs. */
function streams(epochs, found, now, tokens) {
  const rows = new Map();
  found.forEach((one, at) => one.streams.forEach((entry) => {
    const key = [entry.contract, entry.stream, entry.token].join();
    if (!rows.has(key)) rows.set(key, { entry, amounts: Array(epochs.length).fill(0n) });
    rows.get(key).amounts[at] = BigInt(entry.amount);
  }));
  const sum = (row) => row.amounts.reduce((total, amount) => total + amount, 0n);
  const ordered = [...rows.values()].sort((a, b) => (sum(a) < sum(b) ? 1 : sum(a) > sum(b) ? -1 : 0));
  return table(["Stream", "Contract", "Asset", ...epochs.map((epoch) => (epoch < now ? `Epoch ${count(epoch)}` : "This epoch"))], ordered.map(({ entry, amounts }) => [
    h("b", null, entry.name ? visible(entry.name) : `${entry.stream.slice(0, 10)}…`), addressLink(entry.contract), entry.token ? addressLink(entry.token) : "coins",
    ...amounts.map((amount) => (amount ? income(amount, entry.token, tokens) : h("span", { class: "wide-only" }, "–")))]),
  "No payments were reported in these epochs. To generate some, run: shardnet scenario run art");
}

/** Render an amount of the token at an address, or of coins if `token` is null. */
function income(amount, token, tokens) {
  if (token) return wholeTokens(amount, tokens.get(token), DIGITS_SHOWN);
  return h("span", { class: "num", title: `${amount}` }, coins(amount, DIGITS_SHOWN));
}
