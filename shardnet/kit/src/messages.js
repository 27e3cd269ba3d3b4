// Reads the messages that a transaction has sent, and describes their deliveries.
import { isAddressEqual, parseEventLogs } from "viem";
import { decodeError, formatError, printable } from "./errors.js";
import { receiptOrNull, rpc } from "./rpc.js";
import { OUTBOX, outboxAbi } from "./system.js";

const REVERTED = "execution reverted";
const KINDS = { 0: "transfer", 1: "call", 2: "call", 3: "call", 4: "result", 6: "move" };

/** Return the messages that a transaction or delivery on the shard `source` has sent, as Outbox logs them. */
export function sentIn(source, receipt) {
  const logs = receipt.logs.filter(({ address }) => isAddressEqual(address, OUTBOX));
  return parseEventLogs({ abi: outboxAbi, eventName: "Sent", logs }).map(({ args }) => {
    const { id, kind, destination, sender, to, amount, data } = args;
    return { id, kind: kindOf(kind, sender), source, destination, sender, to, amount, data };
  });
}

/** Wait until a message of `sentIn` is delivered, and return it with its outcome. Throw if it is held. */
export async function waitForDelivery(clients, { data, ...message }, deadline, { abi = [], abiAt = () => [] }) {
  const { id, kind, source, destination, to } = message;
  const find = async () => await receiptOrNull(clients[destination], id) ?? rejectHeld(clients[source], id);
  const receipt = await deadline.poll(find, `Shard ${destination} has not delivered the message ${id}`);
  return { ...message, ...await outcomeOf(clients[destination], receipt, kind, [abiAt(to, destination), abi]), receipt };
}

/** Wait until the beacon chain has processed a message of `sentIn`, and return it with its outcome. */
export async function waitForBeacon(clients, { data, ...message }, deadline) {
  async function find() {
    const status = (await rpc(clients[message.source], "shard_getCrossShardTransaction", message.id))?.receipts[0];
    return status?.state === "delivered" ? status : null;
  }

  const status = await deadline.poll(find, `The beacon chain has not processed the message ${message.id}`, "raise timeoutMs");
  const success = status.outcome !== "failed";
  return { ...message, kind: "beacon", success, reason: success ? null : status.beacon.result, error: null, noCode: false, receipt: null };
}

/** Return the name of a message's numeric kind. */
export const kindOf = (kind, sender) => (kind === 0 && isAddressEqual(sender, OUTBOX) ? "refund" : KINDS[kind]);

async function rejectHeld(client, id) {
  const status = await client.request({ method: "shard_getCrossShardTransaction", params: [id] });
  if (status?.receipts[0]?.held) {
    throw new Error(`The message ${id} is held: call deliverMessage or releaseMessages first, or in a step of explore, do not wait.`);
  }
}

/** Return whether a delivery succeeded, why it failed, and whether it called an address without code. */
export async function outcomeOf(client, receipt, kind, [own, others]) {
  const success = receipt.status === "success";
  if (success && kind !== "call") return { success, reason: null, error: null, noCode: false };
  const status = await client.request({ method: "shard_getCrossShardTransaction", params: [receipt.transactionHash] });
  const { error: cause, revertData, revertReason, noCode = false } = status?.receipts[0]?.delivery ?? {};
  if (success) return { success, reason: null, error: null, noCode };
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
