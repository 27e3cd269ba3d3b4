import { isAddressEqual, parseEventLogs } from "viem";
import { getTransactionReceipt } from "viem/actions";
import { decodeError, formatError, printable } from "./errors.js";
import { OUTBOX, outboxAbi } from "./system.js";

const POLL_MS = 25;
const MESSAGES_MAX = 10_000;
const REVERTED = "execution reverted";
const KINDS = { 0: "transfer", 1: "call", 2: "call", 3: "call", 4: "result", 6: "move" };

export async function waitForMessages(clients, hash, { abi = [], abiAt = () => [], timeoutMs = 60_000 } = {}) {
  const deadline = Date.now() + timeoutMs;

  /** Return the receipt of a transaction and its shard, once one of `shards` has it. `check` may throw to end the wait. */
  async function mined(shards, wanted, problem, check = () => {}) {
    for (;;) {
      for (const shard of shards) {
        const receipt = await receiptOrNull(clients[shard], wanted);
        if (receipt) return { shard, receipt };
      }
      await check();
      if (Date.now() >= deadline) throw new Error(`${problem} after ${timeoutMs} ms: check that blocks are mined, or raise timeoutMs.`);
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }

  /** Return the outcome of a message to the beacon chain, once that has processed it. */
  async function processed(client, id) {
    for (;;) {
      const status = (await client.request({ method: "shard_getCrossShardTransaction", params: [id] }))?.receipts[0];
      const success = status?.outcome !== "failed";
      if (status?.state === "delivered") return { success, reason: success ? null : status.beacon.result, error: null, noCode: false };
      if (Date.now() >= deadline) throw new Error(`The beacon chain has not processed the message ${id} after ${timeoutMs} ms: raise timeoutMs.`);
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }

  const origin = await mined([...clients.keys()], hash, `No shard has mined the transaction ${hash}`);
  if (origin.receipt.status !== "success") {
    throw new Error(`The transaction ${hash} reverted on shard ${origin.shard}: run \`shardnet trace ${hash}\` to see why.`);
  }
  const messages = [];
  const senders = [origin];
  for (const { shard: source, receipt } of senders) {
    const logs = receipt.logs.filter(({ address }) => isAddressEqual(address, OUTBOX));
    for (const { args: sent } of parseEventLogs({ abi: outboxAbi, eventName: "Sent", logs })) {
      const { id, destination, sender, to, amount } = sent;
      if (messages.length === MESSAGES_MAX || Date.now() > deadline) {
        throw new Error(`The transaction ${hash} keeps causing messages (${messages.length} so far): check the contracts for a loop.`);
      }
      // The beacon chain's number follows those of the shards.
      if (destination === clients.length) {
        messages.push({ id, kind: "beacon", source, destination, sender, to, amount, ...await processed(clients[source], id), receipt: null });
        continue;
      }
      const delivery = await mined([destination], id, `Shard ${destination} has not delivered the message ${id}`, () => rejectHeld(clients[source], id));
      senders.push(delivery);
      const kind = kindOf(sent.kind, sender);
      const outcome = await outcomeOf(clients[destination], delivery.receipt, kind, [abiAt(to), abi]);
      messages.push({ id, kind, source, destination, sender, to, amount, ...outcome, receipt: delivery.receipt });
    }
  }
  return messages;
}

/** Return the name of a message's numeric kind. */
export const kindOf = (kind, sender) => (kind === 0 && isAddressEqual(sender, OUTBOX) ? "refund" : KINDS[kind]);

async function rejectHeld(client, id) {
  const status = await client.request({ method: "shard_getCrossShardTransaction", params: [id] });
  if (status?.receipts[0]?.held) throw new Error(`The message ${id} is held: call deliverMessage or releaseMessages before you wait for it.`);
}

async function receiptOrNull(client, hash) {
  try {
    return await getTransactionReceipt(client, { hash });
  } catch (error) {
    if (error.name === "TransactionReceiptNotFoundError") return null;
    throw error;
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
