// Follows a transaction that the page has sent, also after its wallet has replaced it to speed it up or to cancel it.

import { int } from "./format.js";
import { gapBefore } from "./gaps.js";
import { minedTransaction } from "./related.js";
import { orNull, unlessPruned } from "./rpc.js";

const lower = (text) => text?.toLowerCase();

/** Whether a transaction makes a call that the page has asked for. */
export const isSameCall = (call, other) =>
  lower(call.to) === other.to && lower(call.data ?? "0x") === other.input && BigInt(call.value) === BigInt(other.value);

/** Whether a transaction only uses up its nonce, which is how wallets cancel. */
export const isCancellation = ({ from, to, input, value }) => from === to && input === "0x" && BigInt(value) === 0n;

/** Return the other transaction that has a sender's `nonce`, mined or in the pool. Return null if the node knows none. */
export async function replacementOf(rpc, shard, { hash, from, nonce, replacedBy }) {
  // A node cannot search by nonce in a state that it has pruned.
  const byNonce = await orNull(rpc.shard(shard, "eth_getTransactionBySenderAndNonce", from, nonce));
  const other = byNonce ?? (replacedBy ? await orNull(rpc.shard(shard, "eth_getTransactionByHash", replacedBy)) : null);
  return other?.hash === hash ? null : other;
}

/**
 * Return the fate of `sent`, which has the `shard`, `hash` and `call` of a transaction. This function keeps its `nonce` while it may
 * still be replaced, because the node's record of a replacement is lost in a restart.
 *
 * The result has the `hash` that now counts, and its `transaction` and `receipt`, or else the `pooled` transaction with a possible `gap`, or else the
 * record of why it was `dropped`. If that is another hash, `replacement` is "faster", "cancel" or "other".
 */
export async function fateOf(rpc, sent) {
  const { shard, hash, call } = sent;
  const mined = await minedTransaction(rpc, shard, hash);
  if (mined) {
    sent.nonce = undefined;
    return { hash, ...mined };
  }
  // A node that builds no blocks may still hold a transaction that the proposers have dropped.
  // A refusal is thrown, because "unknown" would invite a second payment.
  const [pooled, dropped] = await Promise.all(
    ["eth_getTransactionByHash", "shard_getDroppedTransaction"].map((method) => unlessPruned(rpc.shard(shard, method, hash))),
  );
  sent.nonce = (pooled ?? dropped)?.nonce ?? sent.nonce;
  if (pooled && !dropped) return { hash, pooled, gap: await gapBefore(rpc, shard, pooled) };
  const other =
    sent.nonce && (await replacementOf(rpc, shard, { hash, from: call.from, nonce: sent.nonce, replacedBy: dropped?.replacedBy }));
  if (!other) return { hash, dropped };
  const replacement = isSameCall(call, other) ? "faster" : isCancellation(other) ? "cancel" : "other";
  const minedOther = await minedTransaction(rpc, shard, other.hash);
  if (minedOther) return { hash: other.hash, replacement, ...minedOther };
  return { hash: other.hash, replacement, pooled: other, gap: await gapBefore(rpc, shard, other) };
}

/** Whether the call that the page sent has given way to another one. */
export const isOvertaken = ({ replacement }) => replacement === "cancel" || replacement === "other";

/** Return the tone and the text of the label for a fate, unless the page's call was mined. */
export function fateLabel({ replacement, receipt, pooled, gap, dropped }) {
  if (replacement === "cancel") return receipt ? ["plain", "Cancelled"] : ["wait", "Cancelling"];
  if (replacement === "other" || (!pooled && dropped?.replacedBy)) return ["plain", "Replaced"];
  if (gap) return ["wait", "Queued (nonce gap)", "Open the transaction to see how to fix this"];
  if (pooled) return ["wait", "Pending"];
  return dropped ? ["bad", "Dropped"] : ["plain", "Unknown"];
}

/** Whether a pooled transaction offers less than its shard's base fee. */
export const isUnderpriced = (network, shard, pooled) =>
  !pooled.blockNumber && int(pooled.maxFeePerGas ?? pooled.gasPrice) < int(network.shard(shard).baseFeePerGas);
