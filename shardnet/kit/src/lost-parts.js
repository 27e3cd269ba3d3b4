// Finds the parts of messages whose delivery Outbox skipped or failed, by comparing an adapter's counters on two shards.
// A `channel` is `{ adapter, source, destination }`. Mirrors shardnet.client.adapters.lost.
import { ifNoAdapter, readAdapter } from "./adapter-directory.js";
import { carriedId } from "./carriers.js";
import { printable } from "./errors.js";
import { rpc } from "./rpc.js";

/** Maximum number of missing parts that are checked for one channel, oldest first. */
const PARTS_CHECKED_MAX = 1024;
const PAGE_PARTS = 64;

/**
 * Return those of the `sent` parts that Outbox has delivered without effect. Each has the `id` of the standard's message, the `data` for
 * `resend`, and a `reason`. If the node lacks the source's block, `id` is that of the Outbox message, and `data` is null.
 */
export async function lostParts(clients, channel, sent) {
  const parts = [];
  for (const number of await missingNumbers(clients, channel, sent)) parts.push(await partIfLost(clients, channel, BigInt(number)));
  return parts.filter(Boolean);
}

/** Return whether a part has yet to arrive. */
export async function isMissing(clients, channel, number) {
  return (await missingIn(clients, channel, Number(number), Number(number) + 1)).length > 0;
}

/** Return the id of the latest Outbox message that carried a part. */
export function carrierOf(clients, { adapter, source, destination }, number) {
  return readAdapter(clients[source], adapter, "carrierOf", [destination, number]);
}

async function partIfLost(clients, channel, number) {
  const carrier = await carrierOf(clients, channel, number);
  const found = await rpc(clients[channel.source], "shard_getCrossShardTransaction", carrier);
  const status = found?.receipts.find(({ id }) => id === carrier);
  if (status && status.state !== "delivered") return null;
  const delivery = status?.delivery;
  if (delivery && !delivery.error && !delivery.noCode) return null;
  // An earlier copy may have arrived, or this one since the first check.
  if (!await isMissing(clients, channel, number)) return null;
  if (!status) return { id: carrier, data: null, reason: "the node lacks the block that sent it" };
  const reason = delivery?.noCode ? `shard ${channel.destination} lacked the adapter` : delivery?.error || "its delivery failed";
  return { id: carriedId(status) ?? carrier, data: status.data, reason: printable(reason) };
}

async function missingNumbers(clients, channel, sent) {
  const numbers = [];
  let start = 0;
  while (start < sent && numbers.length < PARTS_CHECKED_MAX) {
    const page = await missingIn(clients, channel, start, sent);
    numbers.push(...page);
    start = page.length < PAGE_PARTS ? sent : Math.max(page.at(-1), start) + 1;
  }
  return numbers.slice(0, PARTS_CHECKED_MAX);
}

async function missingIn(clients, { adapter, source, destination }, start, end) {
  const all = Array.from({ length: Math.min(end - start, PAGE_PARTS) }, (_, offset) => start + offset);
  const page = await readAdapter(clients[destination], adapter, "missingParts", [source, BigInt(start), BigInt(end)]).catch(ifNoAdapter(all));
  return page.slice(0, PAGE_PARTS).map(Number);
}
