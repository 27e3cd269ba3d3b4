// The ABIs of the project, the system contracts and the standard tokens, from `abis.json` (shardnet/client/abis/publishing.py).
//
// The decoders take `owners`: the ABIs of a contract and of the implementations behind it, with null for unknown code. A verified ABI is
// used only as an owner, so it never decodes the data of an unrelated contract.

import { Catalog, grouped, hasFunctions } from "./catalog.js";
import { eventOf } from "./events.js";
import { Unreachable } from "./rpc.js";
import { decodeEvent, decodeValues, parametersOf, typeOf } from "./values.js";

export const CONSOLE = "0x000000000000000000636f6e736f6c652e6c6f67";
const REFRESH_MS = 2000, TIMEOUT_MS = 5000, FIRST_TIMEOUT_MS = 60_000;

let abis = {}, version = null, nextRefresh = 0;
let catalog = new Catalog(abis);

/**
 * Fetch the ABIs, unless that was done recently and `isUrgent` is false. Return true if they have changed.
 * Throw if they have never been read, because every contract would then look unknown, and no failed job would be found.
 */
export async function refreshAbis(isUrgent = false) {
  if (!isUrgent && Date.now() < nextRefresh) return false;
  nextRefresh = Date.now() + REFRESH_MS;
  try {
    const response = await fetch("abis.json", { signal: AbortSignal.timeout(version === null ? FIRST_TIMEOUT_MS : TIMEOUT_MS) });
    if (!response.ok) throw new Error(response.statusText);
    const text = await response.text(), tag = response.headers.get("etag") ?? text; // A proxy may remove the header.
    if (tag === version) return false;
    [abis, version] = [JSON.parse(text), tag];
    catalog = new Catalog(abis);
    return true;
  } catch {
    if (version === null) throw new Unreachable("Cannot load the ABIs from the node. The page will try again.");
    return false; // The known ABIs stay in use.
  }
}

const isProjectCode = ({ origin, patterns }) => origin === "project" && patterns.length > 0;

export const knowsCode = () => catalog.abis.some(isProjectCode);

/** Return the `name`, `size`, code `hash`, `isAdapter` and `isPart` of each contract of the adapters. */
export const kitContracts = () => abis.kit ?? [];

export const systemName = (address) => abis.system?.[address] ?? null;

export const systemAbi = (address) => catalog.abis.find((abi) => abi.address === address) ?? null;

export const systemAddresses = () => Object.keys(abis.system ?? {});

/** Return the names of the project's contracts whose code can be recognized. */
export const projectNames = () => [...new Set(catalog.abis.filter(isProjectCode).map(({ name }) => name))];

/** Return each `abi` that has functions, except those of the system contracts, sorted by `label`. Contracts of one name are numbered. */
export function abiChoices() {
  const distinct = new Map(catalog.abis.filter((abi) => abi.origin !== "system" && hasFunctions(abi)).map((abi) => [abi.id, abi]));
  const byName = grouped([...distinct.values()].map((abi) => [abi.name, abi]));
  return [...byName.keys()].sort().flatMap((name) =>
    byName.get(name).map((abi, i, { length }) => ({ abi, label: length > 1 ? `${name} (${i + 1} of ${length})` : name })));
}

export const isVerified = (abi) => abi?.origin === "verified";

/** Return the known `owners`: artifacts, then exact matches, then partial ones. A proxy's source can declare any event or error. */
function byTrust(owners) {
  const rank = (abi) => (!isVerified(abi) ? 0 : abi.match === "exact" ? 1 : 2);
  return owners.filter(Boolean).sort((a, b) => rank(a) - rank(b));
}

/** Return the functions of `owners`, each with its `selector`, sorted by name. `outputs` is null if equally good artifacts disagree. */
export function functionsOf(owners) {
  const preferred = new Map(byTrust(owners).reverse().flatMap((abi) => [...abi.entries]));
  const found = [...preferred].flatMap(([key, entries]) => {
    const [kind, selector] = key.split(" ");
    const resultTypes = new Set(entries.map(({ outputs }) => outputs.map(typeOf).join()));
    return kind === "function" ? { ...entries[0], selector, outputs: resultTypes.size === 1 ? entries[0].outputs : null } : [];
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

/** Return the decoding by the first of `owners` whose entry for `key` fits, or else by `known` and `others` together, or else by the fallback. */
function bestFit(key, owners, decode, known = null, others = catalog.shared) {
  for (const owner of byTrust(owners)) {
    const fitting = (owner.entries.get(key) ?? []).map(decode).filter(Boolean);
    if (fitting.length) return { ...merged(fitting), isUnproven: owner.match === "partial" };
  }
  if (!others) return null;
  const decodings = (entries) => (entries.get(key) ?? []).map(decode);
  const fitting = [[known, ...decodings(others)], decodings(catalog.fallback)].map((all) => all.filter(Boolean)).find(({ length }) => length);
  return fitting ? merged(fitting) : null;
}

function argumentsOf({ name, inputs }, hex) {
  const values = decodeValues(inputs, `0x${hex.slice(10)}`);
  return values && { name, values };
}

/** Decode call data. Return the function's `name` and its argument `values`, or null. */
export const decodeCall = (input, owners = []) => bestFit(`function ${input.slice(0, 10)}`, owners, (entry) => argumentsOf(entry, input));

/** Decode the `output` of a call. If an owner has the function, no other contract's types are tried. */
export function decodeResult({ input, output }, owners = []) {
  const key = `function ${input.slice(0, 10)}`;
  const decode = (entry) => {
    const values = entry.outputs.length && argumentsOf(entry, input) && decodeValues(entry.outputs, output);
    return values && { name: "", values };
  };
  return owners.some((owner) => owner?.entries.has(key)) ? bestFit(key, owners, decode, null, null) : bestFit(key, owners, decode);
}

/** Decode revert data. Return the error's `name` and `values`, or null. Any contract may pass on the error of a standard token. */
export function decodeError(output, owners = []) {
  const key = `error ${output.slice(0, 10)}`;
  return bestFit(key, owners, (entry) => argumentsOf(entry, output), null, catalog.all);
}

/** Decode a log. The result `isStandard` if it equals that of `eventOf`. */
export function decodeLog(log, owners = []) {
  const standard = eventOf(log), event = bestFit(`event ${log.topics[0]}`, owners, (entry) => decodeEvent(entry, log), standard);
  return event && { ...event, isStandard: Boolean(standard) && comparisonKey(event) === comparisonKey(standard) };
}

/** Decode a call of forge's or hardhat's console, or of Vyper's `print`, which passes a list of types and the encoded values. */
export function decodeConsole(input) {
  const types = abis.console?.[input.slice(0, 10)];
  const values = types && decodeValues(types.map((type) => ({ name: "", type })), `0x${input.slice(10)}`);
  const listed = values && types.join() === "string,bytes" && parametersOf(values[0].value);
  return values ? { name: "log", values: (listed && decodeValues(listed, values[1].value)) || values } : null;
}

/** Return the loaded ABI of a runtime code, or null if none is the best fit. */
export const artifactAbi = (code) => catalog.identify(code);

export const hasArtifact = (code) => catalog.matches(code).length > 0;
