// Records the requests that a step or check sends through the clients of a `Network`. Other clients record nothing.

const MICROTASKS_MAX = 50;

/** Wrap a viem transport, so that `recordRequests` sees its requests. */
export const recording = (transport) => (config) => {
  const plain = transport(config);
  const recorder = { add: null };
  async function request(body, options) {
    const entry = { method: body.method, params: body.params ?? [], isPending: true };
    recorder.add?.(entry);
    try {
      return await plain.request(body, options);
    } finally {
      entry.isPending = false;
    }
  }

  return { ...plain, request, value: { ...plain.value, recorder } };
};

/** Run `action`, and return its result. Append its requests to `requests`, each with `shard`, `method`, `params` and `isPending`. */
export async function recordRequests(clients, requests, action) {
  const recorders = clients.map((client) => client.transport?.recorder ?? {});
  for (const [shard, recorder] of recorders.entries()) recorder.add = (entry) => requests.push(Object.assign(entry, { shard }));
  try {
    const result = await action();
    // An action of viem that nobody awaits sends its first request a few microtasks later. Timers would not do: a test may mock them.
    for (let turn = 0; turn < MICROTASKS_MAX; turn++) await null;
    return result;
  } finally {
    for (const recorder of recorders) recorder.add = null;
  }
}
