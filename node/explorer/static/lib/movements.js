// Finds the tokens and coins that a transaction moves, on all shards that its messages reach.
//
// A movement has `from` and `to`, each an `address` on a `shard`, its `units`, and its `token`, which is null for coins. A token leaves a
// shard by a burn, and arrives or returns by a mint. These events become one movement with a `state`, if a real message connects them.

import { OUTBOX, sentOf } from "./decode.js";
import { eventOf, isCoinTransfer, TRANSFER_TOPIC } from "./events.js";
import { int } from "./format.js";
import { messageStatuses } from "./progress.js";
import { minedTransaction } from "./related.js";
import { unlessUnhosted } from "./rpc.js";

export const NOBODY = `0x${"00".repeat(20)}`;
/** The tone, the text and the explanation of each `state`. */
export const MOVEMENT_LABELS = {
  underway: ["wait", "In flight"],
  arrived: ["good", "Arrived"],
  returning: ["wait", "Failed, refunding"],
  refunded: ["bad", "Failed, refunded"],
  failed: ["bad", "Failed", "The tokens did not arrive, and were not refunded automatically"],
  unconfirmed: ["wait", "Not confirmed", "The message was delivered, but the token contract did not report the tokens' arrival"],
  unknown: ["plain", "Unknown", "This node does not have the delivery"],
};
const MOVEMENTS_MAX = 50;
const CALL_WITH_CALLBACK = 3;
const RESULT = 4;
/** A receipt can have thousands of events, and a page asks for its transfers at each update. */
const departures = new WeakMap();

const valuesOf = (event) => event.values.map(({ value }) => value);

/** Return a receipt's Transfer events as movements within its shard. Each has a `key` that is unique in the network. */
function transfersIn(shard, receipt) {
  return (receipt?.logs ?? []).flatMap((log) => {
    const event = log.topics[0] === TRANSFER_TOPIC && !isCoinTransfer(log) && eventOf(log);
    if (!event) return [];
    const [from, to, units] = valuesOf(event);
    const place = { key: `${shard} ${receipt.transactionHash} ${log.logIndex}`, index: int(log.logIndex) };
    return {
      ...place,
      token: log.address,
      isNft: log.topics.length === 4,
      units,
      from: { shard, address: from },
      to: { shard, address: to },
    };
  });
}

const isTransfer = (one, token, from, to, units) =>
  one.token === token && one.from.address === from && one.to.address === to && one.units === units;

/** Return a receipt's transfers. A burn gets the recipient and the `id` of the message with which the token sent it to its twin. */
function departuresIn(shard, receipt) {
  if (departures.has(receipt)) return departures.get(receipt);
  const transfers = transfersIn(shard, receipt);
  const messages = new Map(receipt.logs.flatMap((log) => sentOf(log) ?? []).map((message) => [message.id, message]));
  for (const log of receipt.logs) {
    const message = messages.get(log.topics[1]);
    const event = message?.sender === log.address && message.to === log.address && eventOf(log);
    if (event?.name !== "SentTo") continue;
    const [id, , owner, to, units] = valuesOf(event);
    // Each message gets only one search, however often a contract announces it.
    messages.delete(id);
    const index = int(log.logIndex);
    const burn = transfers.findLast((one) => one.index < index && isTransfer(one, log.address, owner, NOBODY, units));
    if (burn) Object.assign(burn, { id, to: { shard: message.destination, address: to } });
  }
  departures.set(receipt, transfers);
  return transfers;
}

/** Return the `state` of a transfer between shards, and the key of the `mint` that ended it. Only a mint proves an arrival or a refund. */
async function endOf(rpc, { id, token, from, to, units }) {
  const mintIn = async ({ shard, address }, hash) => {
    const mined = await minedTransaction(rpc, shard, hash);
    return mined && (departuresIn(shard, mined.receipt).find((one) => isTransfer(one, token, NOBODY, address, units))?.key ?? false);
  };
  const [progress] = await messageStatuses(rpc, [{ id }]);
  if (progress && progress.state !== "delivered") return { state: "underway" };
  const arrival = progress?.delivery ? await unlessUnhosted(mintIn(to, id)) : null;
  if (arrival) return { state: "arrived", mint: arrival };
  if (arrival === null) return { state: "unknown" };
  const { delivery, returned } = progress;
  const hasCallback = int(progress.kind) === CALL_WITH_CALLBACK;
  const refund = hasCallback && returned?.delivery && (await mintIn(from, returned.id));
  if (refund) return { state: "refunded", mint: refund };
  if (delivery.status === "0x1" && !delivery.noCode) return { state: "unconfirmed" };
  return { state: hasCallback && returned && returned.state !== "delivered" ? "returning" : "failed" };
}

/** Return the transfer between shards that a delivery ends, in a list. `progress` is the status of its message: the call, or its result. */
async function departureBefore(rpc, progress) {
  // The data of a result starts with the id of its call.
  const [call] = int(progress.kind) === RESULT ? await messageStatuses(rpc, [{ id: progress.data.slice(0, 66) }]) : [progress];
  if (!call || call.sender !== call.to) return [];
  const origin = await minedTransaction(rpc, int(call.source), call.sent.transactionHash);
  return origin ? departuresIn(int(call.source), origin.receipt).filter(({ id }) => id === call.id) : [];
}

function coinState(progress) {
  if (progress.state !== "delivered") return "underway";
  if (!progress.delivery) return "unknown";
  if (progress.delivery.status === "0x1") return "arrived";
  return progress.returned?.delivery ? "refunded" : "returning";
}

/** Return the coins of a message to a shard as a movement, in a list. Refunds and the messages of adapters have none. */
function coinsOf(progress) {
  const isPayment = progress && !progress.beacon && !progress.carrier && progress.sender !== OUTBOX && BigInt(progress.amount) > 0n;
  if (!isPayment || int(progress.kind) > CALL_WITH_CALLBACK) return [];
  const from = { shard: int(progress.source), address: progress.sender };
  const to = { shard: int(progress.destination), address: progress.to };
  return [{ key: progress.id, id: progress.id, token: null, units: BigInt(progress.amount), from, to, state: coinState(progress) }];
}

/**
 * Return the first `movements` of a result of `outcomeOf`, and whether there are more (`isCut`).
 * If the transaction is a delivery, `progress` is the status of its message.
 */
export async function movementsOf(rpc, { receipts, statuses }, progress) {
  const before = progress ? await departureBefore(rpc, progress) : [];
  const transfers = [...before, ...receipts.flatMap(({ shard, receipt }) => departuresIn(shard, receipt))];
  const crossings = transfers.filter(({ id }) => id).slice(0, MOVEMENTS_MAX);
  await Promise.all(crossings.map(async (one) => Object.assign(one, await endOf(rpc, one))));
  const mints = new Set(crossings.map(({ mint }) => mint));
  const all = [...transfers.filter(({ key }) => !mints.has(key)), ...[progress, ...statuses].flatMap(coinsOf)];
  return { movements: all.slice(0, MOVEMENTS_MAX), isCut: all.length > MOVEMENTS_MAX };
}
