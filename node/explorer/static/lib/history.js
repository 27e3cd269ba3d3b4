// Pages of transactions from all shards, newest first: those of one address, or all.
//
// A cursor holds one position `[height, index]` per shard: the newest place that the page may include. Null means that the shard has no more.
// A source is a function `(shard, height)`. It returns the `rows` of whole blocks from `height` down, and the height to continue at as `next`.

import { cached } from "./cache.js";
import { int } from "./format.js";
import { CallRefused, historyStart, isTransient, orNull, Unreachable, unlessPruned } from "./rpc.js";

export const PAGE_ROWS = 25;
export const CURSOR = "((?:x|\\d{1,15}\\.\\d{1,6})(?:-(?:x|\\d{1,15}\\.\\d{1,6}))*)";
const LAST_INDEX = 999_999;
const BLOCKS_PER_PAGE_MAX = 200;
/** Lower limit for a shard whose blocks the node must request from its peers. */
const FORWARDED_BLOCKS_PER_PAGE_MAX = 25;
const SHARDS_AT_ONCE = 2, BEACON_HEIGHTS_CACHED_MAX = 1000;
const beaconHeights = cached(BEACON_HEIGHTS_CACHED_MAX);

const parseCursor = (text) => text.split("-").map((part) => (part === "x" ? null : part.split(".").map(Number)));
const formatCursor = (cursor) => cursor.map((position) => position?.join(".") ?? "x").join("-");

/** Return the source of an address's transactions. It reads the node's account index. */
export const addressSource = ({ rpc }, address) => async (shard, height) => {
  const page = await rpc.shard(shard, "ots_searchTransactionsBefore", address, height + 1, PAGE_ROWS);
  const rows = page.txs.map((transaction, i) => ({ shard, hash: transaction.hash, height: int(transaction.blockNumber), index: int(transaction.transactionIndex),
    time: int(transaction.blockTimestamp), transaction, receipt: page.receipts[i] }));
  return { rows, next: page.lastPage || !rows.length ? -1 : rows.at(-1).height - 1 };
};

/** Return the source of all transactions. Nodes have no such index, so it reads blocks. `oldestTime` is that of the last block read. */
export const blockSource = ({ network }) => async (shard, height) => {
  const numbers = Array.from({ length: Math.min(PAGE_ROWS, height + 1) }, (_, i) => height - i);
  const blocks = await Promise.all(numbers.map((number, i) => (i ? unlessPruned(network.block(shard, number)) : network.block(shard, number))));
  const found = blocks.filter(Boolean);
  const rows = found.flatMap((block) => block.transactions.map((hash, index) => ({ shard, hash, height: int(block.number), index, time: int(block.timestamp) })).reverse());
  return { rows, next: found.length ? int(found.at(-1).number) - 1 : -1, oldestTime: found.length ? int(found.at(-1).timestamp) : 0 };
};

/** Read a page's worth of one shard's rows. If a limit on blocks ends the search early, unread rows may be as new as `horizon`. */
async function readShard(network, source, shard, position, { rowsMax, blocksMax }) {
  const read = { shard, rows: [], next: position ? Math.min(position[0], network.head(shard)) : -1, horizon: 0 };
  read.last = read.next;
  const lowest = read.next - (network.shard(shard).latest ? blocksMax : FORWARDED_BLOCKS_PER_PAGE_MAX);
  try {
    while (read.next >= 0 && read.rows.length < rowsMax && !read.horizon) {
      const { rows, next, oldestTime } = await source(shard, read.next);
      read.rows = read.rows.concat(rows.filter((row) => row.height < position[0] || row.index <= position[1]));
      read.next = next;
      if (oldestTime && next >= 0 && next <= lowest) read.horizon = oldestTime;
    }
  } catch (error) {
    if (!(error instanceof CallRefused || error instanceof Unreachable)) throw error;
    Object.assign(read, { refusal: error.message, isTransient: isTransient(error), begins: historyStart(error) });
  }
  return read;
}

/** Set `beaconHeight` in rows that share their second with another shard's. A delivery refers to a later beacon block than its send does. */
async function breakTies(network, reads, rowsMax) {
  const candidates = reads.flatMap((read) => read.rows.slice(0, rowsMax));
  const tied = candidates.filter((row) => network.shard(row.shard).latest && candidates.some((other) => other.time === row.time && other.shard !== row.shard));
  await Promise.all(tied.map(async (row) => {
    const root = (await orNull(network.block(row.shard, row.height)))?.parentBeaconBlockRoot;
    row.beaconHeight = root && await beaconHeights(root, async () => (await orNull(network.rpc.beacon("beacon_getBlock", root)))?.number ?? null);
  }));
}

const isNewer = (row, other) => (row.time - other.time || int(row.beaconHeight ?? 0) - int(other.beaconHeight ?? 0)) > 0;

/** Return the blocks of a shard that a page covers, after its rows were taken from `read`. */
function rangeOf({ shard, rows, next, last, begins }) {
  // The index of an address reports missing history only after its oldest stored transaction.
  return { shard, last, first: rows.length ? rows[0].height + 1 : begins ? Math.min(begins, next + 1) : next + 1 };
}

/**
 * Return a page's `rows`, the cursor of the next page as `older` (or null), and the shards that could not be read as `refused`.
 * `ranges` has the blocks of each shard whose transactions are all on the page.
 */
export async function readPage(network, source, cursorText, size = { rowsMax: PAGE_ROWS, blocksMax: BLOCKS_PER_PAGE_MAX }) {
  const shards = [...Array(network.shardCount).keys()], reads = [];
  const cursor = cursorText ? parseCursor(cursorText) : shards.map((shard) => [network.head(shard), LAST_INDEX]);
  // A client may have only a few expensive calls running.
  for (let first = 0; first < shards.length; first += SHARDS_AT_ONCE) {
    const group = shards.slice(first, first + SHARDS_AT_ONCE);
    reads.push(...await Promise.all(group.map((shard) => readShard(network, source, shard, cursor[shard], size))));
  }
  await breakTies(network, reads, size.rowsMax);
  const horizon = Math.max(...reads.map((read) => read.horizon)), rows = [];
  while (rows.length < size.rowsMax) {
    const newest = reads.filter((read) => read.rows.length).reduce((best, read) => (best && !isNewer(read.rows[0], best.rows[0]) ? best : read), null);
    if (!newest || newest.rows[0].time < horizon) break;
    rows.push(newest.rows.shift());
  }
  const rest = reads.map((read) => (read.rows.length ? [read.rows[0].height, read.rows[0].index] : read.next >= 0 ? [read.next, LAST_INDEX] : null));
  const hasMore = reads.some((read, shard) => rest[shard] && (read.rows.length || !read.refusal));
  return { rows, older: hasMore ? formatCursor(rest) : null, ranges: reads.map(rangeOf), refused: reads.filter((read) => read.refusal) };
}
