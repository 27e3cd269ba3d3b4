// Reads the jobs of one adapter on one shard, and the logs of their attempts. Mirrors shardnet.client.adapters.jobs.
import { decodeAbiParameters, getAbiItem, getAddress, toEventSelector, toHex } from "viem";
import { adapterAbi } from "./adapter-code.js";
import { readAdapter } from "./adapter-directory.js";
import { rpc } from "./rpc.js";

/** Maximum number of pending jobs that are read from one adapter on one shard. Later ones appear as these succeed. */
const JOBS_LISTED_MAX = 1024;
const PAGE_JOBS = 64;
const DONE = 2;
const PRUNED_CODE = 4444;
/** Gas options assume Osaka's prices, as deliveries do. Under Amsterdam, a transaction can need this many times as much. */
const AMSTERDAM_GAS_FACTOR = 8n;
/** Limit of the raised gas, which leaves room in a transaction under the gas cap. */
const RAISED_GAS_MAX = 12_000_000n;
const FUNCTIONS = { "0x13137d65": "lzReceive", "0xd0a10260": "lzCompose", "0x56d5d475": "handle", "0x2432ef26": "receiveMessage",
  "0x475b6d9e": "nativeDrop" };
const [JOB_QUEUED, JOB_DONE, JOB_FAILED] = ["JobQueued", "JobDone", "JobFailed"].map((name) => toEventSelector(getAbiItem({ abi: adapterAbi, name })));

/** Convert IAdapter's struct `Job` to a record, whose `state` is "done", "failed", "blocked" or "waiting". */
function toRecord(adapter, job) {
  const untried = job.isBlocked ? "blocked" : "waiting";
  const pending = job.failures ? "failed" : untried;
  return { ...job, adapter, state: job.state === DONE ? "done" : pending, functionName: FUNCTIONS[job.selector] ?? job.selector };
}

/** Return a job, or null if it has not arrived. */
export async function readJob(client, adapter, id) {
  const job = await readAdapter(client, adapter, "getJob", [id]);
  return job.state ? toRecord(adapter, job) : null;
}

/** Return the jobs that have not succeeded, oldest first. */
export async function pendingJobs(client, adapter) {
  const first = await readAdapter(client, adapter, "pendingJobs", [0n]);
  const rows = first.length < PAGE_JOBS ? first : await allPages(client, adapter);
  return rows.map((job) => toRecord(adapter, job)).sort((a, b) => Number(a.number - b.number));
}

async function allPages(client, adapter) {
  // A job that succeeds changes its place with another, so all pages come from one block.
  const block = await rpc(client, "eth_blockNumber");
  const rows = [];
  for (let start = 0; start < JOBS_LISTED_MAX; start += PAGE_JOBS) {
    const page = await readAdapter(client, adapter, "pendingJobs", [BigInt(start)], { block });
    rows.push(...page.slice(0, PAGE_JOBS));
    if (page.length < PAGE_JOBS) break;
  }
  return rows;
}

/** Return the log of a job's latest attempt, or null if it had none or the node lacks its block. */
export async function latestAttempt(client, { adapter, id, triedIn }) {
  if (!triedIn) return null;
  const query = { address: adapter, topics: [[JOB_DONE, JOB_FAILED], id], fromBlock: toHex(triedIn), toBlock: toHex(triedIn) };
  const logs = await rpc(client, "eth_getLogs", query).catch((error) => (error.code === PRUNED_CODE ? [] : Promise.reject(error)));
  return logs.at(-1) ?? null;
}

/** Return the `adapter` and `id` of each job that `logs` mention. The emitter may only imitate an adapter. */
export function jobsIn(logs) {
  const own = logs.filter(({ topics }) => topics.length === 2 && [JOB_QUEUED, JOB_DONE, JOB_FAILED].includes(topics[0]));
  return own.map(({ address, topics }) => ({ adapter: getAddress(address), id: topics[1] }));
}

/** Return the revert data in a `JobFailed` log, or null for another log. */
export function failureIn({ topics, data }) {
  if (topics.length !== 2 || topics[0] !== JOB_FAILED) return null;
  try {
    return decodeAbiParameters([{ type: "bytes" }], data)[0];
  } catch {
    return null; // Any contract can log this topic.
  }
}

/** Return the gas that makes a transaction on this shard run a job as a delivery would. */
export async function runGas(client, job) {
  return runGasAfter(await rpc(client, "eth_getBlockByNumber", "latest", false), job);
}

/** Return the same as `runGas`, for a shard whose latest JSON-RPC block is `block`. */
export function runGasAfter(block, { gas }) {
  // Only blocks since Amsterdam have a slot number.
  if (!(block.slotNumber ?? block.evmSlotNumber) || gas >= RAISED_GAS_MAX) return gas;
  const raised = AMSTERDAM_GAS_FACTOR * gas;
  return raised < RAISED_GAS_MAX ? raised : RAISED_GAS_MAX;
}
