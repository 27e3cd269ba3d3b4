// Collects the transactions that belong together across shards: a send, and the deliveries, refunds, callbacks and attempts of jobs that follow from it.

import { carrierOf, escrowOf } from "./adapters.js";
import { cached } from "./cache.js";
import { OUTBOX } from "./decode.js";
import { int } from "./format.js";
import { withDetails } from "./job_parts.js";
import { jobsIn, originOf } from "./jobs.js";
import { messageStatuses } from "./progress.js";
import { CallRefused, isTransient, orNull, unlessUnhosted } from "./rpc.js";

export const LEGS_MAX = 30;
const OUTCOMES_CACHED_MAX = 2 * LEGS_MAX, ATTEMPTS_MAX = 8, TRACES_CACHED_MAX = 2 * LEGS_MAX, TRANSACTIONS_CACHED_MAX = 500;
const TRACE = { tracer: "callTracer", tracerConfig: { withLog: true } };
const NOT_RUN = /^(call|callback) not run:/;
const traces = cached(TRACES_CACHED_MAX, (trace) => !trace.isTransient), transactions = cached(TRANSACTIONS_CACHED_MAX);
const outcomes = cached(OUTCOMES_CACHED_MAX, (outcome) => outcome.finalized);

/** Return a mined transaction as `{ transaction, receipt }`, or null if the node does not have it. */
export const minedTransaction = (rpc, shard, hash) => transactions(`${shard} ${hash}`, async () => {
  const [transaction, receipt] = await Promise.all(["eth_getTransactionByHash", "eth_getTransactionReceipt"].map((method) => orNull(rpc.shard(shard, method, hash))));
  return transaction?.blockNumber && receipt ? { transaction, receipt } : null;
});

/** Return a transaction's top frame, or `{ refusal }` if the node cannot trace it. A refusal that `isTransient` is not cached. */
const traceOf = (rpc, shard, hash) => traces(`${shard} ${hash}`, () => rpc.shard(shard, "debug_traceTransaction", hash, TRACE).catch((error) => {
  if (!(error instanceof CallRefused)) throw error;
  return { refusal: error.message, isTransient: isTransient(error) };
}));

/** Return the result of shard_getOutcome, or null if the node does not know the hash. Finalized outcomes are cached. */
export const fetchOutcome = (rpc, hash, fromOrigin = true) => outcomes(`${hash} ${fromOrigin}`, () => rpc.beacon("shard_getOutcome", hash, fromOrigin));

/** The trace of a skipped message lists all possible causes. Return it with the actual one, from the message's delivery. */
const withSkipCause = (trace, message) => (NOT_RUN.test(trace?.error ?? "") ? { ...trace, error: message?.delivery?.error || trace.error } : trace);

/** Return the first leg of an outcome, and for each ancestor of `hash` the id of the message that leads on to it. */
function ancestry(outcome, messages, shard, hash) {
  const next = new Map();
  for (let id = hash; messages.get(id)?.parent && !next.has(messages.get(id).parent); id = messages.get(id).parent) next.set(messages.get(id).parent, id);
  const { origin, messages: [first] = [] } = outcome ?? {};
  if (origin) return { next, start: { shard: int(origin.shard), hash: origin.hash } };
  return { next, start: first ? { shard: int(first.destination), hash: first.id } : { shard, hash } };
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
async function sentLegs(rpc, parent, messages) {
  const sent = [...messages.values()].filter((one) => one.parent === parent.hash).map((one) => ({ ...one, kind: int(one.kind) }));
  const carriers = await Promise.all(sent.map((one) => carrierOf(rpc, parent.shard, one)));
  const escrows = new Set(carriers.filter(Boolean).map((carrier) => `${carrier.adapter} ${escrowOf(carrier)}`));
  const isTransport = ({ kind, sender, to }) => kind === 0 && (escrows.has(`${sender} ${to}`) || (sender === OUTBOX && to === parent.carrier?.adapter));
  return sent.map((one, i) =>
    ({ shard: int(one.destination), hash: one.id, hops: parent.hops + 1, parent, message: one, carrier: carriers[i], isTransport: isTransport(one) }));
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
  const messages = new Map(), sentAs = new Map(), seen = new Set(), isNew = (key) => !seen.has(key) && seen.add(key);
  const note = (outcome) => { for (const one of outcome?.messages ?? []) messages.set(one.id, one); };
  const outcome = await fetchOutcome(rpc, hash);
  note(outcome);
  const { start, next } = ancestry(outcome, messages, shard, hash), legs = [], pending = [{ ...start, hops: 0 }];
  for (let left = LEGS_MAX; pending.length && left > 0;) {
    const leg = pending.pop();
    if (!isNew(leg.hash)) continue;
    legs.push(leg);
    if (leg.isTransport && !isFull && leg.hash !== hash) continue;
    left -= 1;
    const mined = leg.shard < network.shardCount ? await unlessUnhosted(minedTransaction(rpc, leg.shard, leg.hash)) : null;
    if (!mined) continue;
    // The outcome lacks what a later attempt has caused, and whatever is beyond the node's limits or newer than the response.
    if (leg.hash === outcome?.origin?.hash ? !outcome.origin.block : !messages.get(leg.hash)?.delivery) note(await fetchOutcome(rpc, leg.hash, false));
    // One trace at a time, because a client may have only a few expensive calls running.
    Object.assign(leg, mined, { trace: withSkipCause(await traceOf(rpc, leg.shard, leg.hash), messages.get(leg.hash)) });
    leg.jobs = await jobsOf(rpc, leg, isNew);
    const only = next.get(leg.hash), sent = await sentLegs(rpc, leg, messages);
    leg.sent = sent;
    for (const one of sent) sentAs.set(one.hash, one);
    const later = leg.jobs.flatMap((job) => job.later).map((one) => ({ ...sentAs.get(one.hash), shard: one.shard, hash: one.hash, hops: leg.hops + 1, isLater: true }));
    pending.push(...[...sent.filter((one) => !only || one.hash === only), ...later].reverse());
  }
  return { legs, isCut: pending.some((leg) => !seen.has(leg.hash)) };
}
