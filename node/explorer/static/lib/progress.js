// The status of cross-shard messages, and the reasons for their failures.

import { cached } from "./cache.js";
import { h } from "./dom.js";
import { int } from "./format.js";
import { jobLabel, worstJob } from "./job_parts.js";
import { withJobs } from "./jobs.js";
import { blockLink, chainName, pill, transactionLink } from "./parts.js";
import { failureNotice } from "./reason.js";
import { untilKnown } from "./retries.js";
import { isTransient, isUnanswered, orNull } from "./rpc.js";
import { reclaimRemedy, settleRemedy } from "./token_remedies.js";

const CACHED_MAX = 200;
const statuses = cached(CACHED_MAX, isFinished);

/** Fetch the status of each message, or null if the node does not know it. An adapter's message also has its `jobs`. */
export const messageStatuses = (rpc, messages) => Promise.all(messages.map(async ({ id }) => withJobs(rpc, await statusOf(rpc, id))));

/** Fetch the status of a message without its jobs. Finished messages are cached. */
const statusOf = (rpc, id) => statuses(id, async () => {
  const response = await orNull(rpc.beacon("shard_getCrossShardTransaction", id));
  return response?.receipts.find((one) => one.id === id) ?? null;
});

function isFinished(progress) {
  if (progress.beacon) return progress.state === "delivered";
  if (!progress.delivery) return false;
  if (int(progress.kind) === 3) return Boolean(progress.callback?.outcome);
  return progress.outcome !== "refunded" || Boolean(progress.returned?.delivery);
}

/** Return the message or its reply if a developer holds it, otherwise null. */
const heldOf = (progress) => [progress, progress.returned].find((one) => one?.held) ?? null;

/** Return a notice that says how to deliver a held message, or null. */
function holdNotice(progress) {
  const held = heldOf(progress);
  return held && h("p", { class: "notice" }, `${held === progress ? "This message" : "Its reply"} is held. `,
    h("code", null, `cast rpc dev_deliverMessage ${int(held.source)} ${int(held.destination)}`), " delivers the oldest held message on this route, and ",
    h("code", null, "cast rpc dev_holdMessages false"), " releases them all. In a project created by ", h("code", null, "shardnet init"), ", use ",
    h("code", null, "npx cast"), ".");
}

/** Return the tone and the label of a message's state. */
export function stateOf(progress) {
  if (!progress) return ["plain", "Unknown"];
  const job = worstJob(progress.jobs);
  if (job && job.state !== "done") return jobLabel(job);
  if (heldOf(progress)) return ["wait", progress.held ? "Held" : "Reply held"];
  if (progress.beacon && progress.state === "delivered") return progress.outcome === "failed" ? ["bad", "Rejected"] : ["good", "Delivered"];
  if (progress.callback?.outcome === "failed") return ["bad", "Callback failed"];
  if (progress.outcome === "failed") return ["bad", "Failed"];
  if (progress.outcome === "refunded") return progress.returned?.delivery ? ["bad", "Refunded"] : ["wait", "Refunding"];
  if (lacksCode(progress)) return ["wait", "No code"];
  if (progress.state === "delivered") return [progress.delivery ? "good" : "plain", "Delivered"];
  return progress.state === "crosslinked" ? ["wait", "In flight"] : ["wait", "Sent"];
}

export const statePill = (progress) => pill(...stateOf(progress));

/** Return the shard on which a message's callback runs. */
export const callbackShard = (progress) => int(int(progress.kind) === 3 ? progress.source : progress.destination);

const hasFailedCallback = (progress) => progress.callback?.outcome === "failed";
const hasFailedCall = (progress) => Boolean(progress.delivery) && progress.delivery.status !== "0x1" && int(progress.kind) !== 4;
const lacksCode = (progress) => Boolean(progress.delivery?.noCode) && int(progress.kind) !== 4;
export const hasFailed = (progress) => (progress.beacon ? progress.outcome === "failed" : hasFailedCallback(progress) || hasFailedCall(progress));
/** Whether a message failed or ran no code. For an adapter's message, only the state of its jobs counts. */
export const hasProblem = (progress) => Boolean(progress) && !progress.carrier && (hasFailed(progress) || lacksCode(progress));

export const noCodeNotice = (shard) =>
  h("div", { class: "notice" }, `The called address has no code on shard ${shard}, so nothing ran. Check the address, or deploy the contract there.`);

/** Return `notice`, and append the result of `readRemedy` once it is known. */
function appending(notice, readRemedy) {
  untilKnown(notice, async () => {
    try {
      const parts = await readRemedy();
      if (parts) notice.append(h("p", { class: "remedy" }, parts));
      return true;
    } catch (error) {
      if (!isUnanswered(error)) console.error(error);
      return !isTransient(error);
    }
  });
  return notice;
}

/** Return the `notice` that a message's own delivery failed or ran no code, with the remedy if tokens depend on it. */
export function withRemedy(rpc, progress, notice) {
  if (!progress) return notice;
  if (int(progress.kind) !== 4) return appending(notice, () => reclaimRemedy(rpc, progress));
  // The data of a result starts with the id of its call.
  return appending(notice, () => statusOf(rpc, progress.data.slice(0, 66)).then((call) => call && settleRemedy(rpc, call)));
}

/** Return notices that say why the callback failed, why the call did, or that it ran no code. */
export function failuresOf(rpc, progress) {
  if (progress.beacon) {
    return [progress.outcome === "failed" && h("p", { class: "notice bad" }, `The beacon chain rejected this request (${progress.beacon.result.replaceAll("_", " ")}) and refunds its coins, minus the fee.`)];
  }
  const place = (shard, block, hash) => ["On ", chainName(shard), " in block ", blockLink(shard, int(block.number)), ", ", transactionLink(shard, hash)];
  const { callback, delivery, id } = progress, destinationShard = int(progress.destination);
  const ofCallback = hasFailedCallback(progress)
    && failureNotice(rpc, callbackShard(progress), callback.transactionHash, callback, "The callback failed", place(callbackShard(progress), callback.block, callback.transactionHash));
  return [
    ofCallback && (int(progress.kind) === 4 ? withRemedy(rpc, progress, ofCallback) : appending(ofCallback, () => settleRemedy(rpc, progress))),
    hasFailedCall(progress) && withRemedy(rpc, progress, failureNotice(rpc, destinationShard, id, delivery, "The call failed", place(destinationShard, delivery.block, id))),
    lacksCode(progress) && withRemedy(rpc, progress, noCodeNotice(destinationShard)), holdNotice(progress)];
}
