// Finds the addresses of contracts by name. Nodes have no index of code, so this reads a development chain's state, or else recent history.

import { artifactAbi, projectNames, systemAbi } from "./abis.js";
import { cached } from "./cache.js";
import { codeHashOf, hasFunctions } from "./catalog.js";
import { DEPLOYER, latestAccount } from "./contracts.js";
import { bytesOf } from "./format.js";
import { namedAddresses } from "./parts.js";
import { isTransient, unlessUnhosted } from "./rpc.js";

const CANDIDATES_MAX = 200, DEPLOYMENTS_MAX = 50, SHARDS_AT_ONCE = 2, STATES_CACHED_MAX = 8;
const BLOCKS_MAX = 10_000, BLOCKS_PER_REQUEST = 500, FRAMES_PER_REQUEST_MAX = 500, HISTORY_MS_MAX = 4000;

const hex = (number) => `0x${number.toString(16)}`;
const folded = (name) => name.toLowerCase().replaceAll(" ", "");
const states = cached(STATES_CACHED_MAX);

/** Make an expensive call. Return null if it fails, so that the search can show what it has found elsewhere. */
const attempt = (rpc, shard, method, ...params) => rpc.shard(shard, method, ...params).catch(() => null);

/** Return `[address, code]` for each contract in a shard's state. Return false, which is cached too, if the node cannot dump it, and null if it may later. */
async function dumpedContracts(rpc, shard) {
  const dump = await rpc.shard(shard, "dev_dumpState").catch((error) => (isTransient(error) ? null : false));
  if (!dump) return dump;
  const stream = new Blob([Uint8Array.from(bytesOf(dump))]).stream().pipeThrough(new DecompressionStream("gzip"));
  return Object.entries((await new Response(stream).json()).accounts).flatMap(([address, { code }]) => (code === "0x" ? [] : [[address, code]]));
}

/** Return the addresses of all contracts in a shard's state, those named in `wanted` first. Return null if the node cannot dump it. */
async function inState({ rpc, config, network }, shard, wanted) {
  const contracts = config.devnet && await states(`${shard} ${network.head(shard)}`, () => dumpedContracts(rpc, shard));
  if (!contracts) return null;
  const named = contracts.filter(([, code]) => wanted.has(artifactAbi(code)?.name));
  return [...named, ...contracts].map(([address]) => address);
}

const contractsIn = (frames) => (frames ?? []).flatMap(({ action, result }) => result?.address ?? (action.to && action.input !== "0x" ? action.to : [])).reverse();

/** Return the `addresses` of the deterministic deployer's newest contracts and of those created or called in recent blocks, with the `range` of those blocks. */
async function inHistory({ rpc, network }, shard) {
  const deadline = Date.now() + HISTORY_MS_MAX, head = network.head(shard);
  const deployments = (await attempt(rpc, shard, "ots_searchTransactionsBefore", DEPLOYER, 0, DEPLOYMENTS_MAX))?.txs.slice(0, DEPLOYMENTS_MAX) ?? [];
  const traces = await Promise.all(deployments.map(({ hash }) => attempt(rpc, shard, "trace_transaction", hash)));
  const found = new Set(traces.flatMap(contractsIn)), range = { shard, first: head + 1, last: head };
  for (let last = head; last > Math.max(0, head - BLOCKS_MAX) && found.size < CANDIDATES_MAX; last -= BLOCKS_PER_REQUEST) {
    const filter = { fromBlock: hex(Math.max(1, last - BLOCKS_PER_REQUEST + 1)), toBlock: hex(last), count: FRAMES_PER_REQUEST_MAX };
    const frames = await attempt(rpc, shard, "trace_filter", filter);
    for (const address of contractsIn(frames)) found.add(address);
    if (frames) range.first = Number(filter.fromBlock);
    if (!frames || Date.now() > deadline) break;
  }
  return { addresses: [...found], range };
}

async function onShard(app, shard, wanted) {
  const all = await inState(app, shard, wanted), history = all ? null : await inHistory(app, shard), candidates = [...new Set(all ?? history.addresses)];
  const accounts = await Promise.all(candidates.slice(0, CANDIDATES_MAX).map((address) => unlessUnhosted(latestAccount(app, shard, address, { usesRecords: false }))));
  const found = accounts.filter(Boolean).flatMap(({ address, owners }) => {
    const abi = owners.find((owner) => wanted.has(owner?.name) && owner.origin !== "system");
    return abi ? { address, name: abi.name, shard, isProxy: abi !== owners[0], hasFunctions: owners.some(hasFunctions) } : [];
  });
  return { found, range: history?.range, isComplete: Boolean(all) && candidates.length <= CANDIDATES_MAX && !accounts.includes(null) };
}

/** Return the `address`, `shard` and `codeHash` of the contracts whose code has one of these hashes, among those that a search checks. */
export async function contractsWithCode(app, hashes) {
  const found = [];
  for (let shard = 0; shard < app.network.shardCount; shard++) {
    const candidates = [...new Set(await inState(app, shard, new Set()) ?? (await inHistory(app, shard)).addresses)].slice(0, CANDIDATES_MAX);
    const codes = await Promise.all(candidates.map((address) => attempt(app.rpc, shard, "eth_getCode", address, "latest")));
    found.push(...candidates.map((address, at) => ({ address, shard, codeHash: codes[at] && codeHashOf(codes[at]) })).filter(({ codeHash }) => hashes.has(codeHash)));
  }
  return found;
}

/**
 * Search for the contracts named `text`, or else for those whose names contain it. Return the project's `names` that match, the
 * `contracts` with their `address`, `name` and `shards` (none for a system address), whether the search `isComplete`,
 * and the `ranges` of blocks that it has read.
 */
export async function contractsNamed(app, text) {
  const system = namedAddresses(), known = [...projectNames(), ...system.map(([, name]) => name)];
  const exact = known.filter((name) => folded(name) === folded(text));
  const matching = new Set(exact.length ? exact : known.filter((name) => folded(name).includes(folded(text))));
  const names = projectNames().filter((name) => matching.has(name));
  const contracts = new Map(system.filter(([, name]) => matching.has(name)).map(([address, name]) => [address, { address, name, shards: [], hasFunctions: hasFunctions(systemAbi(address)) }]));
  const shards = names.length ? [...Array(app.network.shardCount).keys()] : [], searches = [];
  for (let first = 0; first < shards.length; first += SHARDS_AT_ONCE) {
    searches.push(...await Promise.all(shards.slice(first, first + SHARDS_AT_ONCE).map((shard) => onShard(app, shard, new Set(names)))));
  }
  for (const one of searches.flatMap(({ found }) => found)) {
    // An address may hold a different contract on each shard.
    const key = JSON.stringify([one.address, one.name, one.isProxy]);
    if (!contracts.has(key)) contracts.set(key, { ...one, shards: [] });
    contracts.get(key).shards.push(one.shard);
  }
  return { names, contracts: [...contracts.values()], isComplete: searches.every(({ isComplete }) => isComplete), ranges: searches.flatMap(({ range }) => range ?? []) };
}
