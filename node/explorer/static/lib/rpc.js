// The JSON-RPC client for the node that served this page. Calls to one endpoint in the same task are sent as a batch.

const CALLS_PER_BATCH_MAX = 200;
const TIMEOUT_SECONDS = 10;
/** On several nodes, the faucet responds only once its grant is mined. */
const FAUCET_TIMEOUT_SECONDS = 60;
/** A batch returns when its slowest call does. So each of these methods is batched only with itself. */
const SLOW_METHODS = new Set(["eth_getLogs", "ots_searchTransactionsBefore", "ots_getContractCreator", "trace_filter", "shard_getRevenue", "shard_getMove", "shard_advisePlacement", "dev_faucet", "dev_sendTestTransaction"]);
const FORBIDDEN = 403, REFUSAL_CHARACTERS_MAX = 300;

/** The node responded with an error. */
export class CallRefused extends Error {
  constructor(method, error) {
    super(String(error.message ?? "no reason given"));
    this.method = method;
    this.code = error.code;
    this.data = error.data;
    this.advice = String(error.advice ?? "");
  }
}

/** The node did not respond. */
export class Unreachable extends Error {}

const PRUNED = 4444, BUSY = -32005, TIMEOUT = -32002, INTERNAL = -32603;
/** This refusal has the same code as a call that runs out of gas. */
const NO_PEER = /^shard \d+ is not hosted by this node/;
export const isPruned = (error) => error instanceof CallRefused && error.code === PRUNED;

/** Whether a call failed because the node does not run the shard, and has no peer that does. */
export const lacksPeer = (error) => error instanceof CallRefused && NO_PEER.test(error.message);

/** Whether a call was cut off, so that the node may have carried it out. */
export const isCutOff = (error) => error instanceof Unreachable || (error instanceof CallRefused && [TIMEOUT, INTERNAL].includes(error.code));

/** Whether an error says nothing about the data, because the node or the peer that it asked gave no result. */
export const isUnanswered = (error) => isCutOff(error) || lacksPeer(error) || (error instanceof CallRefused && error.code === BUSY);

/** Whether the same call may succeed later. A call that used up its own time limit would only do so again. */
export const isTransient = (error) => isUnanswered(error) && (error.code !== TIMEOUT || error.message.startsWith("batch too slow"));

/** Return a function that awaits a call, and returns null if it fails with an error that passes `isExpected`. */
const nullIf = (isExpected) => (call) => call.catch((error) => {
  if (isExpected(error)) return null;
  throw error;
});

/** Await a call. Return null if the node rejects it for good, as for a revert or a pruned state. Throw if the result is unknown. */
export const orNull = nullIf((error) => error instanceof CallRefused && !isUnanswered(error));

/** Await a call. Return null if its shard cannot be reached. The caller must show the result as unknown, and read it again. */
export const unlessUnhosted = nullIf(lacksPeer);

/** Return the node's oldest block if an error says that it lacks older ones, and otherwise 0. */
export const historyStart = (error) => (isPruned(error) ? Number(/begins at block (\d+)/.exec(error.message)?.[1] ?? 0) : 0);

/** Await a call. Return null if the data is older than the node's history. */
export const unlessPruned = nullIf(isPruned);

/** Return the URL below which the browser reaches the endpoints. A page from the metrics port must assume an unchanged port number. */
export const rpcBase = ({ rpcPath, rpcPort }) =>
  (rpcPath ? new URL(rpcPath, location.origin + location.pathname).href.slice(0, -1) : `http://${location.hostname}:${rpcPort}`);

export class Rpc {
  /** `onError` gets the error of each call that fails. */
  constructor(base, onError = () => {}) {
    this.base = base;
    this.onError = onError;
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
      const key = SLOW_METHODS.has(method) ? `${path} ${method}` : path, queue = this.queues.get(key);
      const entry = { method, params, resolve, reject };
      if (queue) return queue.push(entry);
      this.queues.set(key, [entry]);
      queueMicrotask(() => this.flush(path, key));
    }).catch((error) => {
      this.onError(error);
      throw error;
    });
  }

  flush(path, key) {
    const queue = this.queues.get(key);
    this.queues.delete(key);
    for (let at = 0; at < queue.length; at += CALLS_PER_BATCH_MAX) this.send(path, queue.slice(at, at + CALLS_PER_BATCH_MAX));
  }

  async send(path, entries) {
    const body = entries.map(({ method, params }, id) => ({ jsonrpc: "2.0", id, method, params }));
    try {
      const response = await fetch(this.base + path, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify(body),
        signal: AbortSignal.timeout((entries[0].method === "dev_faucet" ? FAUCET_TIMEOUT_SECONDS : TIMEOUT_SECONDS) * 1000),
      });
      if (response.status === FORBIDDEN) {
        throw new CallRefused(entries[0].method, { message: (await response.text()).trim().slice(0, REFUSAL_CHARACTERS_MAX) });
      }
      const replies = await response.json();
      if (!Array.isArray(replies)) throw new CallRefused(entries[0].method, replies.error ?? {});
      const byId = new Map(replies.map((reply) => [reply.id, reply]));
      entries.forEach(({ method, resolve, reject }, id) => {
        const reply = byId.get(id);
        if (!reply) reject(new Unreachable("no response"));
        else if (reply.error) reject(new CallRefused(method, reply.error));
        else resolve(reply.result);
      });
    } catch (error) {
      const failure = error instanceof CallRefused ? error : new Unreachable(`Cannot reach ${this.base}`);
      for (const { reject } of entries) reject(failure);
    }
  }
}
