// Calls adapters, and finds those of a shard through the directory contract, with which each of them registers.
import { decodeFunctionResult, encodeFunctionData, toHex } from "viem";
import { ADAPTERS, DIRECTORY, HOLD_SLOT, adapterAbi, adapterArtifacts, defaultAddress, directoryArtifact } from "./adapter-code.js";
import { isRevert, rpc } from "./rpc.js";
import { readNumbers } from "./views.js";

/** The number of entries that the directory shows. */
const LISTED_MAX = 64;
/** Gas for reading an adapter. A page of jobs needs less than a third. */
const READ_GAS = 10_000_000;
/** Gas for checking whether a contract is an adapter. It may be an endless loop. */
const PROBE_GAS = 100_000;

/** A contract does not respond as an adapter does. Anybody can register a contract, or imitate an adapter's messages. */
class NotAnAdapter extends Error {
  name = "NotAnAdapter";
}

/** Return a handler for `catch` that turns `NotAnAdapter` into `fallback`. An adapter may be deployed on only some shards. */
export const ifNoAdapter = (fallback) => (error) => (error instanceof NotAnAdapter ? fallback : Promise.reject(error));

/** Call a function of IAdapter, and return its result. Throw `NotAnAdapter` if it reverts or returns something else. */
export async function readAdapter(client, address, functionName, args = [], { block = "latest", gas = READ_GAS } = {}) {
  const call = { to: address, gas: toHex(gas), data: encodeFunctionData({ abi: adapterAbi, functionName, args }) };
  const data = await rpc(client, "eth_call", call, block).catch((error) => (isRevert(error) ? "0x" : Promise.reject(error)));
  try {
    return decodeFunctionResult({ abi: adapterAbi, functionName, data });
  } catch {
    throw new NotAnAdapter(`${address} does not respond to ${functionName} as an adapter does: check the address and the network.`);
  }
}

/** Return the number of parts that an adapter has sent to each shard. All are 0 if the shard lacks the adapter. */
export async function sentParts(client, address, shardCount) {
  const callFor = (shard) => encodeFunctionData({ abi: adapterAbi, functionName: "sentParts", args: [shard] });
  const calls = Array.from({ length: shardCount }, (_, shard) => callFor(shard));
  const counts = await readNumbers(client, address, calls, READ_GAS).catch((error) => (isRevert(error) ? null : Promise.reject(error)));
  return calls.map((_, shard) => Number(counts?.[shard] ?? 0));
}

/** Return the standard of the adapter at `address`, or null if there is no adapter. */
export async function standardOf(client, address) {
  const standard = await readAdapter(client, address, "standard", [], { gas: PROBE_GAS }).catch(ifNoAdapter(null));
  return ADAPTERS.has(standard) ? standard : null;
}

/** Return the first 64 addresses in a shard's directory, oldest first. Return none if the shard never had an adapter. */
export async function registered(client) {
  const list = { abi: directoryArtifact.abi, functionName: "list" };
  const data = await rpc(client, "eth_call", { to: DIRECTORY, data: encodeFunctionData(list) }, "latest");
  return data === "0x" ? [] : decodeFunctionResult({ ...list, data });
}

/** Return the `standard` and `address` of each adapter of a shard, oldest first. */
export async function findAdapters(client) {
  const listed = await registered(client);
  // Other contracts may have filled the directory.
  const addresses = [...new Set([...listed, ...(listed.length < LISTED_MAX ? [] : adapterArtifacts.map(defaultAddress))])];
  const found = await Promise.all(addresses.map(async (address) => ({ address, standard: await standardOf(client, address) })));
  return found.filter(({ standard }) => standard);
}

/** Return whether a developer has told the shard's adapters not to run jobs on arrival. */
export async function holdsJobs(client) {
  return BigInt(await rpc(client, "eth_getStorageAt", DIRECTORY, toHex(HOLD_SLOT), "latest")) !== 0n;
}

/** Write a storage word. This needs development controls. */
export function setStorage(client, address, slot, value) {
  return rpc(client, "anvil_setStorageAt", address, toHex(slot), toHex(BigInt(value), { size: 32 }));
}
