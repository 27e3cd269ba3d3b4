// Finds verified contracts by name. A record outlasts its contract, so each result of the node is checked against the chain.

import { codeHashOf } from "./catalog.js";
import { contractsWithCode } from "./deployments.js";
import { records } from "./records.js";
import { namePrefix } from "./verified_abi.js";

const NAME_PART = /^[\w$]{1,128}$/;
/** Bounds the addresses that are checked for records which name none. */
const SCANNED_MAX = 20;

/** Return the contract at an address, if it shows a record of the wanted name. It may have moved, so other shards are tried too. */
async function confirmed({ rpc, network }, { address, shard: first, codeHash, name }) {
  const shards = [...Array(network.shardCount).keys()].sort((a, b) => (b === first) - (a === first));
  const codes = await Promise.all(shards.map((shard) => rpc.shard(shard, "eth_getCode", address, "latest").catch(() => null)));
  const shard = shards.find((_, at) => codes[at] && codeHashOf(codes[at]) === codeHash);
  if (shard === undefined && codes.includes(null)) throw new Error("A shard could not be read.");
  const shown = shard !== undefined && (await records.summaryOf(shard, codeHash, address));
  if (shown?.name !== name) return null;
  return { address, shard, name: namePrefix({ match: shown.match, isBorrowed: Boolean(shown.similarMatch) }) + name };
}

/**
 * Return the verified `contracts` whose names contain `text`, each with its `address`, `shard` and prefixed `name`, and whether the search
 * `isComplete`. `hasUnplaced` says that a record names no address, as those of 0.7.0, and that no contract with its code was found.
 * `hasFailed` says that a request failed.
 */
export async function verifiedNamed(app, text) {
  if (!records.isEnabled || !NAME_PART.test(text)) return { contracts: [], isComplete: true };
  const response = await records.search(text).catch(() => ({ result: [], hasFailed: true }));
  const unplaced = new Map(response.result.filter(({ address }) => !address).map((record) => [record.codeHash, record]));
  const scanned = unplaced.size ? await contractsWithCode(app, new Set(unplaced.keys())) : [];
  const placed = [...new Map(scanned.map((one) => [one.address, { ...unplaced.get(one.codeHash), ...one }])).values()];
  const candidates = [...response.result.filter(({ address }) => address), ...placed.slice(0, SCANNED_MAX)];
  const contracts = new Map();
  let hasFailed = Boolean(response.hasFailed);
  for (const candidate of candidates) {
    try {
      const one = await confirmed(app, candidate);
      if (one && !contracts.has(one.address + one.name)) contracts.set(one.address + one.name, one);
    } catch {
      hasFailed = true;
    }
  }
  const hasUnplaced = [...unplaced.keys()].some((codeHash) => !placed.some((one) => one.codeHash === codeHash));
  const isComplete = !hasFailed && response.complete && placed.length <= SCANNED_MAX;
  return { contracts: [...contracts.values()], isComplete, hasFailed, hasUnplaced };
}
