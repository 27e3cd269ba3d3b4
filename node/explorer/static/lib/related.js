// Collects the transactions that belong together across shards: a send, and the deliveries, refunds and callbacks that follow from it.

import { cached } from "./cache.js";
import { sentOf } from "./decode.js";
import { int } from "./format.js";
import { messageStatuses } from "./progress.js";
import { CallRefused, orNull } from "./rpc.js";

export const LEGS_MAX = 30;
const ANCESTORS_MAX = 8, TRACES_CACHED_MAX = 2 * LEGS_MAX, TRANSACTIONS_CACHED_MAX = 500;
const TRACE = { tracer: "callTracer", tracerConfig: { withLog: true } };
const BUSY = -32005;
const traces = cached(TRACES_CACHED_MAX), transactions = cached(TRANSACTIONS_CACHED_MAX);

/** Return a mined transaction as `{ transaction, receipt }`, or null if the node does not have it. */
export const minedTransaction = (rpc, shard, hash) => transactions(`${shard} ${hash}`, async () => {
  const [transaction, receipt] = await Promise.all(["eth_getTransactionByHash", "eth_getTransactionReceipt"].map((method) => orNull(rpc.shard(shard, method, hash))));
  return transaction?.blockNumber && receipt ? { transaction, receipt } : null;
});

/** Return a transaction's top frame, or `{ refusal }` if the node cannot trace it. A busy node is asked again at the next update. */
const traceOf = (rpc, shard, hash) => traces(`${shard} ${hash}`, () => rpc.shard(shard, "debug_traceTransaction", hash, TRACE).catch((error) => {
  if (!(error instanceof CallRefused)) throw error;
  return error.code === BUSY && error.message.startsWith("busy") ? null : { refusal: error.message };
}));

/** Return the transactions that led to the given one, oldest first and ending with it. */
async function ancestry({ rpc, network }, shard, hash) {
  const path = [{ shard, hash }];
  while (path.length <= ANCESTORS_MAX) {
    const id = (await minedTransaction(rpc, path[0].shard, path[0].hash))?.transaction.receiptId;
    const [progress] = id ? await messageStatuses(rpc, [{ id }]) : [];
    if (!progress || int(progress.source) >= network.shardCount) break;
    path.unshift({ shard: int(progress.source), hash: progress.sent.transactionHash, next: id });
  }
  return path;
}

/**
 * Return the `legs` of a transaction's journey in tree order, and whether `LEGS_MAX` cut them short.
 * A leg has its `shard`, `hash` and `hops` from the start, the `message` that it delivers, and the `parent` leg that sent it.
 * Once mined, it also has its `transaction`, `receipt` and `trace`. Other messages of the transaction's ancestors are left out.
 */
export async function relatedTransactions(app, shard, hash) {
  const { rpc, network } = app;
  const path = await ancestry(app, shard, hash), legs = [], pending = [{ shard: path[0].shard, hash: path[0].hash, hops: 0 }];
  while (pending.length && legs.length < LEGS_MAX) {
    const leg = pending.pop();
    const mined = leg.shard < network.shardCount ? await minedTransaction(rpc, leg.shard, leg.hash) : null;
    // One trace at a time, because a client may have only a few expensive calls running.
    legs.push({ ...leg, ...mined, trace: mined && await traceOf(rpc, leg.shard, leg.hash) });
    const only = path[leg.hops]?.next;
    const sent = (mined?.receipt.logs ?? []).map(sentOf).filter((one) => one && (!only || one.id === only));
    pending.push(...sent.reverse().map((one) => ({ shard: one.destination, hash: one.id, hops: leg.hops + 1, parent: legs.at(-1), message: { ...one, source: leg.shard } })));
  }
  return { legs, isCut: pending.length > 0 };
}
