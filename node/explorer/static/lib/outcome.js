// The outcome of a transaction together with all messages that follow from it: calls, refunds and callbacks, at any depth.

import { sentOf } from "./decode.js";
import { int } from "./format.js";
import { hasFailed, hasProblem, messageStatuses } from "./progress.js";
import { minedTransaction } from "./related.js";

const MESSAGES_FOLLOWED_MAX = 100;
const CALL_WITH_CALLBACK = 3, RESULT = 4;

const sentIn = (receipt) => (receipt?.logs ?? []).map(sentOf).filter(Boolean);

/**
 * Follow the messages of a mined transaction, level by level. Return the statuses of those with `problems`, whether the transaction
 * `hasSucceeded`, whether a message `isPending`, and whether some were left unchecked (`isPartial`).
 */
export async function outcomeOf({ rpc, network }, receipt) {
  const outcome = { hasSucceeded: receipt.status === "0x1", problems: [], isPending: false, isPartial: false };
  const follow = async (message) => {
    const [progress] = await messageStatuses(rpc, [message]), isDelivered = progress?.state === "delivered";
    const isOnShard = isDelivered && message.destination < network.shardCount;
    const mined = isOnShard ? await minedTransaction(rpc, message.destination, message.id) : null;
    if (!progress || (isOnShard && !(mined && progress.delivery))) outcome.isPartial = true;
    else if (!isDelivered) outcome.isPending = true;
    return { message, progress, next: sentIn(mined?.receipt).map((one) => ({ ...one, cause: progress })) };
  };
  // The status of a call already includes its callback.
  const isRepeat = ({ kind, cause }) => kind === RESULT && cause && int(cause.kind) === CALL_WITH_CALLBACK && cause.callback?.outcome;
  for (let level = sentIn(receipt), left = MESSAGES_FOLLOWED_MAX; level.length;) {
    if (level.length > left) outcome.isPartial = true;
    const followed = await Promise.all(level.slice(0, left).map(follow));
    left -= followed.length;
    outcome.problems.push(...followed.filter(({ message, progress }) => hasProblem(progress) && !isRepeat(message)).map(({ progress }) => progress));
    level = followed.flatMap(({ next }) => next);
  }
  return outcome;
}

/** Return the tone and the text of each label that describes a result of `outcomeOf`. */
export function outcomePills({ hasSucceeded, problems, isPending, isPartial }) {
  const failed = problems.filter(hasFailed).length;
  const main = !hasSucceeded ? ["bad", "Failed"]
    : failed ? ["bad", `Succeeded, but ${failed > 1 ? `${failed} messages` : "a message"} failed`]
      : problems.length ? ["wait", "Succeeded, but a message ran no code"] : ["good", "Succeeded"];
  return [main, isPending && ["wait", "Messages in flight"], isPartial && ["plain", "Not all messages checked"]].filter(Boolean);
}
