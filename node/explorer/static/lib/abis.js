// The ABIs of the project, the system contracts and the standard tokens, from `abis.json` (shardnet/client/abis/publishing.py).

import { eventOf } from "./events.js";
import { bytesOf, visible } from "./format.js";
import { decodeEvent, decodeValues, parametersOf } from "./values.js";

export const CONSOLE = "0x000000000000000000636f6e736f6c652e6c6f67";
const REFRESH_MS = 2000, TIMEOUT_MS = 5000;
const CRC_TABLE = Array.from({ length: 256 }, (_, byte) => Array(8).fill().reduce((crc) => (crc & 1 ? 0xedb88320 ^ (crc >>> 1) : crc >>> 1), byte));

let abis = {}, version = null, nextRefresh = 0;

/** Fetch the ABIs, unless that was done recently and `isUrgent` is false. Return true if they have changed. */
export async function refreshAbis(isUrgent = false) {
  if (!isUrgent && Date.now() < nextRefresh) return false;
  nextRefresh = Date.now() + REFRESH_MS;
  try {
    const response = await fetch("abis.json", { signal: AbortSignal.timeout(TIMEOUT_MS) });
    const text = await response.text(), tag = response.headers.get("etag") ?? text; // A proxy may remove the header.
    if (!response.ok || tag === version) return false;
    [abis, version] = [JSON.parse(text), tag];
    return true;
  } catch {
    return false; // The known ABIs stay in use.
  }
}

export const knowsCode = () => abis.fingerprints?.length > 0;

/** Return the `name`, `size`, code `hash`, `isAdapter` and `isPart` of each contract of the adapters. */
export const kitContracts = () => abis.kit ?? [];

export const systemName = (address) => abis.system?.[address] ?? null;

export const systemAddresses = () => Object.keys(abis.system ?? {});

/** Return the names of the project's contracts whose code can be recognized. */
export const projectNames = () => [...new Set((abis.fingerprints ?? []).map(({ name }) => visible(name)))];

/** Return the sorted names of all ABIs that have functions, except those of the system contracts. */
export function abiNames() {
  const names = new Set(Object.values(abis.function ?? {}).flat().flatMap(({ contracts }) => contracts.map(visible)));
  return [...names].filter((name) => name && !Object.values(abis.system).includes(name)).sort();
}

/** Return the functions of the contracts named `owners`, each with its `selector`, sorted by name. For a shared selector, the first owner wins. */
export function functionsOf(owners) {
  const found = Object.entries(abis.function ?? {}).flatMap(([selector, entries]) => {
    const [entry] = owners.filter(Boolean).flatMap((owner) => entries.filter(({ contracts }) => contracts.some((name) => visible(name) === owner)));
    return entry ? { selector, name: entry.name, inputs: entry.inputs, outputs: entry.outputs, mutability: entry.mutability } : [];
  });
  return found.sort((a, b) => a.name.localeCompare(b.name, "en") || a.inputs.length - b.inputs.length);
}

/** Return a text that is equal for decodings with the same name and values, whatever their parameters are called. */
const comparisonKey = ({ name, values }) => JSON.stringify([name, values.map(plain)]);
const plain = ({ value }) => (Array.isArray(value) ? value.map(plain) : String(value));

/** Return the first of equally good decodings. It `isAmbiguous` if their values differ, and is unnamed if they swap parameter names. */
function merged([first, ...others]) {
  if (others.some((other) => comparisonKey(other) !== comparisonKey(first))) return { ...first, isAmbiguous: true };
  const isSwapped = others.some(({ values }) => values.some(({ name }, at) => name && first.values.some((one, i) => one.name === name && i !== at)));
  return isSwapped ? { ...first, values: first.values.map((one) => ({ ...one, name: "" })) } : first;
}

/** Whether an entry may describe an unknown contract. Other contracts pass on the errors of the standard tokens, but share nothing else. */
const isShared = ({ contracts }) => contracts.some((name) => !abis.tokens?.some((token) => token.name === name));

/** Return the decoding by the first of the contracts named `owners` whose ABI fits, or else by `known` and all `others` together. */
function bestFit(entries = [], owners, decode, known = null, others = entries.filter(isShared)) {
  for (const owner of owners.filter(Boolean)) {
    const fitting = entries.filter((one) => one.contracts.includes(owner)).map(decode).filter(Boolean);
    if (fitting.length) return merged(fitting);
  }
  const fitting = [known, ...others.map(decode)].filter(Boolean);
  return fitting.length ? merged(fitting) : null;
}

function argumentsOf({ name, inputs }, hex) {
  const values = decodeValues(inputs, `0x${hex.slice(10)}`);
  return values && { name, values };
}

/** Decode call data. Return the function's `name` and its argument `values`, or null. */
export const decodeCall = (input, owners = []) => bestFit(abis.function?.[input.slice(0, 10)], owners, (entry) => argumentsOf(entry, input));

/** Decode the `output` of a call. If an owner has the function, no other contract's types are tried. */
export function decodeResult({ input, output }, owners = []) {
  const all = abis.function?.[input.slice(0, 10)] ?? [], own = all.filter((one) => one.contracts.some((name) => owners.includes(name)));
  return bestFit(own.length ? own : all, owners, (entry) => {
    const values = entry.outputs.length && argumentsOf(entry, input) && decodeValues(entry.outputs, output);
    return values && { name: "", values };
  });
}

/** Decode revert data. Return the error's `name` and `values`, or null. */
export function decodeError(output, owners = []) {
  const entries = abis.error?.[output.slice(0, 10)] ?? [];
  return bestFit(entries, owners, (entry) => argumentsOf(entry, output), null, entries);
}

/** Decode a log. The result `isStandard` if it equals that of `eventOf`. */
export function decodeLog(log, owners = []) {
  const standard = eventOf(log), event = bestFit(abis.event?.[log.topics[0]], owners, (entry) => decodeEvent(entry, log), standard);
  return event && { ...event, isStandard: Boolean(standard) && comparisonKey(event) === comparisonKey(standard) };
}

/** Decode a call of forge's or hardhat's console, or of Vyper's `print`, which passes a list of types and the encoded values. */
export function decodeConsole(input) {
  const types = abis.console?.[input.slice(0, 10)];
  const values = types && decodeValues(types.map((type) => ({ name: "", type })), `0x${input.slice(10)}`);
  const listed = values && types.join() === "string,bytes" && parametersOf(values[0].value);
  return values ? { name: "log", values: (listed && decodeValues(listed, values[1].value)) || values } : null;
}

/** Return the name of the project's contract, or else of the standard token, with the runtime code `code`. Return null if none is the best fit. */
export const contractName = (code) => nameAmong(abis.fingerprints, code) ?? nameAmong(abis.tokens, code);

function nameAmong(fingerprints, code) {
  const size = (code.length - 2) / 2;
  // Vyper appends immutables to the code, one word each.
  const candidates = (fingerprints ?? []).filter((one) => size >= one.size && (size - one.size) % 32 === 0);
  const bytes = candidates.length ? bytesOf(code) : [];
  const fitting = candidates.filter((one) => checksum(bytes, one) === one.crc32);
  const longest = Math.max(...fitting.map((one) => one.length));
  const names = new Set(fitting.filter((one) => one.length === longest).map((one) => one.name));
  return names.size === 1 ? visible([...names][0]) : null;
}

function checksum(bytes, { length, gaps }) {
  const compared = bytes.slice(0, length);
  for (const [start, end] of gaps) compared.fill(0, start, end);
  return ~compared.reduce((crc, byte) => CRC_TABLE[(crc ^ byte) & 0xff] ^ (crc >>> 8), ~0) >>> 0;
}
