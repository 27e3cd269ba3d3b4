// Places an adapter with development controls, which can choose its address and ids. Mirrors shardnet.client.adapters.placing.
import { isAddress, keccak256, parseEther, toHex } from "viem";
import { ADAPTERS, DIRECTORY, LIST_SLOT, directoryArtifact } from "./adapter-code.js";
import { setStorage } from "./adapter-directory.js";
import { printable } from "./errors.js";
import { requireControls, rpc } from "./rpc.js";

/** The wei that a new adapter's pool gets on each shard. */
export const POOL_WEI = parseEther("100");
const ID_NAMES = { layerzero: "endpoint ids", hyperlane: "domains" };
const ID_MAX = 2 ** 32 - 1;
/** Precompiles and system contracts have addresses up to this one. */
const RESERVED_ADDRESS_MAX = 0xffffn;
const FIRST_ENTRY_SLOT = BigInt(keccak256(toHex(LIST_SLOT, { size: 32 })));

/** Throw unless an adapter can have this standard, address and ids. The last two may be undefined. */
export function checkPlacement(shardCount, standard, address, ids) {
  if (!ADAPTERS.has(standard)) {
    throw new RangeError(printable(`There is no adapter for "${standard}": choose one of ${[...ADAPTERS.keys()].join(", ")}.`));
  }
  if (address !== undefined) {
    if (typeof address !== "string" || !isAddress(address, { strict: false })) {
      throw new RangeError(printable(`"${address}" is not an address for an adapter: write 0x and 40 hex digits.`));
    }
    if (BigInt(address) <= RESERVED_ADDRESS_MAX) {
      throw new RangeError(`${address} is reserved for the protocol: choose another address for the adapter.`);
    }
  }
  if (ids === undefined) return;
  if (standard === "erc7786") {
    throw new RangeError("ERC-7786 names shards by their chain ids: leave out the ids, and start dev with --chain-id instead.");
  }
  const isValid = Array.isArray(ids) && [...ids].every((id) => Number.isInteger(id) && id > 0 && id <= ID_MAX);
  if (!isValid || new Set(ids).size !== ids.length) {
    throw new RangeError(`The ${ID_NAMES[standard]} must be an array of different numbers from 1 to ${ID_MAX}: correct them.`);
  }
  if (ids.length !== shardCount) {
    throw new RangeError(`The number of ${ID_NAMES[standard]} is ${ids.length}, but that of shards is ${shardCount}: give one for each shard.`);
  }
}

/** Place an adapter on all shards. Change nothing unless that is possible on all of them. `address` has its checksum. */
export async function place(clients, standard, address, ids) {
  await requireControls(clients[0], "choose an adapter's address or ids");
  const isPlaced = await Promise.all(clients.map((client) => hasAdapter(client, standard, address, ids)));
  for (const client of clients.filter((_, shard) => !isPlaced[shard])) {
    const count = await storageAt(client, DIRECTORY, LIST_SLOT);
    if (!count) await create(client, DIRECTORY, directoryArtifact);
    for (const [shard, id] of (ids ?? []).entries()) await setStorage(client, address, shard, id);
    await rpc(client, "anvil_setBalance", address, toHex(POOL_WEI));
    await setStorage(client, DIRECTORY, FIRST_ENTRY_SLOT + count, address);
    await setStorage(client, DIRECTORY, LIST_SLOT, count + 1n);
    await create(client, address, ADAPTERS.get(standard));
  }
}

/** Return whether a shard already has this adapter. Throw if its address is taken. */
async function hasAdapter(client, standard, address, ids = []) {
  const code = await rpc(client, "eth_getCode", address, "latest");
  if (code === ADAPTERS.get(standard).deployedBytecode) {
    const chosen = await Promise.all(ids.map((_, shard) => storageAt(client, address, shard)));
    if (String(chosen) === String(ids)) return true;
    throw new Error(`The adapter at ${address} has other ${ID_NAMES[standard]}: choose another address for a second one.`);
  }
  const amounts = await Promise.all(["eth_getTransactionCount", "eth_getBalance"].map((method) => rpc(client, method, address, "latest")));
  if (code !== "0x" || address === DIRECTORY || amounts.some(Number)) {
    throw new Error(`${address} is in use, and an adapter cannot replace a contract or an account: choose another address.`);
  }
  return false;
}

async function storageAt(client, address, slot) {
  return BigInt(await rpc(client, "eth_getStorageAt", address, toHex(slot), "latest"));
}

async function create(client, address, { deployedBytecode }) {
  await rpc(client, "anvil_setCode", address, deployedBytecode);
  await rpc(client, "anvil_setNonce", address, "0x1");
}
