// Finds out what the steps of an order have sent, and shows the call trees of that, as shardnet.testing.orders.activity does in Python.
//
// A move's activity has the `blocks` that a step has mined on each shard, as the heights [before, after]. `isIdle` is true for a step that
// did not revert, mined no block and did not move the clock. A message or job from before the order has an `id`.
import { toHex } from "viem";
import { rpc } from "./rpc.js";

/** Maximum number of call trees in a report. */
const TREES_MAX = 10;
/** Maximum number of lines that a report shows of one tree. */
const TREE_LINES_MAX = 60;
/** If a step has mined very many blocks, only this many at each end are searched for transactions. */
const EDGE_BLOCKS = 16;

/** Call this just before a step runs. Return a function that takes the step's success, and returns its activity. */
export async function watchStep(clients, mayMoveClock) {
  const readHeights = () => Promise.all(clients.map(async (client) => Number(await rpc(client, "eth_blockNumber"))));
  const readTimestamp = async () => Number((await rpc(clients[0], "eth_getBlockByNumber", "pending", false)).timestamp);
  const heights = await readHeights();
  const started = performance.now();
  const timestamp = mayMoveClock ? await readTimestamp() : null;

  async function hasMovedClock() {
    if (timestamp === null) return false;
    const seconds = await readTimestamp() - timestamp;
    // The clock also runs by itself, and timestamps are whole seconds.
    return seconds < 0 || seconds >= (performance.now() - started) / 1000 + 1;
  }

  return async (success) => {
    const blocks = (await readHeights()).map((after, shard) => [heights[shard], after]);
    return { blocks, isIdle: success && blocks.every(([before, after]) => before === after) && !await hasMovedClock() };
  };
}

/** Run `action`, and return whether it has waited for anything, such as a response. Only Node.js tells, so elsewhere return true. */
export async function runsAndWaits(action) {
  let hasWaited = !globalThis.setImmediate;
  globalThis.setImmediate?.(() => (hasWaited = true));
  await action();
  return hasWaited;
}

/** Return a report's lines with the trees of the order that has just run. `trace` returns the tree of a hash as text. */
export async function describeTrees(clients, { lines, activities }, trace) {
  const report = [];
  const shown = new Set();
  let count = 0;
  try {
    for (const [at, activity] of activities.entries()) {
      for await (const hash of hashesOf(clients, activity)) {
        if (count++ === TREES_MAX) return [...report, `Only the first ${TREES_MAX} call trees are shown: use keep: true, and trace the others.`];
        const tree = await trace(hash);
        if (!shown.has(tree)) report.push(`Call tree of line ${at + 1} (${lines[at]}):`, ...shortened(tree).map((line) => `  ${line}`));
        shown.add(tree);
      }
    }
  } catch (error) {
    // This must not hide the failure that the search found.
    report.push(`A call tree is missing: ${error.shortMessage ?? error.message}`);
  }
  return report;
}

async function* hashesOf(clients, { id, blocks = [] }) {
  if (id) yield id;
  for (const [shard, [before, after]] of blocks.entries()) {
    for (let number = before + 1; number <= after; number++) {
      if (number > before + EDGE_BLOCKS) number = Math.max(number, after - EDGE_BLOCKS + 1);
      yield* (await rpc(clients[shard], "eth_getBlockByNumber", toHex(number), false)).transactions;
    }
  }
}

function shortened(tree) {
  const lines = tree.split("\n");
  if (lines.length <= TREE_LINES_MAX) return lines;
  return [...lines.slice(0, TREE_LINES_MAX), `(the tree has ${lines.length} lines: use keep: true, and trace its transaction)`];
}
