// Reads the jobs of adapters, and their attempts. A job is the call of an application that a standard's message requests.
//
// A job has its `shard`, `adapter`, `id` and `state`: done, failed, blocked, waiting, or unknown if the node cannot read it.
// A lost part of a message counts as a job too. Its state is undelivered, or resent once a copy is in flight or has arrived.

import { carrierOf, isAdapter, selectorOf } from "./adapters.js";
import { cached } from "./cache.js";
import { keccak } from "./keccak.js";
import { addressIn, word } from "./decode.js";
import { int, sizeOf } from "./format.js";
import { newestLogs } from "./log_search.js";
import { isTransient, orNull, unlessUnhosted } from "./rpc.js";

const JOBS_MAX = 64, LOGS_MAX = 1000, CACHED_MAX = 500;
const JOB_WORDS = 12, DONE = 2;
const [QUEUED, SUCCEEDED, FAILED, RESENT] = ["JobQueued(bytes32,address,bytes4)", "JobDone(bytes32)", "JobFailed(bytes32,bytes)", "Resent(bytes32,uint32,uint64)"]
  .map((signature) => `0x${keccak(signature)}`);
const [GET_JOB, JOBS_OF, CARRIER_OF, MISSING_PARTS] = ["getJob(bytes32)", "jobsOf(bytes32)", "carrierOf(uint32,uint64)", "missingParts(uint32,uint64,uint64)"].map(selectorOf);
const FUNCTIONS = { "13137d65": "lzReceive", d0a10260: "lzCompose", "56d5d475": "handle", "2432ef26": "receiveMessage",
  "475b6d9e": "nativeDrop" };
const jobLists = cached(CACHED_MAX, (jobs) => jobs.length > 0 && jobs.every(isSettled));
const searches = cached(CACHED_MAX);

const numberAt = (data, index) => Number(BigInt(`0x${word(data, index)}`));
const read = (rpc, shard, to, selector, ...values) =>
  orNull(rpc.shard(shard, "eth_call", { to, data: selector + values.map((one) => BigInt(one).toString(16).padStart(64, "0")).join("") }, "latest"));

export const hasFailedJob = ({ state }) => state === "failed" || state === "undelivered";
export const isSettled = ({ state }) => state === "done" || state === "resent";
export const isLost = ({ delivery }) => Boolean(delivery) && (delivery.status !== "0x1" || Boolean(delivery.noCode));

/** Decode IAdapter's struct `Job`, which starts at word `at`. */
function decodeJob(shard, adapter, data, at) {
  const [stored, failures, queuedIn, triedIn, isBlocked] = [1, 8, 9, 10, 11].map((index) => numberAt(data, at + index));
  const state = !stored ? "unknown" : stored === DONE ? "done" : failures ? "failed" : isBlocked ? "blocked" : "waiting";
  const selector = word(data, at + 5).slice(0, 8);
  return { shard, adapter, id: `0x${word(data, at)}`, state, app: addressIn(word(data, at + 4)), name: FUNCTIONS[selector] ?? `0x${selector}`, failures, queuedIn, triedIn };
}

/** Call `getJob` or `jobsOf`, and return its jobs. They are cached once all are done. */
const readJobs = (rpc, shard, adapter, selector, id) => jobLists(`${shard} ${adapter} ${selector} ${id}`, async () => {
  const first = selector === JOBS_OF ? 2 : 0;
  const data = await read(rpc, shard, adapter, selector, id);
  if (!data) return [{ shard, adapter, id, state: "unknown" }];
  const length = Math.min(JOBS_MAX, Math.floor((sizeOf(data) / 32 - first) / JOB_WORDS));
  return Array.from({ length }, (_, i) => decodeJob(shard, adapter, data, first + i * JOB_WORDS));
});

/** Return the jobs that a receipt mentions. Each says whether it `isQueuedHere`. */
export async function jobsIn(rpc, shard, receipt) {
  const events = receipt.logs.filter(({ topics }) => topics.length === 2 && [QUEUED, SUCCEEDED, FAILED].includes(topics[0]));
  const distinct = [...new Map(events.map((log) => [log.address + log.topics[1], log])).values()].slice(0, JOBS_MAX);
  const found = await Promise.all(distinct.map(async ({ address, topics: [, id] }) => {
    const isQueuedHere = events.some((log) => log.address === address && log.topics[1] === id && log.topics[0] === QUEUED);
    const jobs = await isAdapter(rpc, shard, address) ? await readJobs(rpc, shard, address, GET_JOB, id) : [];
    return jobs.map((job) => ({ ...job, isQueuedHere }));
  }));
  return found.flat();
}

/** Return the jobs that failed in a transaction or delivery, with their present state. */
export const failedJobsIn = (rpc, shard, { logs }) => jobsIn(rpc, shard, { logs: logs.filter(({ topics }) => topics[0] === FAILED) });

/** Return a message's status with its `carrier` and `jobs` if an adapter has sent it. A part that was lost has only the job for that. */
export async function withJobs(rpc, progress) {
  const carrier = progress && await carrierOf(rpc, int(progress.source), progress);
  if (!carrier) return progress;
  const unknown = { shard: int(progress.destination), adapter: carrier.adapter, id: carrier.id, state: "unknown" };
  return { ...progress, carrier, jobs: await unlessUnhosted(carriedJobs(rpc, progress, carrier)) ?? [unknown] };
}

async function carriedJobs(rpc, progress, carrier) {
  if (carrier.part !== null && isLost(progress)) return [await lostJob(rpc, progress, carrier)];
  const shard = int(progress.destination), hasArrived = progress.state === "delivered" && await isAdapter(rpc, shard, carrier.adapter);
  return hasArrived ? readJobs(rpc, shard, carrier.adapter, JOBS_OF, carrier.id) : [];
}

async function lostJob(rpc, progress, { adapter, id, part }) {
  const source = int(progress.source), shard = int(progress.destination), copy = await read(rpc, source, adapter, CARRIER_OF, shard, part);
  const latest = !copy || copy === progress.id ? progress : (await orNull(rpc.beacon("shard_getCrossShardTransaction", copy)))?.receipts.find((one) => one.id === copy);
  const missing = await read(rpc, shard, adapter, MISSING_PARTS, source, part, part + 1);
  const hasArrived = Boolean(missing) && sizeOf(missing) === 64, isUndelivered = !hasArrived && (!latest || isLost(latest));
  const { noCode, error } = (latest ?? progress).delivery ?? {};
  return { shard, adapter, id, state: isUndelivered ? "undelivered" : "resent", source, part, copy, isResent: latest !== progress, sentIn: int(progress.sent.block.number),
    resentIn: latest ? int(latest.sent.block.number) : null, reason: noCode ? `shard ${shard} did not have the adapter` : error ?? "its delivery failed" };
}

/**
 * Return a job's newest `logs` from block `first` to `last`, oldest first. `searchedFrom` is set if older blocks were left out.
 * `version` changes with the result.
 */
const logsOf = (rpc, shard, { adapter, id }, topics, first, last, version) => searches(`${shard} ${adapter} ${id} ${topics} ${first} ${version}`, async () => {
  const found = await newestLogs(rpc, shard, { filter: { address: adapter, topics: [topics, id] }, logsMax: LOGS_MAX }, first, last);
  if (found.error && (found.first > last || isTransient(found.error))) throw found.error;
  return { logs: found.logs.reverse(), searchedFrom: found.first > first ? found.first : null };
});

/**
 * Return a job's `attempts`, oldest first: the `shard` and `hash` of each, and the revert data of a `failure`. For a lost part, return its resends.
 * Attempts before the block `searchedFrom` are missing.
 */
export async function attemptsOf(rpc, job) {
  if (job.part !== undefined) {
    if (!job.isResent || job.resentIn === null) return { attempts: [] };
    const { logs, searchedFrom } = await logsOf(rpc, job.source, job, [RESENT], job.sentIn, job.resentIn, job.copy);
    const resends = logs.filter(({ data }) => numberAt(data, 0) === job.shard && numberAt(data, 1) === job.part);
    return { attempts: resends.map((log) => ({ shard: job.source, hash: log.transactionHash })), searchedFrom };
  }
  if (!job.triedIn) return { attempts: [] };
  const { logs, searchedFrom } = await logsOf(rpc, job.shard, job, [SUCCEEDED, FAILED], job.queuedIn, job.triedIn, `${job.state} ${job.failures}`);
  const attempts = logs.map(({ transactionHash, topics, data }) =>
    ({ shard: job.shard, hash: transactionHash, failure: topics[0] === FAILED ? `0x${data.slice(130, 130 + 2 * numberAt(data, 1))}` : null }));
  return { attempts, searchedFrom };
}

/** Return the hash of the delivery or transaction that queued a job, if the node has its block. */
export const originOf = async (rpc, job) => (job.queuedIn ? (await logsOf(rpc, job.shard, job, [QUEUED], job.queuedIn, job.queuedIn, "")).logs : [])[0]?.transactionHash;
