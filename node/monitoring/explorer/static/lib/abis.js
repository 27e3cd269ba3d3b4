// The ABIs of the project and of the system contracts, from `abis.json` (shardnet/client/abis/publishing.py).

import { bytesOf, visible } from "./format.js";
import { decodeEvent, decodeValues } from "./values.js";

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
    const tag = response.headers.get("etag"), text = await response.text();
    if (!response.ok || tag === version) return false;
    [abis, version] = [JSON.parse(text), tag];
    return true;
  } catch {
    return false; // The known ABIs stay in use.
  }
}

export const systemName = (address) => abis.system?.[address] ?? null;

/** Return the first decoding by an entry of `table` that fits. The entries of the contract named `contract` are tried first. */
function firstFit(table, key, contract, decode) {
  const entries = table?.[key] ?? [];
  for (const entry of [...entries.filter((one) => one.contracts.includes(contract)), ...entries]) {
    const decoded = decode(entry);
    if (decoded) return decoded;
  }
  return null;
}

const bySelector = (table, hex, contract) => firstFit(table, hex.slice(0, 10), contract, ({ name, inputs, outputs }) => {
  const values = decodeValues(inputs, `0x${hex.slice(10)}`);
  return values && { name, values, outputs };
});

/** Decode call data. Return the function's `name`, its argument `values` and its `outputs`, or null. */
export const decodeCall = (input, contract) => bySelector(abis.function, input, contract);

/** Decode revert data. Return the error's `name` and `values`, or null. */
export const decodeError = (output, contract) => bySelector(abis.error, output, contract);

export const decodeLog = (log, contract) => firstFit(abis.event, log.topics[0], contract, (entry) => decodeEvent(entry, log));

/** Decode a call of forge's or hardhat's console. */
export function decodeConsole(input) {
  const types = abis.console?.[input.slice(0, 10)];
  const values = types && decodeValues(types.map((type) => ({ name: "", type })), `0x${input.slice(10)}`);
  return values ? { name: "log", values, outputs: [] } : null;
}

/** Return the name of the project's contract with the runtime code `code`. Return null if none fits, or if several fit equally well. */
export function contractName(code) {
  const size = (code.length - 2) / 2;
  // Vyper appends immutables to the code, one word each.
  const candidates = (abis.fingerprints ?? []).filter((one) => size >= one.size && (size - one.size) % 32 === 0);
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
