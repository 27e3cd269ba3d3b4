// The JSON-RPC client for the node that served this page. Calls to one endpoint in the same task are sent as a batch.

const CALLS_PER_BATCH_MAX = 200;
const TIMEOUT_SECONDS = 10;
const FORBIDDEN = 403, REFUSAL_CHARACTERS_MAX = 300;

/** The node responded with an error. */
export class CallRefused extends Error {
  constructor(method, error) {
    super(String(error.message ?? "no reason given"));
    this.method = method;
    this.code = error.code;
    this.data = error.data;
  }
}

/** The node did not respond. */
export class Unreachable extends Error {}

/** Await a call. Return null if the node rejects it. */
export const orNull = (call) => call.catch((error) => {
  if (error instanceof CallRefused) return null;
  throw error;
});

const PRUNED = 4444, LOG_ATTEMPTS_MAX = 3;
const isPruned = (error) => error instanceof CallRefused && error.code === PRUNED;

/** Await a call. Return null if the data is older than the node's history. */
export const unlessPruned = (call) => call.catch((error) => {
  if (isPruned(error)) return null;
  throw error;
});

/** Return the `logs` that match a filter. If the history begins after the filter's first block, `first` is where the search began. */
export async function storedLogs(rpc, shard, filter) {
  for (let attempt = 1, first = null; ; attempt++) {
    try {
      return { logs: await rpc.shard(shard, "eth_getLogs", first === null ? filter : { ...filter, fromBlock: `0x${first.toString(16)}` }), first };
    } catch (error) {
      const begins = isPruned(error) && /begins at block (\d+)/.exec(error.message);
      if (!begins || attempt === LOG_ATTEMPTS_MAX) throw error;
      first = Number(begins[1]);
    }
  }
}

/** Return the URL below which the browser reaches the endpoints. A page from the metrics port must assume an unchanged port number. */
export const rpcBase = ({ rpcPath, rpcPort }) =>
  (rpcPath ? new URL(rpcPath, location.origin + location.pathname).href.slice(0, -1) : `http://${location.hostname}:${rpcPort}`);

export class Rpc {
  constructor(base) {
    this.base = base;
    this.queues = new Map();
  }

  /** Call a method on a shard's endpoint, and return its result. */
  shard(shard, method, ...params) {
    return this.call(`/shard/${shard}`, method, params);
  }

  /** Call a method on the beacon chain's endpoint, and return its result. */
  beacon(method, ...params) {
    return this.call("/beacon", method, params);
  }

  call(path, method, params) {
    return new Promise((resolve, reject) => {
      const queue = this.queues.get(path);
      const entry = { method, params, resolve, reject };
      if (queue) return queue.push(entry);
      this.queues.set(path, [entry]);
      queueMicrotask(() => this.flush(path));
    });
  }

  flush(path) {
    const queue = this.queues.get(path);
    this.queues.delete(path);
    for (let at = 0; at < queue.length; at += CALLS_PER_BATCH_MAX) this.send(path, queue.slice(at, at + CALLS_PER_BATCH_MAX));
  }

  async send(path, entries) {
    const body = entries.map(({ method, params }, id) => ({ jsonrpc: "2.0", id, method, params }));
    try {
      const response = await fetch(this.base + path, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify(body),
        signal: AbortSignal.timeout(TIMEOUT_SECONDS * 1000),
      });
      if (response.status === FORBIDDEN) {
        throw new CallRefused(entries[0].method, { message: (await response.text()).trim().slice(0, REFUSAL_CHARACTERS_MAX) });
      }
      const replies = await response.json();
      if (!Array.isArray(replies)) throw new CallRefused(entries[0].method, replies.error ?? {});
      const byId = new Map(replies.map((reply) => [reply.id, reply]));
      entries.forEach(({ method, resolve, reject }, id) => {
        const reply = byId.get(id);
        if (!reply) reject(new Unreachable("no answer"));
        else if (reply.error) reject(new CallRefused(method, reply.error));
        else resolve(reply.result);
      });
    } catch (error) {
      const failure = error instanceof CallRefused ? error : new Unreachable(`${this.base} does not answer`);
      for (const { reject } of entries) reject(failure);
    }
  }
}
