// Finds the failures that a real network could cause next, and makes a job run out of gas, as shardnet.testing.orders.forcing does.
// The adapters' own messages never fail. Their standards deliver every message in the end, and the search already delays each job.
import { OUT_OF_GAS, SKIP } from "./order-forced.js";
import { isArrival } from "./order-jobs.js";
import { rpc } from "./rpc.js";

const DELEGATION = "0xef0100";
/** Holds an application's code while its job is forced to fail. It keeps that code, so that call trees can name it. */
const PARKED = "0x000000000000000000000000000000000000a0b6";

/** Return the failing variants of the ready deliveries and jobs. With `allowsSkips`, a message has all that `dev_failMessage` takes. */
export async function possibleFailures(clients, backlog, allowsSkips) {
  const moves = [];
  const channels = new Set();
  for (const message of backlog.held) {
    const { kind, source, destination, to } = message;
    const channel = `${source}>${destination}`;
    if (!channels.has(channel) && ["call", "result"].includes(kind) && !isArrival(backlog, message)) {
      if (allowsSkips) moves.push([`${channel}>${SKIP}`, destination]);
      if (await usesGas(clients[destination], to)) moves.push([`${channel}>${OUT_OF_GAS}`, destination]);
    }
    channels.add(channel);
  }
  for (const [name, { functionName, shard, app }] of backlog.jobs) {
    // A native drop pays coins, and calls no application.
    if (functionName !== "nativeDrop" && (await usesGas(clients[shard], app))) moves.push([`${name}>${OUT_OF_GAS}`, shard]);
  }
  return moves;
}

/**
 * Return the result of `action`, during which a job's call of its application runs out of gas. After an error, revert the network.
 * Strict adapters first call getters of the application, such as `nextNonce`. Those calls still run its own code.
 */
export async function lackingGas(client, { app, selector }, action) {
  const code = await rpc(client, "eth_getCode", app, "latest");
  await rpc(client, "anvil_setCode", PARKED, code);
  await rpc(client, "anvil_setCode", app, starvingCode(selector));
  const result = await action();
  await rpc(client, "anvil_setCode", app, code);
  return result;
}

function starvingCode(selector) {
  const parts = [
    `5f3560e01c63${selector.slice(2)}14603a57`, // A call with this selector jumps to the last part.
    `365f5f375f5f365f73${PARKED.slice(2)}5af4`, // Delegate any other call to the parked code.
    "3d5f5f3e5f3d91603857fd5bf3", // Revert or return with its output.
    "5b63ffffffff51", // Read more memory than any gas limit pays for.
  ];
  return `0x${parts.join("")}`;
}

async function usesGas(client, address) {
  let code = await rpc(client, "eth_getCode", address, "latest");
  if (code.startsWith(DELEGATION)) code = await rpc(client, "eth_getCode", `0x${code.slice(DELEGATION.length)}`, "latest");
  return !["", "00"].includes(code.slice(2, 4));
}
