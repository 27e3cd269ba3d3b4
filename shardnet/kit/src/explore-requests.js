// Notices the requests that a step or check has sent through the clients of a `Network`, but has not awaited.

const MICROTASKS_MAX = 50;
/** viem's watchers send these in the background. */
const POLLING_METHOD = /^eth_(blockNumber|getBlockBy|getLogs|getTransactionReceipt|getTransactionByHash)|Filter/;

/** Wrap a viem transport, so that `watchRequests` sees its requests. */
export const recording = (transport) => (config) => {
  const plain = transport(config);
  const recorder = { pending: null };
  async function request(body, options) {
    const { pending } = recorder;
    if (!POLLING_METHOD.test(body.method)) pending?.add(body);
    try {
      return await plain.request(body, options);
    } finally {
      pending?.delete(body);
    }
  }

  return { ...plain, request, value: { ...plain.value, recorder } };
};

/**
 * Run `action`. Return its `result`, whether it `hasPendingRequest`, and whether it `hasWaited` for anything, such as a response.
 * Only Node.js tells the latter, so elsewhere it is true.
 */
export async function watchRequests(clients, action) {
  const recorders = clients.map((client) => client.transport?.recorder ?? {});
  const pending = new Set();
  let hasWaited = !globalThis.setImmediate;
  globalThis.setImmediate?.(() => (hasWaited = true));
  for (const recorder of recorders) recorder.pending = pending;
  try {
    const result = await action();
    // An action of viem that nobody awaits sends its first request a few microtasks later. Timers would not do: a test may mock them.
    for (let turn = 0; turn < MICROTASKS_MAX; turn++) await null;
    return { result, hasPendingRequest: pending.size > 0, hasWaited };
  } finally {
    for (const recorder of recorders) recorder.pending = null;
  }
}
