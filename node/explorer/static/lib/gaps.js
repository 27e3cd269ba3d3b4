// Explains transactions that wait behind a nonce gap, as those of a wallet do after the network was reset.

import { h } from "./dom.js";
import { count, int } from "./format.js";
import { transactionLink } from "./parts.js";
import { orNull } from "./rpc.js";

export const NONCE_ADVICE =
  "A wallet keeps its old nonce after a reset. In MetaMask, use Settings, Developer tools, “Delete activity and nonce data”. " +
  "In Rabby, use “Clear Pending Locally”, and tick the box that also resets the nonce.";

const notice = (title, ...sentences) => h("div", { class: "notice" }, h("strong", null, title), h("p", null, sentences));

/** Return the gap before a pooled transaction, with the first `missing` nonce. Return null if there is none. */
export async function gapBefore(rpc, shard, { from, nonce, hash }) {
  const next = await orNull(rpc.shard(shard, "eth_getTransactionCount", from, "pending"));
  return next !== null && int(next) < int(nonce) ? { shard, hash, nonce: int(nonce), missing: int(next) } : null;
}

/** Return the gap before an account's first queued transaction, with the number of `queued` ones. Return null if there is none. */
export async function gapOf({ rpc, network }, shard, address) {
  if (network.shard(shard).pool?.queued === "0x0") return null;
  const queued = Object.values((await orNull(rpc.shard(shard, "txpool_contentFrom", address)))?.queued ?? {});
  const gap = queued.length ? await gapBefore(rpc, shard, queued[0]) : null;
  return gap && { ...gap, queued: queued.length };
}

/** Render the cause and the remedy of a gap. */
export const gapNotice = ({ shard, hash, nonce, missing }) =>
  notice(
    ["Transaction ", transactionLink(shard, hash), " is queued behind a nonce gap."],
    `Its nonce is ${count(nonce)}, but shard ${shard} expects ${count(missing)} from its sender. ${NONCE_ADVICE} Then send again. `,
    "The queued transaction will still run if the missing nonces are used while it is in the mempool, so you could pay twice.",
  );

/** Return the shards whose pools hold only queued transactions. In a busy pool, short gaps are normal. */
export const shardsWithGaps = ({ shards }) =>
  shards.filter(({ pool }) => pool && int(pool.queued) && !int(pool.pending)).map((entry) => int(entry.shard));

/** Render the remedy for the result of `shardsWithGaps`. */
export const poolGapNotice = (shards) =>
  shards.length > 0 &&
  notice(
    `Transactions are queued behind a nonce gap on shard${shards.length > 1 ? "s" : ""} ${shards.join(", ")}.`,
    `Search for your address to see whether they are yours. ${NONCE_ADVICE} Then send again.`,
  );
