// Sends JSON-RPC requests, and polls for results. A user's viem client may lack the public and test actions.
import { getTransactionReceipt } from "viem/actions";

const POLL_MS = 25;
const REVERTED_CODE = 3;
export const TIMEOUT_MS = 60_000;

export const rpc = (client, method, ...params) => client.request({ method, params });

/** Return the error that the node has responded with, or null if the request failed in another way. */
export const nodeError = (failure) => failure.walk?.((cause) => cause?.name === "RpcRequestError") ?? null;

/** Return whether a request failed because its call reverted or halted. */
export function isRevert(failure) {
  return failure.code === REVERTED_CODE || /revert|out of gas|invalid/i.test(nodeError(failure)?.details ?? "");
}

/** Throw unless the network has development controls. */
export async function requireControls(client, purpose) {
  try {
    await rpc(client, "dev_getAutomine");
  } catch (cause) {
    throw nodeError(cause) ? new Error(`Only a development chain can ${purpose}: use shardnet dev.`, { cause }) : cause;
  }
}

export async function receiptOrNull(client, hash) {
  try {
    return await getTransactionReceipt(client, { hash });
  } catch (error) {
    if (error.name === "TransactionReceiptNotFoundError") return null;
    throw error;
  }
}

/** The time limit of one wait, which may poll for several results. */
export class Deadline {
  constructor(timeoutMs = TIMEOUT_MS, remedy = "check that blocks are mined, or raise timeoutMs") {
    this.timeoutMs = timeoutMs;
    this.remedy = remedy;
    this.end = Date.now() + timeoutMs;
  }

  /** Call `find` until it returns something, and return that. Throw an error that starts with `problem` if the time is up. */
  async poll(find, problem, remedy = this.remedy) {
    for (;;) {
      const found = await find();
      if (found) return found;
      if (Date.now() >= this.end) throw new Error(`${problem} after ${this.timeoutMs} ms: ${remedy}.`);
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }
}
