// Finds out how far a transfer of the form has come, and what its sender can do if it has stopped.

import { sentOf } from "../lib/decode.js";
import { isOvertaken, isSameCall } from "../lib/fate.js";
import { MOVEMENT_LABELS, movementsOf } from "../lib/movements.js";
import { failuresOf, messageStatuses, stateOf } from "../lib/progress.js";
import { failureNotice } from "../lib/reason.js";
import { notice, unminedState } from "./sent_list.js";

const SENTENCES = {
  returning: "The tokens are on their way back to you.",
  refunded: "The tokens are back in your account, so you can send them again.",
  unconfirmed: "The transaction shows no such transfer, so check the recipient's balance before you send again.",
  unknown: "This node does not have the delivery, so check the recipient's balance.",
};

async function minedState({ rpc }, transfer, { transaction, receipt }) {
  const { shard, toShard, to, token } = transfer;
  const hash = receipt.transactionHash;
  if (receipt.status !== "0x1") {
    const notices = () => failureNotice(rpc, shard, hash, null, "The transaction failed", "Only a fee was paid, so you can send it again.");
    return { label: ["bad", "Failed"], done: 0, hasStopped: true, notices };
  }
  const message = receipt.logs.map(sentOf).find((one) => one?.destination === toShard);
  const [progress] = message ? await messageStatuses(rpc, [message]) : [];
  const { movements } = await movementsOf(rpc, { receipts: [{ shard, receipt }], statuses: [progress] });
  const isThisOne = (one) =>
    one.token === (token?.address ?? null) && one.units === BigInt(transfer.units) && one.to.address === to && one.to.shard === toShard;
  const movement = movements.find(isThisOne);
  // A wallet may let its user change a transaction, so its success alone proves no payment.
  const isPaid = token ? Boolean(movement) : isSameCall(transfer.call, transaction);
  const isUnderway = message && progress?.state !== "delivered";
  const crossing = movement?.state ?? (isUnderway ? "underway" : "unconfirmed");
  const state = shard !== toShard ? crossing : isPaid ? "arrived" : "unconfirmed";
  const notices = () => [...(progress ? failuresOf(rpc, progress) : []), SENTENCES[state] && notice(SENTENCES[state])];
  return {
    label: MOVEMENT_LABELS[state],
    done: state === "arrived" ? 3 : progress && progress.state !== "sent" ? 2 : 1,
    hasStopped: state !== "underway",
    messageId: message?.id,
    noticeKey: JSON.stringify([stateOf(progress), progress?.callback?.outcome]),
    notices,
  };
}

/**
 * Return the state of a transfer with a `fate`: its `label`, the number of steps that are `done`, whether it `hasStopped`, and its
 * `messageId`. `notices` renders the reasons and remedies, which change with the label and `noticeKey`.
 */
export async function transferState(app, transfer, fate) {
  return fate.receipt && !isOvertaken(fate) ? minedState(app, transfer, fate) : { done: 0, ...unminedState(app, transfer, fate) };
}
