// Finds the mistakes through which a test checks less than its summary says, as shardnet.testing.orders.mistakes does in Python.
// Each finder returns the rest of a sentence about a check or step, or null if it finds nothing.
import { DIRECTORY } from "./adapter-code.js";

const CLOCK_METHOD = /_(increaseTime|setTime|setNextBlockTimestamp)$/;
const STATE_METHOD = /_(getBalance|setBalance|setCode|setNonce|setStorageAt)$/;
/** viem's watchers send these in the background. */
const POLLING_METHOD = /^eth_(blockNumber|getBlockBy|getLogs|getTransactionReceipt|getTransactionByHash)|Filter/;

export const hasPendingRequest = (requests) => requests.some(({ method, isPending }) => isPending && !POLLING_METHOD.test(method));

/** Find code that a check or step has returned instead of running it, or has not waited for. */
export function unfinishedWork(result, requests) {
  const hasPromises = Array.isArray(result) && result.some((each) => each instanceof Promise);
  if (hasPromises || hasPendingRequest(requests)) {
    return "is asynchronous, and nothing awaits it: await each request, and use Promise.all for a list";
  }
  if (/Generator|Iterator Helper/.test(Object.prototype.toString.call(result))) {
    return "returns a generator, whose code never runs: use a plain function with a loop";
  }
  return typeof result === "function" ? "returns a function, which never runs: call that function" : null;
}

/** Find a check's result that looks like a failure, but passes. */
export function ignoredVerdict(result) {
  if (Array.isArray(result) && result.includes(false)) {
    return "returns a list with a false entry, which counts as a pass: assert each condition";
  }
  return result === 0 || result === 0n ? "returns 0, which counts as a pass: assert the condition, or return a boolean" : null;
}

/** Find a request that takes messages or jobs away from the search. */
export function ownDelivery(requests) {
  const delivers = requests.some(({ method, params }) => {
    if (method === "anvil_setStorageAt") return params[0] === DIRECTORY && Number(params[1]) === 0 && Number(params[2]) === 0;
    return method === "dev_deliverMessage" || method === "dev_failMessage" || (method === "dev_holdMessages" && !params[0]);
  });
  return delivers ? "delivers or releases messages, so their other orders never run: leave the deliveries to explore" : null;
}

/** Find a request that reaches beyond the shard that a step names. Looking up an adapter reads all shards, and is harmless. */
export function brokenPromise(requests, ownShard, adapters) {
  const ending = "so orders that differ were skipped as equivalent: omit its shard";
  const harmless = [...adapters].map((address) => address.toLowerCase());
  for (const { shard, method, params } of requests) {
    if (CLOCK_METHOD.test(method)) return `moves the clock of all shards, ${ending}`;
    let target = STATE_METHOD.test(method) ? params[0] : null;
    if (method === "eth_call" && params[0]?.from) target = params[0].to;
    if (shard !== ownShard && target && !harmless.includes(String(target).toLowerCase())) return `also uses shard ${shard}, ${ending}`;
  }
  return null;
}
