// The outcome of a transaction together with all messages that follow from it: calls, refunds, callbacks and jobs, at any depth.

import { sentOf } from "./decode.js";
import { int } from "./format.js";
import { jobLabel, worstJob } from "./job_parts.js";
import { attemptsOf, hasFailedJob, isSettled, jobsIn } from "./jobs.js";
import { hasFailed, hasProblem, messageStatuses } from "./progress.js";
import { minedTransaction } from "./related.js";
import { lacksPeer } from "./rpc.js";

const MESSAGES_FOLLOWED_MAX = 100, RESENDS_FOLLOWED_MAX = 8;
/** No further attempts are followed after this many receipts and jobs for each message that may be followed. */
const ENTRIES_PER_MESSAGE_MAX = 4;
const CALL_WITH_CALLBACK = 3, RESULT = 4;

const sentIn = (receipt) => (receipt?.logs ?? []).map(sentOf).filter(Boolean);

/**
 * Follow the messages of a mined transaction, level by level. Return the statuses of those with `problems`, the `jobs` that have not
 * succeeded, whether the transaction `hasSuccess`, whether a message `isPending`, and whether some were left unchecked (`isPartial`).
 * `lacksShard` says that this was because a shard could not be reached.
 * Also return the `statuses` of all followed messages, and all `receipts` with their shards, causes before their effects.
 */
export async function outcomeOf({ rpc, network }, shard, receipt, messagesMax = MESSAGES_FOLLOWED_MAX) {
  const outcome = { hasSuccess: receipt.status === "0x1", problems: [], jobs: [], statuses: [], receipts: [], isPending: false, isPartial: false, lacksShard: false };
  const entriesMax = ENTRIES_PER_MESSAGE_MAX * messagesMax;
  let depth = 0;
  const seen = new Set(), isNew = (key) => !seen.has(key) && seen.add(key);
  /** Return the messages of a receipt, and those of its jobs' later attempts. */
  const sentAfter = async (where, mined) => {
    if (!mined || !isNew(mined.transactionHash)) return [];
    outcome.receipts.push({ shard: where, receipt: mined, depth });
    return [...sentIn(mined), ...await sentByAttempts(await jobsIn(rpc, where, mined))];
  };
  const sentByAttempts = async (jobs) => (await Promise.all(jobs.map(async (job) => {
    if (!isNew(`${job.shard} ${job.adapter} ${job.id} ${job.part}`)) return [];
    if (!isSettled(job) && isNew(`${job.shard} ${job.adapter} ${job.id} open`)) outcome.jobs.push(job);
    if (seen.size > entriesMax) outcome.isPartial = true;
    // Only a job's last attempt can have had an effect. Any copy of a lost part may be the one that arrived.
    const attempts = seen.size > entriesMax ? [] : (await attemptsOf(rpc, job)).attempts.slice(job.part === undefined ? -1 : -RESENDS_FOLLOWED_MAX);
    return Promise.all(attempts.map(async (one) => sentAfter(one.shard, (await minedTransaction(rpc, one.shard, one.hash))?.receipt)));
  }))).flat(2);
  const deliveryOf = ({ destination, id }) => minedTransaction(rpc, destination, id).catch((error) => {
    if (!lacksPeer(error)) throw error;
    outcome.lacksShard = true;
    return null;
  });
  const follow = async (message) => {
    const [progress] = await messageStatuses(rpc, [message]), isDelivered = progress?.state === "delivered";
    const isOnShard = isDelivered && message.destination < network.shardCount;
    const mined = isOnShard ? await deliveryOf(message) : null;
    if (!progress || (isOnShard && !(mined && progress.delivery))) outcome.isPartial = true;
    else if (!isDelivered) outcome.isPending = true;
    const lost = (progress?.jobs ?? []).filter((job) => job.part !== undefined);
    const next = [...await sentAfter(message.destination, mined?.receipt), ...await sentByAttempts(lost)];
    return { message, progress, next: next.map((one) => ({ ...one, cause: progress })) };
  };
  // The status of a call already includes its callback.
  const isRepeat = ({ kind, cause }) => kind === RESULT && cause && int(cause.kind) === CALL_WITH_CALLBACK && cause.callback?.outcome;
  for (let level = await sentAfter(shard, receipt), left = messagesMax; level.length;) {
    depth += 1;
    if (level.length > left) outcome.isPartial = true;
    const followed = await Promise.all(level.slice(0, left).map(follow));
    left -= followed.length;
    outcome.problems.push(...followed.filter(({ message, progress }) => hasProblem(progress) && !isRepeat(message)).map(({ progress }) => progress));
    outcome.statuses.push(...followed.map(({ progress }) => progress).filter(Boolean));
    level = followed.flatMap(({ next }) => next);
  }
  const order = (a, b, field) => int(a.receipt[field]) - int(b.receipt[field]);
  outcome.receipts.sort((a, b) => a.depth - b.depth || a.shard - b.shard || order(a, b, "blockNumber") || order(a, b, "transactionIndex"));
  return outcome;
}

/** Return the tone and the text of each label that describes a result of `outcomeOf`. */
export function outcomePills({ hasSuccess, problems, jobs, isPending, isPartial }) {
  const counted = (count, noun) => count > 0 && (count > 1 ? `${count} ${noun}s` : `a ${noun}`);
  const failed = [counted(problems.filter(hasFailed).length, "message"), counted(jobs.filter(hasFailedJob).length, "job")].filter(Boolean).join(" and ");
  const open = worstJob(jobs.filter((job) => !hasFailedJob(job)));
  const main = !hasSuccess ? ["bad", "Failed"]
    : failed ? ["bad", `Success, but ${failed} failed`]
      : problems.length ? ["wait", "Success, but a message ran no code"] : ["good", "Success"];
  return [main, open && jobLabel(open), isPending && ["wait", "Messages in flight"], isPartial && ["plain", "Not all messages checked"]].filter(Boolean);
}
