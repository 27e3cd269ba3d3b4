// Validates the options of `adapter`. Mirrors shardnet.client.adapters.placements.
import { getAddress, isAddress } from "viem";
import { ADAPTERS, adapterArtifact, roleOf } from "./adapter-code.js";
import { printable } from "./errors.js";

export const ID_NAMES = { layerzero: "endpoint ids", hyperlane: "domains" };
const ID_MAX = 2 ** 32 - 1;
const JOB_GAS_MAX = 10_000_000;
/** The maximum number of hard-coded addresses for one role. */
const COPIES_MAX = 64;
/** Precompiles and system contracts have addresses up to this one. */
const RESERVED_ADDRESS_MAX = 0xffffn;

/**
 * Return the placement that the options describe, or throw if an adapter cannot have them. Its `address`, `ids` and `gas` may be undefined.
 * Its `copies` have the `address` and `artifact` of each hard-coded satellite. All addresses have their checksum.
 */
export function placementOf(shardCount, standard, { address, ids, strict = true, relayerGas = false, gas, contracts = {} }) {
  if (!ADAPTERS.has(standard)) {
    throw new RangeError(printable(`There is no adapter for "${standard}": choose one of ${[...ADAPTERS.keys()].join(", ")}.`));
  }
  if (typeof strict !== "boolean") throw new TypeError("`strict` has the wrong type: pass true or false.");
  const chosen = address === undefined ? undefined : checkedAddress(address);
  if (ids !== undefined) checkIds(shardCount, standard, ids);
  if (relayerGas !== false) checkRelayerGas(standard, strict, relayerGas);
  if (gas !== undefined) checkGas(standard, strict, gas);
  const copies = copiesOf(standard, strict, contracts);
  return { standard, strict, relayerGas, artifact: adapterArtifact(standard, strict, relayerGas), address: chosen, ids, gas, copies };
}

function checkedAddress(address) {
  if (typeof address !== "string" || !isAddress(address, { strict: false })) {
    throw new RangeError(printable(`"${address}" is not an address for an adapter: write 0x and 40 hex digits.`));
  }
  if (BigInt(address) <= RESERVED_ADDRESS_MAX) {
    throw new RangeError(`${address} is reserved for the protocol: choose another address for the adapter.`);
  }
  return getAddress(address);
}

function checkIds(shardCount, standard, ids) {
  if (standard === "erc7786") {
    throw new RangeError("ERC-7786 names shards by their chain ids: leave out the ids, and start dev with --chain-id instead.");
  }
  const isValid = Array.isArray(ids) && [...ids].every((id) => Number.isInteger(id) && id > 0 && id <= ID_MAX);
  if (!isValid || new Set(ids).size !== ids.length) {
    throw new RangeError(`The ${ID_NAMES[standard]} must be an array of different numbers from 1 to ${ID_MAX}: correct them.`);
  }
  if (ids.length !== shardCount) {
    throw new RangeError(
      `The number of ${ID_NAMES[standard]} is ${ids.length}, but that of shards is ${shardCount}: give one for each shard.`,
    );
  }
}

function checkRelayerGas(standard, strict, relayerGas) {
  if (relayerGas !== true) throw new TypeError("`relayerGas` has the wrong type: pass true or false.");
  if (standard !== "hyperlane") throw new RangeError("Only Hyperlane's jobs can get the relayer's gas: leave out `relayerGas`.");
  if (!strict) throw new RangeError("Only a strict mailbox can give the relayer's gas: leave out `strict: false`.");
}

function checkGas(standard, strict, gas) {
  if (standard !== "erc7786") throw new RangeError(`A ${standard} message names its own gas: leave out the adapter's gas.`);
  if (!strict) throw new RangeError("Only a strict gateway lets you choose the gas of jobs: leave out `strict: false`.");
  if (!(Number.isInteger(gas) || typeof gas === "bigint") || gas < 1 || gas > JOB_GAS_MAX) {
    throw new RangeError(`The gas of jobs must be a whole number from 1 to ${JOB_GAS_MAX}: correct it.`);
  }
}

function copiesOf(standard, strict, contracts) {
  if (typeof contracts !== "object" || contracts === null || Symbol.iterator in contracts) {
    throw new TypeError("`contracts` has the wrong type: pass an object with an array of addresses for each role.");
  }
  const { satellites } = adapterArtifact(standard, true);
  return Object.entries(contracts).flatMap(([role, value]) => {
    const artifact = satellites.find((each) => roleOf(each) === role);
    if (!artifact) {
      const remedy = satellites.length ? `choose one of ${satellites.map(roleOf).join(", ")}` : "leave it out";
      throw new RangeError(printable(`The ${standard} adapter has no contract with the role "${role}": ${remedy}.`));
    }
    if (!strict) throw new RangeError(`Only a strict adapter has the contract ${role}: leave out \`strict: false\`.`);
    const addresses = [value].flat();
    if (addresses.length > COPIES_MAX) throw new RangeError(`${role} must be an address, or an array of up to ${COPIES_MAX}: correct it.`);
    return addresses.map((address) => ({ address: checkedAddress(address), artifact }));
  });
}
