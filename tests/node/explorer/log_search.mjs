// Runs the explorer's search of logs against drawn nodes, and fails at the first wrong result. The argument is the explorer's folder.
import assert from "node:assert/strict";
import { pathToFileURL } from "node:url";

const load = (name) => import(pathToFileURL(`${process.argv[2]}/lib/${name}.js`));
const { LogFeed } = await load("log_search");
const { Network } = await load("network");
const { CallRefused, Unreachable } = await load("rpc");

const SEEDS = 300;
const RESULTS_MAX = 100;
const REQUESTS_MAX = 32;
const hex = (number) => `0x${number.toString(16)}`;
const refused = (code, message) => new CallRefused("eth_getLogs", { code, message });

/** A shard with the node's limits. `logs` are block numbers, oldest first. */
class Shard {
  head = 0;
  begins = 0;
  logs = [];
  requests = 0;
  failure = null;

  /** Add empty blocks, then `busy` blocks with `each` logs. */
  grow(empty, busy, each) {
    this.head += empty;
    for (let i = 0; i < busy; i++) this.logs.push(...Array(each).fill(++this.head));
  }

  between(first, last) {
    return this.logs.filter((block) => first <= block && block <= last);
  }

  async shard(_shard, _method, filter) {
    const [first, last] = [Number(filter.fromBlock), Number(filter.toBlock)];
    this.requests += 1;
    assert.ok(first >= 0 && first <= last && last <= this.head && last - first < 100_000, `blocks ${first} to ${last}`);
    if (this.failure) throw this.failure;
    if (first < this.begins) throw refused(4444, `this node's history of shard 0 begins at block ${this.begins}`);
    const found = this.between(first, last);
    if (first < last && found.length > RESULTS_MAX) throw refused(-32602, "too many results");
    return found;
  }
}

async function checkFeed(seed) {
  let state = seed + 1;
  const choose = (...values) => {
    state = (state * 48_271) % 2_147_483_647;
    return values[(state >> 8) % values.length];
  };
  const node = new Shard();
  const query = { filter: {}, logsMax: choose(1, 50, 150), blocksMax: choose(10_000, 100_000) };
  const feed = new LogFeed(node, 0, query);
  let wasCut = false;
  for (let step = 0; step < 8; step++) {
    node.grow(choose(0, 3, 9_000, 6_000_000), choose(0, 1, 40), choose(1, 30, 120));
    node.grow(choose(1, 2, 700, 95_000), 0, 0);
    node.begins = Math.max(node.begins, node.head - choose(1e9, 1e9, 1e9, 50_000, 64, 0));
    node.failure = choose(null, null, null, new Unreachable("timeout"), refused(-32005, "busy"), refused(-32000, "no peer"));
    node.requests = 0;
    await feed.follow(node.head);
    const place = `seed ${seed}, step ${step}`;
    // Several crowded runs of blocks may use up the requests. The feed must still have found the newest logs.
    wasCut ||= node.requests === REQUESTS_MAX;
    assert.ok(node.requests <= REQUESTS_MAX, place);
    assert.equal(feed.failure, node.failure, place);
    assert.deepEqual(feed.logs, node.between(feed.first, feed.last).reverse().slice(0, query.logsMax), place);
    if (node.failure) continue;
    assert.equal(feed.last, node.head, place);
    const floor = Math.max(0, node.begins, node.head - query.blocksMax + 1);
    assert.ok(feed.logs.length === query.logsMax || feed.first <= floor || (wasCut && feed.logs.length > 0), place);
    assert.ok(!feed.isPruned || (feed.first <= node.begins && node.begins > 0), place);
  }
}

/** Poll a network in which one method fails, and return it. */
async function pollWithout(method) {
  const head = { number: hex(200_000), hash: "0x1" };
  const answer = async (name, first) => {
    if (name === method) throw new Unreachable(name);
    if (name === "shard_getNetwork") return { beacon: { head }, shards: [0, 1].map((shard) => ({ shard: hex(shard), latest: head })) };
    if (name === "shard_getPendingReceipts") return { sent: "0x2", delivered: "0x1" };
    return name === "eth_getLogs" ? [] : { number: first, timestamp: "0x1", inFlight: [] };
  };
  const rpc = { beacon: answer, shard: (_shard, ...call) => answer(...call) };
  const network = new Network(rpc, { shards: [{ shard: 0 }, { shard: 1 }] });
  await network.poll();
  await Promise.all([...network.reading.values(), ...network.messageFeeds.map((feed) => feed.follow(200_000))]);
  return network;
}

for (let seed = 0; seed < SEEDS; seed++) await checkFeed(seed);

const PARTS = {
  eth_getLogs: (network) => [network.messageFeeds[0].last > 0, network.messageFeeds[0].failure],
  eth_getBlockByNumber: (network) => [network.blocks[1].length > 0, network.errors.get(1)],
  beacon_getBlock: (network) => [network.beaconBlocks.length > 0, network.errors.get("beacon")],
  shard_getSupply: (network) => [network.supply !== null, network.errors.get("supply")],
  shard_getPendingReceipts: (network) => [network.pending === 2, network.errors.get("channels")],
};
for (const failing of Object.keys(PARTS)) {
  const network = await pollWithout(failing);
  assert.equal(network.failures, 0, failing);
  for (const [method, read] of Object.entries(PARTS)) {
    const [isRead, error] = read(network);
    assert.deepEqual([isRead, error?.message], method === failing ? [false, method] : [true, undefined], `${method} without ${failing}`);
  }
}
