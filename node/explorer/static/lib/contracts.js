// Identifies the account at an address: a system contract, a contract of the project, a verified one, an alias, or an address without code.

import { artifactAbi, CONSOLE, hasArtifact, isVerified, knowsCode, systemAbi } from "./abis.js";
import { codeAt, kitContractOf } from "./adapters.js";
import { cached } from "./cache.js";
import { grouped } from "./catalog.js";
import { withChecksum } from "./checksum.js";
import { h, link } from "./dom.js";
import { int, short, sizeOf } from "./format.js";
import { addressLink, chainName, nameOf, pill } from "./parts.js";
import { records } from "./records.js";
import { orNull } from "./rpc.js";
import { namePrefix } from "./verified_abi.js";

export const DEPLOYER = "0x4e59b44847b379578588920ca78fbf26c0b4956c";
const PROXIES_CACHED_MAX = 200;
/** The first and last address of each run of precompiles. A test compares them with `primitives/forks.py`. */
const PRECOMPILE_RANGES = [[0x1n, 0x11n], [0x100n, 0x100n]];
const DEVELOPER = "0x0000000000000000000000000000000000005a03";
const implementations = cached(PROXIES_CACHED_MAX);
const EMITTERS_MAX = 40, SELECTOR_BYTES = 4;
/** Code that does nothing but forward: an EIP-7702 delegation, or ERC-1167 with any arguments. Other code may only look like a clone. */
const FORWARDER = /^0x(?:ef0100|363d3d373d3d3d363d73.{40}5af43d82803e903d91602b57fd5bf3)/;

const abbreviated = (address) => short(withChecksum(address), 6, 4);
const isPrecompile = (address) => PRECOMPILE_RANGES.some(([first, last]) => first <= BigInt(address) && BigInt(address) <= last);

/** Return the `address` and the `kind` of each implementation behind a proxy, nearest first. */
async function implementationsOf(rpc, shard, address, blockNumber) {
  const load = () => orNull(rpc.shard(shard, "shard_getImplementations", address, blockNumber));
  const found = (await implementations(`${shard} ${address} ${blockNumber}`, load)) ?? [];
  // Any contract could name a system contract as its implementation, to get that name.
  const end = found.findIndex((each) => nameOf(each.address) || each.address === CONSOLE || isPrecompile(each.address));
  return end < 0 ? found : found.slice(0, end);
}

/**
 * Return a contract's `abi` and `name`, and whether its code `isVerifiable`, which built-in code is not. Anybody can verify a contract under
 * any name. So a record counts only if no artifact fits, and its name gets a prefix and the address, as in `shardnet trace`.
 */
export async function identify(shard, address, code, usesRecords = true) {
  if (nameOf(address) || !code || code === "0x") return { abi: systemAbi(address), name: nameOf(address), isVerifiable: false };
  const abi = usesRecords && !hasArtifact(code) ? await records.abiOf(shard, code, address) : artifactAbi(code);
  const name = isVerified(abi) ? `${namePrefix(abi)}${short(abi.name, 32, 8)}@${abbreviated(address)}` : abi?.name;
  return { abi, name, isVerifiable: !["kit", "token"].includes(abi?.origin) };
}

/**
 * Return the `name` of the account at `address` after a block, whether it `isAdapter` or `isPart` of one, and whether it `lacksCode`.
 * All are unset if that state is pruned.
 * `layers` describe its own code and that of the implementations behind it, like `identify`. `owners` are their ABIs.
 */
export async function accountAt(rpc, shard, address, blockNumber, { usesRecords = true } = {}) {
  if (!address || address === CONSOLE || isPrecompile(address)) return { address, name: address === CONSOLE ? "console" : null, lacksCode: false };
  const code = await codeAt(rpc, shard, address, blockNumber), kit = kitContractOf(code);
  const own = await identify(shard, address, code, usesRecords);
  const mayBeProxy = code && code !== "0x" && !nameOf(address) && !kit && (knowsCode() || records.isEnabled);
  const found = mayBeProxy ? await implementationsOf(rpc, shard, address, blockNumber) : [];
  const behind = await Promise.all(found.map(async (each) => {
    const itsCode = await codeAt(rpc, shard, each.address, blockNumber);
    return { ...await identify(shard, each.address, itsCode, usesRecords), address: each.address, code: itsCode };
  }));
  const layers = [{ ...own, address, code }, ...behind].map((layer) => ({ ...layer, isForwarder: FORWARDER.test(layer.code) }));
  return { address, name: own.name, layers, owners: layers.map(({ abi }) => abi), isAdapter: Boolean(kit?.isAdapter), isPart: Boolean(kit?.isPart),
    hasCode: Boolean(code) && code !== "0x", lacksCode: code === "0x" && address !== DEVELOPER };
}

/** Return the result of `accountAt` for a shard's newest block. It always has `owners`. */
export const latestAccount = async ({ rpc, network }, shard, address, options) =>
  ({ owners: [], ...await accountAt(rpc, shard, address, `0x${network.head(shard).toString(16)}`, options) });

/** Return the logs. Those of the first `EMITTERS_MAX` emitters get the `owners` from `accountAt`. */
export function withOwners(rpc, shard, logs) {
  const emitters = new Set([...new Set(logs.map((log) => log.address))].slice(0, EMITTERS_MAX));
  const ownersOf = async ({ address, blockNumber }) => (emitters.has(address) ? (await accountAt(rpc, shard, address, blockNumber)).owners : []);
  return Promise.all(logs.map(async (log) => ({ ...log, owners: await ownersOf(log) })));
}

/** Link to a result of `accountAt`, by its name if it has one. */
export const accountLink = ({ address, name }) =>
  (name ? link(`/address/${address}`, { class: "mono contract", title: withChecksum(address) }, name) : addressLink(address));

/** Append the address to each `accountLink` in `elements` whose name stands for several addresses there, as `shardnet trace` does. */
export function markNamesakes(elements) {
  const links = elements.flatMap((element) => [...element.querySelectorAll("a.contract")]);
  for (const namesakes of grouped(links.map((one) => [one.textContent, one])).values()) {
    const addresses = [...new Set(namesakes.map(({ title }) => title))];
    if (addresses.length === 1) continue;
    const isDistinct = new Set(addresses.map(abbreviated)).size === addresses.length;
    for (const one of namesakes) one.append(`@${isDistinct ? abbreviated(one.title) : one.title}`);
  }
}

/** Whether a transaction delivers a call from another shard. Its `from` is then an alias. */
export const isDeliveredCall = (transaction) => Boolean(transaction.receiptId) && [1, 2, 3].includes(int(transaction.kind));

/** Whether a transaction is meant to run code, unlike a plain transfer. */
export const expectsCode = (transaction) => Boolean(transaction.to) && (transaction.input !== "0x" || isDeliveredCall(transaction));

/** Whether an ABI could decode `input` to a result of `accountAt`. If the account's state is unknown, assume that it has code. */
export const needsAbi = (input, { address, lacksCode }) => Boolean(address) && sizeOf(input) >= SELECTOR_BYTES && !lacksCode
  && ![DEPLOYER, DEVELOPER, CONSOLE].includes(address) && !isPrecompile(address) && !nameOf(address);

export const noCodePill = () => pill("wait", "no code", "The called address has no code on this shard, so nothing ran");

export const aliasPill = () => pill("plain", "alias", "This address represents a caller on another shard");

/** Name the caller that an alias stands for: the `sender` of a message from the shard `source`. */
export const aliasOf = ({ sender, source }) => h("span", { class: "alias" }, aliasPill(), " of ", addressLink(sender), " on ", chainName(int(source)));
