// Tells `dev` that a search is running, and prints the cautions that `dev` finds, as shardnet.testing.orders.session does in Python.
import { createClient, http } from "viem";
import { printable } from "./errors.js";
import { rpc } from "./rpc.js";

/** Return the error for a scenario that the search over states cannot run. */
export const refusal = (reason) => new Error(`search: "states" cannot run, because ${printable(reason)}: use search: "delays".`);

/**
 * Begin a session in `dev`, and return its `id`. If this process dies, `dev` reverts to `snapshot`.
 * Also return `neverSkips`, which is true if the network's protocol version runs every call and callback, however high the base fee is.
 */
export async function beginSession(client, snapshot, searchesStates) {
  const begun = await rpc(client, "dev_beginExploring", snapshot, searchesStates ? "states" : "orders");
  if (begun.refusal) throw refusal(begun.refusal);
  if (searchesStates && client.transport?.type === "http") guard(client.transport.url, begun.id).catch(() => {});
  return begun;
}

/** End a session, and print its cautions. `id` is null if the session has not begun. */
export async function endSession(client, id) {
  if (id === null) return;
  for (const caution of await rpc(client, "dev_endExploring", id)) console.warn(`Caution: ${printable(caution)}`);
}

/** Keep a request open until the session ends, so that `dev` notices the death of this process. A user's client might batch it. */
async function guard(url, id) {
  const client = createClient({ transport: http(url, { retryCount: 0, timeout: 0 }) });
  let lasts = true;
  while (lasts) lasts = await rpc(client, "dev_guardExploring", id);
}
