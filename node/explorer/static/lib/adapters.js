// Recognizes the adapters for LayerZero, Hyperlane and ERC-7786 by their code, and the messages that they send to their twins.

import { kitContracts } from "./abis.js";
import { cached } from "./cache.js";
import { codeHashOf } from "./catalog.js";
import { keccak, keccakOfBytes } from "./keccak.js";
import { word } from "./decode.js";
import { bytesOf, sizeOf } from "./format.js";
import { orNull } from "./rpc.js";

const CODES_CACHED_MAX = 200;
const ESCROW_CODE = "0x33ff";
const codes = cached(CODES_CACHED_MAX);

export const selectorOf = (signature) => `0x${keccak(signature).slice(0, 8)}`;
const ARRIVE = selectorOf("arrive(bytes32,uint64,uint8,uint8,bytes)"), PROCEED = selectorOf("proceed(bytes32)");

/** Return an account's code after a block, or null if that state is pruned. */
export const codeAt = (rpc, shard, address, blockNumber) =>
  codes(`${shard} ${address} ${blockNumber}`, () => orNull(rpc.shard(shard, "eth_getCode", address, blockNumber)));

/** Return the entry of `kitContracts` that has exactly this code, or null. */
export const kitContractOf = (code) => kitContracts().find(({ size, hash }) => code && size === sizeOf(code) && hash === codeHashOf(code)) ?? null;

/** Return whether an adapter is at `address` now. Only a positive result is cached, because one may be deployed there later. */
export const isAdapter = async (rpc, shard, address) => Boolean(await codes(`${shard} ${address} adapter`, async () =>
  kitContractOf(await orNull(rpc.shard(shard, "eth_getCode", address, "latest")))?.isAdapter || null));

/**
 * Return what a message from the shard `source` carries: the `adapter`, the `id` of the standard's message, and the number of its
 * `part`, which is null if it only brings gas. Return null unless it is a call of an adapter to its twin.
 */
export async function carrierOf(rpc, source, { sender, to, data }) {
  const isPart = data.startsWith(ARRIVE), values = `0x${data.slice(10)}`;
  const hasForm = sender === to && (isPart || data.startsWith(PROCEED)) && sizeOf(values) >= (isPart ? 64 : 32);
  if (!hasForm || !await isAdapter(rpc, source, sender)) return null;
  return { adapter: to, id: `0x${word(values, 0)}`, part: isPart ? Number(`0x${word(values, 1)}`) : null };
}

/** Return the address to which an adapter transfers the coins of the message that a carrier belongs to. */
export const escrowOf = ({ adapter, id }) =>
  `0x${keccakOfBytes(bytesOf(`0xff${adapter.slice(2)}${id.slice(2)}${keccakOfBytes(bytesOf(ESCROW_CODE))}`)).slice(24)}`;
