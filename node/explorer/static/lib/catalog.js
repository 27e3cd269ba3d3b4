// The ABIs that the node has loaded, from `abis.json` (shardnet/client/abis/publishing.py), and the code that each one describes.
//
// An ABI has an `id`, a `name`, an `origin`, and `entries`: a map from keys such as "error 0x4e487b71" to lists of entries.
// The name is only for display, because different contracts can share one.

import { memoized } from "./cache.js";
import { bytesOf, sizeOf, visible } from "./format.js";
import { keccakOfBytes } from "./keccak.js";

const CODES_CACHED_MAX = 500;

export const codeHashOf = memoized(CODES_CACHED_MAX, (code) => `0x${keccakOfBytes(bytesOf(code))}`);

/** Return a map from each key of `[key, value]` pairs to the list of its distinct values. */
export function grouped(pairs) {
  const groups = new Map();
  for (const [key, value] of pairs) groups.set(key, (groups.get(key) ?? new Set()).add(value));
  return new Map([...groups].map(([key, values]) => [key, [...values]]));
}

export const hasFunctions = (abi) => Boolean(abi) && [...abi.entries.keys()].some((key) => key.startsWith("function "));

const pairsOf = (entries) => [...entries].flatMap(([key, list]) => list.map((entry) => [key, entry]));
const entriesOf = (abis) => grouped(abis.flatMap((abi) => pairsOf(abi.entries)));

export class Catalog {
  constructor(published) {
    const numbered = ["function", "error", "event"].flatMap((kind) =>
      pairsOf(Object.entries(published[kind] ?? {})).map(([key, entry]) => [`${kind} ${key}`, entry]),
    );
    this.abis = (published.contracts ?? []).map((one) => ({
      ...one,
      name: visible(one.name),
      entries: grouped(one.entries.map((number) => numbered[number])),
    }));
    const preferred = this.abis.filter(({ isFallback }) => !isFallback);
    const listed = new Set(preferred.flatMap((abi) => [...abi.entries.values()].flat()));
    /** The entries that may describe an unknown contract's errors. */
    this.all = grouped(numbered.filter(([, entry]) => listed.has(entry)));
    /** The entries that may describe an unknown contract's calls and events. */
    this.shared = entriesOf(preferred.filter(({ origin }) => origin !== "token"));
    /** The entries that are tried only if no other fits. */
    this.fallback = entriesOf(this.abis.filter(({ isFallback }) => isFallback));
    /** Return the ABIs that fit a runtime code best. */
    this.matches = memoized(CODES_CACHED_MAX, (code) => bestMatches(this.abis, code));
  }

  /** Return the ABI of a runtime code. Return null if none fits, or if contracts of several names do. */
  identify(code) {
    const found = this.matches(code);
    if (new Set(found.map(({ name }) => name)).size !== 1) return null;
    return found.length === 1 ? found[0] : commonAbi(found);
  }
}

function bestMatches(abis, code) {
  for (const origin of ["kit", "project", "token"]) {
    const scored = abis.filter((abi) => abi.origin === origin).map((abi) => [matchedBytes(abi, code), abi]);
    const best = Math.max(0, ...scored.map(([length]) => length));
    if (best) return grouped(scored).get(best);
  }
  return [];
}

/** Return the length of an ABI's longest pattern that fits `code`, or 0. */
function matchedBytes({ origin, patterns }, code) {
  const fitting = patterns.filter(({ size, length, gaps, hash }) => {
    // Vyper appends immutables to the code, one word each.
    const extra = sizeOf(code) - size;
    if (extra < 0 || (origin === "kit" ? extra : extra % 32)) return false;
    const compared = bytesOf(code.slice(0, 2 + 2 * length));
    for (const [start, end] of gaps) compared.fill(0, start, end);
    return `0x${keccakOfBytes(compared)}` === hash;
  });
  return Math.max(0, ...fitting.map(({ length }) => length));
}

/** Combine ABIs that fit a code equally well. Without a metadata hash, even swapped parameter names compile to the same code. */
function commonAbi(abis) {
  const withCommonNames = (entry, _, all) => {
    const common = (side) => commonNames([entry, ...all].map((one) => one[side]));
    return { ...entry, inputs: common("inputs"), outputs: common("outputs") };
  };
  const entries = new Map([...entriesOf(abis)].map(([key, list]) => [key, list.map(withCommonNames)]));
  return { ...abis[0], id: abis.map(({ id }) => id).join(), entries, isAmbiguous: true };
}

/** Return the first list of parameters, without the names that differ in another list. */
function commonNames(lists) {
  return lists[0]?.map((parameter, i) => ({
    ...parameter,
    name: lists.every((list) => list?.[i]?.name === parameter.name) ? parameter.name : "",
    components: commonNames(lists.map((list) => list?.[i]?.components)),
  }));
}
