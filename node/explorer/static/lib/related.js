// Collects the transactions that belong together across shards: a send, and the deliveries, refunds, callbacks and attempts of jobs that follow from it.

import { carrierOf, escrowOf } from "./adapters.js";
import { cached } from "./cache.js";
import { OUTBOX, sentOf } from "./decode.js";
import { int } from "./format.js";
import { withDetails } from "./job_parts.js";
import { jobsIn, originOf } from "./jobs.js";
import { messageStatuses } from "./progress.js";
import { CallRefused, orNull } from "./rpc.js";

export const LEGS_MAX = 30;
const ANCESTORS_MAX = 8, ATTEMPTS_MAX = 8, TRACES_CACHED_MAX = 2 * LEGS_MAX, TRANSACTIONS_CACHED_MAX = 500;
const TRACE = { tracer: "callTracer", tracerConfig: { withLog: true } };
const BUSY = -32005;
const NOT_RUN = /^(call|callback) not run:/;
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

/** The trace of a skipped message lists all possible causes. Return it with the actual one, from the message's status. */
async function withSkipCause(rpc, hash, trace) {
  if (!NOT_RUN.test(trace?.error ?? "")) return trace;
  const [progress] = await messageStatuses(rpc, [{ id: hash }]);
  return { ...trace, error: progress?.delivery?.error || trace.error };
}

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

/** Return a leg's jobs that no earlier leg has shown. Each has its `later` attempts, of which the oldest may be `omitted`. */
async function jobsOf(rpc, { shard, hash, receipt, carrier }, isNew) {
  const [progress] = carrier ? await messageStatuses(rpc, [{ id: hash }]) : [];
  const lost = (progress?.jobs ?? []).filter((job) => job.part !== undefined);
  const jobs = [...lost, ...await jobsIn(rpc, shard, receipt)].filter((job) => isNew(`${job.shard} ${job.adapter} ${job.id} ${job.part}`));
  return Promise.all(jobs.map(async (found) => {
    const job = await withDetails(rpc, found), attempts = [...new Map(job.attempts.map((one) => [one.hash, one])).values()];
    const later = attempts.slice(attempts.findIndex((one) => one.hash === hash) + 1);
    const origin = job.part === undefined && !job.isQueuedHere && await originOf(rpc, job);
    return { ...job, later: later.slice(-ATTEMPTS_MAX), omitted: later.length - ATTEMPTS_MAX, origin };
  }));
}

/** Return the legs of the messages that a leg has sent. An escrow's coins and a refund to an adapter's pool are marked as `isTransport`. */
async function sentLegs(rpc, parent) {
  const sent = parent.receipt.logs.map(sentOf).filter(Boolean), carriers = await Promise.all(sent.map((one) => carrierOf(rpc, parent.shard, one)));
  const escrows = new Set(carriers.filter(Boolean).map((carrier) => `${carrier.adapter} ${escrowOf(carrier)}`));
  const isTransport = ({ kind, sender, to }) => kind === 0 && (escrows.has(`${sender} ${to}`) || (sender === OUTBOX && to === parent.carrier?.adapter));
  return sent.map((one, i) =>
    ({ shard: one.destination, hash: one.id, hops: parent.hops + 1, parent, message: { ...one, source: parent.shard }, carrier: carriers[i], isTransport: isTransport(one) }));
}

/**
 * Return the `legs` of a transaction's journey in tree order, and whether `LEGS_MAX` cut them short.
 * A leg has its `shard`, `hash` and `hops` from the start, the `message` that it delivers, and the `parent` leg that sent it.
 * Once mined, it also has its `transaction`, `receipt`, `trace`, `jobs` and the legs that it has `sent`.
 * Other messages of the transaction's ancestors are left out.
 * A leg that `isLater` attempts a job of the leg above it. Unless `isFull`, legs that are only transport are not read and not counted.
 */
export async function relatedTransactions(app, shard, hash, isFull) {
  const { rpc, network } = app;
  const path = await ancestry(app, shard, hash), legs = [], pending = [{ shard: path[0].shard, hash: path[0].hash, hops: 0 }];
  const seen = new Set(), isNew = (key) => !seen.has(key) && seen.add(key), messages = new Map();
  for (let left = LEGS_MAX; pending.length && left > 0;) {
    const leg = pending.pop();
    if (!isNew(leg.hash)) continue;
    legs.push(leg);
    if (leg.isTransport && !isFull && leg.hash !== hash) continue;
    left -= 1;
    const mined = leg.shard < network.shardCount ? await minedTransaction(rpc, leg.shard, leg.hash) : null;
    if (!mined) continue;
    // One trace at a time, because a client may have only a few expensive calls running.
    Object.assign(leg, mined, { trace: await withSkipCause(rpc, leg.hash, await traceOf(rpc, leg.shard, leg.hash)) });
    leg.jobs = await jobsOf(rpc, leg, isNew);
    const only = path.find((one) => one.hash === leg.hash)?.next, sent = await sentLegs(rpc, leg);
    leg.sent = sent;
    for (const one of sent) messages.set(one.hash, one);
    const later = leg.jobs.flatMap((job) => job.later).map((one) => ({ ...messages.get(one.hash), shard: one.shard, hash: one.hash, hops: leg.hops + 1, isLater: true }));
    pending.push(...[...sent.filter((one) => !only || one.hash === only), ...later].reverse());
  }
  return { legs, isCut: pending.some((leg) => !seen.has(leg.hash)) };
}
