// Finds the refunds of messages' fees. Only a refund that is a message itself is in the node's index of its recipient.

import { OUTBOX } from "./decode.js";
import { int } from "./format.js";
import { minedTransaction } from "./related.js";
import { orNull } from "./rpc.js";

const CREDIT = 0;
const CALL_REFUND_THERE = 2;
const CALL_WITH_CALLBACK = 3;
/** A callback's gas is prepaid at this multiple of the base fee of the block that sends the call. */
const ESCROW_FACTOR = 2n;

/** Whether a transaction delivers nothing but a refund. */
export const isRefund = ({ receiptId, kind, from }) => Boolean(receiptId) && int(kind) === CREDIT && from === OUTBOX;

/** Return the refund that a delivery paid out of `prepaid` wei, in a list. */
async function paidBy(rpc, shard, hash, prepaid) {
  const receipt = (await minedTransaction(rpc, shard, hash))?.receipt;
  const wei = receipt ? prepaid - BigInt(receipt.gasUsed) * BigInt(receipt.effectiveGasPrice) : 0n;
  return wei > 0n ? [{ shard, hash, height: int(receipt.blockNumber), index: int(receipt.transactionIndex), wei }] : [];
}

/**
 * Return the refund that was paid with the delivery of a call or of its result, in a list: its place, its `time` and its `wei`.
 * `progress` is the status of the call.
 */
export async function refundsOf({ rpc, network }, progress) {
  const { id, delivery, returned } = progress;
  const source = int(progress.source);
  const described = ({ timestamp }, list) => list.map((one) => ({ ...one, time: int(timestamp), id, to: progress.refundTo }));
  if (int(progress.kind) === CALL_REFUND_THERE && delivery?.status === "0x1") {
    return described(delivery, await paidBy(rpc, int(progress.destination), id, BigInt(progress.fee)));
  }
  if (int(progress.kind) !== CALL_WITH_CALLBACK || !returned?.delivery) return [];
  const block = await orNull(network.block(source, int(progress.sent.block.number)));
  if (!block) return [];
  const escrow = ESCROW_FACTOR * BigInt(block.baseFeePerGas) * BigInt(progress.callback.gas);
  return described(returned.delivery, await paidBy(rpc, source, returned.id, BigInt(returned.amount) + escrow));
}
