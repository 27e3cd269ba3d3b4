// Says how to recover a transfer of a standard token or a ShardERC20 after a failure (docs/guide/own-token.md#when-a-message-fails).
//
// The functions take the status of a call, and return null unless it is such a transfer. Their texts stay true after the recovery.

import { selectorOf } from "./adapters.js";
import { withChecksum } from "./checksum.js";
import { addressIn, word } from "./decode.js";
import { h } from "./dom.js";
import { int, sizeOf } from "./format.js";
import { addressLink, chainName } from "./parts.js";
import { orNull } from "./rpc.js";

const SENT_BY = selectorOf("sentBy(uint32,address)");
const RECEIVE_TRANSFER = selectorOf("receiveTransfer(address,address,uint256)");
const RECORDED = ["receiveAndConfirm(address,uint256)", "receiveAndCall(address,address,uint256,bytes)"].map(selectorOf);
const RECEIVE_FROM = selectorOf("receiveFrom(uint32,address,uint256)");
const RECEIVE_TRANSFER_BYTES = 4 + 3 * 32;
/** The data of a call with a callback starts with the gas of that callback. */
const CALLBACK_GAS_BYTES = 8;

const code = (text) => h("code", null, text);

/** Whether a call goes from a token on the base to its twin. Like the commands, this recognizes the base by `sentBy`. */
async function isBetweenTwins(rpc, { source, sender, to }) {
  if (sender !== to) return false;
  const total = await orNull(rpc.shard(int(source), "eth_call", { to, data: SENT_BY + "00".repeat(64) }, "latest"));
  return Boolean(total) && sizeOf(total) === 32;
}

/** Return the remedy for a call that failed or found no code. */
export async function reclaimRemedy(rpc, call) {
  const isSendTo = call.data.startsWith(RECEIVE_TRANSFER) && sizeOf(call.data) === RECEIVE_TRANSFER_BYTES;
  if (!isSendTo || !(await isBetweenTwins(rpc, call))) return null;
  const owner = withChecksum(addressIn(word(`0x${call.data.slice(10)}`, 0)));
  const shards = `--shard ${int(call.source)} --to-shard ${int(call.destination)}`;
  return [
    ["After a failed ", code("sendTo"), ", only the unused fee is refunded. To get the tokens back, call ", code("reclaim"), ". "],
    "If nobody has done so yet, run this command. KEY is the private key or number of any account that can pay the fee:",
    h("br"),
    code(`shardnet token reclaim ${withChecksum(call.to)} --from KEY --owner ${owner} ${shards}`),
  ];
}

/** Return the remedy for a call whose callback failed. */
export async function settleRemedy(rpc, call) {
  const selector = `0x${call.data.slice(2 + 2 * CALLBACK_GAS_BYTES).slice(0, 8)}`;
  const isStandard = selector === RECEIVE_FROM && call.sender === call.to && call.callback?.returnData;
  if (!isStandard && !(RECORDED.includes(selector) && (await isBetweenTwins(rpc, call)))) return null;
  const outcome = isStandard ? `, ${call.callback.callSucceeded}, ${call.callback.returnData}` : "";
  return [
    ["After a failed callback, finish the transfer with ", code("settle"), ", which returns the tokens if they did not arrive. "],
    ["If nobody has done so yet, call this function of ", addressLink(call.to), " on ", chainName(int(call.source)), " from any account:"],
    h("br"),
    code(`settle(${call.id}${outcome})`),
  ];
}
