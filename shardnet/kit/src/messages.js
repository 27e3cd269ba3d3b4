// Waits for the deliveries of messages, and describes them.
import { encodeEventTopics, isAddressEqual } from "viem";
import { decodeError, formatError, printable } from "./errors.js";
import { receiptOrNull, rpc } from "./rpc.js";
import { OUTBOX, outboxAbi } from "./system.js";

const REVERTED = "execution reverted";
const [SENT] = encodeEventTopics({ abi: outboxAbi, eventName: "Sent" });

/** Return the messages that a transaction or delivery has sent. `known` is a `KnownMessages`. */
export async function sentIn(known, { logs, transactionHash }, deadline) {
  if (!logs.some(({ address, topics }) => topics[0] === SENT && isAddressEqual(address, OUTBOX))) return [];
  return deadline.poll(() => known.sentBy(transactionHash), `The node has not reported the messages of ${transactionHash}`);
}

/** Wait until a message of `sentIn` is delivered, and return it with its outcome. Throw if it is held. */
export async function waitForDelivery(clients, known, { data, ...message }, deadline, { abi = [], abiAt = () => [] }) {
  const { id, destination, to } = message;
  const problem = `Shard ${destination} is not known to have delivered the message ${id}`;
  const { delivery } = await deadline.poll(() => known.onceRun(id), problem);
  const receipt = await deadline.poll(() => receiptOrNull(clients[destination], id), problem);
  return { ...message, ...await describe(clients[destination], receipt, message.kind, delivery, [abiAt(to, destination), abi]), receipt };
}

/** Wait until the beacon chain has processed a message of `sentIn`, and return it with its outcome. */
export async function waitForBeacon(known, { data, ...message }, deadline) {
  const problem = `The beacon chain has not processed the message ${message.id}`;
  const { status, beacon } = await deadline.poll(() => known.onceRun(message.id), problem, "raise timeoutMs");
  const success = status === "success";
  return { ...message, kind: "beacon", success, reason: success ? null : beacon.result, error: null, noCode: false, receipt: null };
}

/** Return whether a delivery succeeded, why it failed, and whether it called an address without code. */
export async function outcomeOf(client, receipt, kind, abis) {
  const isPlain = receipt.status === "success" && kind !== "call";
  const status = isPlain ? null : await rpc(client, "shard_getCrossShardTransaction", receipt.transactionHash);
  return describe(client, receipt, kind, status?.receipts[0]?.delivery, abis);
}

async function describe(client, receipt, kind, delivery, [own, others]) {
  const success = receipt.status === "success";
  const { error: cause, revertData, revertReason, noCode = false } = delivery ?? {};
  if (success) return { success, reason: null, error: null, noCode: noCode && kind === "call" };
  const error = decodeError(own, revertData) ?? decodeError(others, revertData);
  const unknown = revertData && revertData !== "0x" ? revertData : await causeOf(client, receipt, cause);
  return { success, reason: printable(revertReason || (error ? formatError(error) : unknown)), error, noCode };
}

/** Return the cause of a failure without revert data. Solidity and Vyper revert like that after an inner call has run out of gas. */
async function causeOf(client, receipt, reported) {
  if (reported !== REVERTED) return reported ?? "the node does not report a reason";
  const params = [receipt.transactionHash, { tracer: "callTracer" }];
  let frame = await client.request({ method: "debug_traceTransaction", params }).catch(() => null); // The node may not trace.
  while (frame?.error === REVERTED && (frame.output ?? "0x") === "0x") frame = frame.calls?.at(-1);
  return frame?.error === "out of gas" ? "out of gas in an inner call" : reported;
}
