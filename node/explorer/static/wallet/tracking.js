// Finds out how far a transfer of the form has come, and what its sender can do if it has stopped.

import { sentOf } from "../lib/decode.js";
import { h } from "../lib/dom.js";
import { fateLabel, fateOf, isOvertaken, isSameCall, isUnderpriced } from "../lib/fate.js";
import { visible } from "../lib/format.js";
import { gapNotice } from "../lib/gaps.js";
import { MOVEMENT_LABELS, movementsOf } from "../lib/movements.js";
import { failuresOf, messageStatuses, stateOf } from "../lib/progress.js";
import { failureNotice } from "../lib/reason.js";

/** A wallet may use another node, so this one may learn of a transaction only after a while. */
const UNSEEN_MS_MAX = 20_000;

const notice = (sentence) => h("p", { class: "notice" }, sentence);

/** Return the sentence that explains a transfer whose own transaction is in no block, or null. */
function unminedSentence({ network }, { shard }, { replacement, receipt, pooled, dropped }) {
  if (replacement === "cancel") {
    return receipt
      ? "The wallet cancelled this transfer, so only a fee was paid."
      : "The transfer may still run until the cancellation is in a block.";
  }
  if (replacement === "other") {
    return `Another transaction has the same nonce${receipt ? ", so this transfer did not run" : ""}. Check that transaction before you send again.`;
  }
  if (pooled)
    return isUnderpriced(network, shard, pooled) ? "Its max fee is below the base fee, so speed it up in the wallet, or wait." : null;
  if (dropped) return `It was dropped from the mempool because ${visible(dropped.message)}.`;
  return `Shard ${shard} has no such transaction, perhaps because the network was reset. Check the balances before you send again.`;
}

function unminedState(app, transfer, fate) {
  if (!transfer.wasSeen && Date.now() - transfer.sentAt < UNSEEN_MS_MAX) return { label: ["wait", "Sent"], done: 0 };
  const sentence = unminedSentence(app, transfer, fate);
  const notices = () => (fate.gap ? gapNotice(fate.gap) : sentence && notice(sentence));
  return { label: fateLabel(fate), done: 0, hasStopped: !fate.pooled, noticeKey: `${sentence} ${fate.gap?.missing}`, notices };
}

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
 * Return the state of a transfer: its `fate`, its `label`, the number of steps that are `done`, whether it `hasStopped`, and its
 * `messageId`. `notices` renders the reasons and remedies, which change with the label and `noticeKey`. `listed` are all transfers.
 */
export async function trackTransfer(app, transfer, listed) {
  const fate = await fateOf(app.rpc, transfer);
  // A dropped transfer that was sent again through the form must not read as a second arrival.
  if (fate.replacement === "faster" && listed.some(({ hash }) => hash === fate.hash)) fate.replacement = "other";
  transfer.wasSeen ||= Boolean(fate.receipt ?? fate.pooled ?? fate.dropped);
  const state = fate.receipt && !isOvertaken(fate) ? await minedState(app, transfer, fate) : unminedState(app, transfer, fate);
  return { fate, ...state };
}
