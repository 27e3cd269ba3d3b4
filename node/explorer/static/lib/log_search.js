// The page's only search for logs. It reads from the newest block backwards, so its cost does not depend on the chain's age.
//
// A node limits a request's blocks and results, and may lack old blocks. So the ranges start small and grow, a refused range is bisected,
// and the search ends where the history does. Its result names the blocks that it covers, which the page must show.

import { CallRefused, historyStart, isTransient } from "./rpc.js";
import { shared } from "./waiting.js";

/** The node's limit for one request, and the page's limit for one search. */
export const BLOCKS_MAX = 100_000;
const FIRST_BLOCKS = 4;
const GROWTH = 8;
const REQUESTS_MAX = 32;
const RETRY_MS = 10_000;

const hex = (number) => `0x${number.toString(16)}`;

/**
 * Return the newest `logs` of blocks `first` to `last` that match `filter` and `keep`, newest first and at most `logsMax`. Never throws.
 * The result's `first` and `last` are the blocks that were searched. `isPruned` or an `error` says why older ones were not.
 */
export async function newestLogs(rpc, shard, { filter, logsMax, keep = () => true }, first, last) {
  const found = { shard, logs: [], first: last + 1, last, isPruned: false, error: null };
  let floor = Math.max(0, first, last - BLOCKS_MAX + 1);
  let size = FIRST_BLOCKS;
  let refusedFrom = Number.POSITIVE_INFINITY;
  for (let requests = 0; requests < REQUESTS_MAX && found.first > floor && found.logs.length < logsMax; requests++) {
    const to = found.first - 1;
    const from = Math.max(floor, to >= refusedFrom ? Math.ceil((refusedFrom + to) / 2) : to - size + 1);
    try {
      const logs = await rpc.shard(shard, "eth_getLogs", { ...filter, fromBlock: hex(from), toBlock: hex(to) });
      Object.assign(found, { logs: found.logs.concat(logs.filter(keep).reverse()).slice(0, logsMax), first: from, error: null });
      size = GROWTH * (to - from + 1);
    } catch (error) {
      if (historyStart(error) > from) {
        floor = historyStart(error);
        found.isPruned = true;
        continue;
      }
      found.error = error;
      if (from === to || !(error instanceof CallRefused) || isTransient(error)) break;
      refusedFrom = from;
    }
  }
  found.isPruned &&= found.first <= floor;
  return found;
}

/** The newest logs of a shard that match a query, kept up to date. It has the fields of a result of `newestLogs`. */
export class LogFeed {
  /** `query` is that of `newestLogs`, with the `blocksMax` that one search may cover. */
  constructor(rpc, shard, query) {
    Object.assign(this, { rpc, shard, query, logs: [], first: 0, last: -1, isPruned: false, error: null });
    /** The error of the last search, if that could not even read the newest block. */
    this.failure = null;
    /** Search the new blocks up to the given one. While a search is running, wait for that one instead. */
    this.follow = shared((head) => this.search(head));
    /** The time at which a search that a passing failure cut short is repeated. */
    this.retryAt = Number.POSITIVE_INFINITY;
  }

  async search(head) {
    const known = Date.now() >= this.retryAt ? -1 : this.last;
    if (head <= known) return;
    const found = await newestLogs(this.rpc, this.shard, this.query, Math.max(known + 1, head - this.query.blocksMax + 1), head);
    this.failure = found.first > head ? found.error : null;
    if (this.failure) return;
    if (known >= 0 && found.first === known + 1) {
      Object.assign(this, { logs: [...found.logs, ...this.logs].slice(0, this.query.logsMax), last: head });
      return;
    }
    // Blocks between the known logs and the new ones were not searched, as after a long time in a hidden tab. So drop the known ones.
    Object.assign(this, found, { retryAt: isTransient(found.error) ? Date.now() + RETRY_MS : Number.POSITIVE_INFINITY });
  }
}
