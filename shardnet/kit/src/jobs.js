// Holds, lists and runs the jobs of adapters.
import { waitForTransactionReceipt, writeContract } from "viem/actions";
import { DIRECTORY, HOLD_SLOT, adapterAbi } from "./adapter-code.js";
import { findAdapters, ifNoAdapter, registered, sentParts, setStorage } from "./adapter-directory.js";
import { isLost } from "./carriers.js";
import { jobMessage, undeliveredJob } from "./job-outcomes.js";
import { pendingJobs, readJob, runGas } from "./job-records.js";
import { lostParts } from "./lost-parts.js";
import { sentIn, waitForDelivery } from "./messages.js";
import { KnownMessages } from "./outcomes.js";
import { Deadline, requireControls, rpc } from "./rpc.js";
import { outboxAbi } from "./system.js";

const GAS_MAX = 2n ** 64n - 1n;

export async function holdJobs(clients) {
  if (!await setHold(clients, true)) throw new Error("The network has no adapter whose jobs could be held: call adapter() first.");
}

export async function releaseJobs(clients) {
  await setHold(clients, false);
  await rpc(clients[0], "dev_settle");
}

/** Hold or release the jobs of all shards that have an adapter. Return the number of those shards. */
async function setHold(clients, isOn) {
  await requireControls(clients[0], "hold jobs");
  const lists = await Promise.all(clients.map(registered));
  const used = clients.filter((_, shard) => lists[shard].length);
  for (const client of used) await setStorage(client, DIRECTORY, HOLD_SLOT, isOn);
  return used.length;
}

export async function jobs(clients, decoding = {}) {
  const listed = (await Promise.all(clients.map(findAdapters))).flat();
  const standards = new Map(listed.map(({ address, standard }) => [address, standard]));
  const sent = new Map();
  for (const adapter of standards.keys()) {
    sent.set(adapter, await Promise.all(clients.map((client) => sentParts(client, adapter, clients.length))));
  }
  const found = [];
  for (const destination of clients.keys()) {
    for (const [adapter, standard] of standards) {
      const sources = [...clients.keys()].filter((source) => source !== destination);
      const lost = sources.map((source) => undelivered(clients, { adapter, source, destination }, sent.get(adapter)[source][destination]));
      const lists = await Promise.all([...lost, arrived(clients, destination, adapter, decoding)].map((each) => each.catch(ifNoAdapter([]))));
      found.push(...lists.flat().map((job) => ({ ...job, destination, standard, adapter })));
    }
  }
  return found;
}

async function arrived(clients, shard, adapter, decoding) {
  const found = [];
  for (const record of await pendingJobs(clients[shard], adapter)) {
    const { id, state, functionName, source, app, gas, value, failures } = record;
    const reason = failures ? (await jobMessage(clients, shard, record, decoding)).reason : null;
    found.push({ id, state, functionName, source, reason, app, gas, value, failures });
  }
  return found;
}

async function undelivered(clients, channel, sent) {
  const parts = await lostParts(clients, channel, sent);
  const firsts = parts.filter((part) => parts.find(({ id }) => id === part.id) === part);
  const unknown = { state: "undelivered", functionName: null, source: channel.source, app: null, gas: 0n, value: 0n, failures: 0 };
  return firsts.map(({ id, reason }) => ({ id, reason, ...unknown }));
}

export async function runJob(clients, job, { gas, account, timeoutMs, ...decoding } = {}) {
  if (!job?.adapter || !clients[job.destination]) throw new TypeError("runJob needs a job: pass one of those that jobs() returns.");
  if (gas !== undefined && !((typeof gas === "bigint" || Number.isInteger(gas)) && gas >= 0 && gas <= GAS_MAX)) {
    throw new RangeError("`gas` is not a whole number below 2^64: pass one such as 500_000n.");
  }
  const client = clients[job.destination];
  if (job.state === "undelivered") {
    const failure = await resend(clients, job, account, new Deadline(timeoutMs), decoding);
    if (failure) return failure;
  } else {
    await transact(client, job.adapter, "execute", [job.id, BigInt(gas ?? await runGas(client, job))], account, timeoutMs);
  }
  const record = await readJob(client, job.adapter, job.id);
  if (!record) throw new Error(`Other parts of the message ${job.id} have not arrived: call jobs() again, and run what it returns.`);
  return jobMessage(clients, job.destination, record, decoding);
}

/** Send the lost parts of a message again. Return the undelivered job if one is lost again, and otherwise null. */
async function resend(clients, job, account, deadline, decoding) {
  const counts = await sentParts(clients[job.source], job.adapter, clients.length);
  const parts = (await lostParts(clients, job, counts[job.destination])).filter(({ id }) => id === job.id);
  if (parts.some(({ data }) => !data)) throw new Error(`The node lacks the block that sent ${job.id}: use a node that keeps old blocks.`);
  for (const { data } of parts) {
    const receipt = await transact(clients[job.source], job.adapter, "resend", [job.destination, data], account, deadline.timeoutMs);
    const known = new KnownMessages(clients[job.source]);
    const [sent] = await sentIn(known, receipt, deadline);
    const carrier = await waitForDelivery(clients, known, sent, deadline, decoding);
    if (isLost(carrier)) return undeliveredJob(job.id, carrier);
  }
  return null;
}

/** Call an adapter in a transaction, and return its receipt. */
async function transact(client, address, functionName, args, account, timeout) {
  const hash = await writeContract(client, { address, abi: [...adapterAbi, ...outboxAbi], functionName, args, account });
  const receipt = await waitForTransactionReceipt(client, { hash, timeout });
  if (receipt.status !== "success") throw new Error(`The transaction ${hash} reverted: run \`shardnet trace ${hash}\` to see why.`);
  return receipt;
}
