// Describes the outcome of a job as a message of the kind "job". `decoding` is `{ abi, abiAt }`, as in the options of waitForMessages.
import { isAddressEqual } from "viem";
import { holdsJobs, ifNoAdapter } from "./adapter-directory.js";
import { describeRevert } from "./errors.js";
import { failureIn, latestAttempt, pendingJobs, readJob } from "./job-records.js";
import { receiptOrNull, rpc } from "./rpc.js";

const REASONS = {
  done: null,
  failed: "the node lacks the block in which it failed",
  blocked: "it waits for an earlier message of its sender",
  waiting: "it waits to be run",
};

const hasRun = ({ state }) => state === "done" || state === "failed";

/** Return the `reason` and the decoded `error` of a job that has reverted with `output`. */
export function jobFailure({ app }, output, { abi = [], abiAt = () => [] }) {
  return describeRevert(output, [abiAt(app), abi]);
}

/** Describe a job by its latest attempt. */
export async function jobMessage(clients, shard, job, decoding) {
  const attempt = await latestAttempt(clients[shard], job);
  const output = attempt && failureIn(attempt);
  return {
    id: job.id,
    kind: "job",
    source: job.source,
    destination: shard,
    sender: job.adapter,
    to: job.app,
    amount: job.value,
    success: job.state === "done",
    ...(output && job.state === "failed" ? jobFailure(job, output, decoding) : { reason: REASONS[job.state], error: null }),
    noCode: false,
    receipt: attempt && await receiptOrNull(clients[shard], attempt.transactionHash),
  };
}

/** Describe the job of the message `id`, of which the delivered message `carrier` has lost a part. */
export function undeliveredJob(id, carrier) {
  const cause = carrier.noCode ? `shard ${carrier.destination} lacks the adapter` : carrier.reason;
  return { ...carrier, id, kind: "job", success: false, noCode: false, reason: `its message is undelivered: ${cause}` };
}

/** Return the outcome of the first job that failed within a carrier's delivery, or null if none did. */
export async function failureInDelivery(client, adapter, receipt, decoding) {
  const log = receipt.logs.find((each) => isAddressEqual(each.address, adapter) && failureIn(each));
  const job = log && await readJob(client, adapter, log.topics[1]).catch(ifNoAdapter(null));
  return job ? { success: false, ...jobFailure(job, failureIn(log), decoding) } : null;
}

/** Return a job's current record, or null while `shardnet dev` is about to run it. Throw if it is held. */
export async function settledJob(client, job) {
  if (hasRun(job)) return job;
  const pending = await pendingJobs(client, job.adapter);
  const now = pending.find(({ id }) => id === job.id) ?? await readJob(client, job.adapter, job.id) ?? job;
  if (hasRun(now)) return now;
  if (await holdsJobs(client)) {
    throw new Error(`The job ${job.id} is held: call runJob or releaseJobs first, or in a step of explore, do not wait.`);
  }
  // A waiting job may be the one that blocks it.
  const isDue = pending.some(({ state }) => state === "waiting") && (await rpc(client, "shard_getNetwork")).minesOnDemand;
  return isDue ? null : now;
}
