// Places an adapter with development controls, which can choose its address, ids and gas, and copy its satellites.
// Mirrors shardnet.client.adapters.placing.
import { keccak256, parseEther, toHex } from "viem";
import { adapterArtifact, DIRECTORY, defaultAddress, directoryArtifact, LIST_SLOT, satellitesOf } from "./adapter-code.js";
import { setStorage } from "./adapter-directory.js";
import { ID_NAMES } from "./adapter-options.js";
import { rpc } from "./rpc.js";

/** The wei that a new adapter's pool gets on each shard. */
export const POOL_WEI = parseEther("100");
const FIRST_ENTRY_SLOT = BigInt(keccak256(toHex(LIST_SLOT, { size: 32 })));
const JOB_GAS_SLOT = BigInt(keccak256(toHex("shardnet.erc7786.jobGas")));
/** The slot in which a satellite has its adapter's address. */
const ADAPTER_SLOT = 0;

export const codeAt = (client, address) => rpc(client, "eth_getCode", address, "latest");

/** Throw if the code at a placement's address is another kind of its standard's adapter. */
export function checkKind({ standard, strict, relayerGas, address }, code) {
  let problem;
  if (code === adapterArtifact(standard, !strict).deployedBytecode) {
    problem = strict ? "is not strict: add `strict: false`" : "is strict: leave out `strict: false`";
  } else if (standard === "hyperlane" && code === adapterArtifact(standard, true, !relayerGas).deployedBytecode) {
    problem = relayerGas ? "lacks the relayer's gas: leave out `relayerGas`" : "gives the relayer's gas: set `strict` and `relayerGas`";
  }
  if (problem) throw new Error(`The adapter at ${address} ${problem}, or choose another address.`);
}

/** Complete a placement, which has an address, on all shards. Change nothing unless that is possible on all of them. */
export async function place(clients, placement) {
  const satellites = satellitesByAddress(placement);
  const planned = await Promise.all(clients.map((client) => editsFor(client, placement, satellites)));
  for (const edit of planned.flat()) await edit();
}

/** Return the artifact of each satellite and of each copy. Throw if two contracts have one address. */
function satellitesByAddress(placement) {
  const fixed = [DIRECTORY, ...placement.artifact.modules.map(defaultAddress)];
  if (fixed.includes(placement.address)) throw inUse(placement.address);
  const found = new Map();
  for (const { address, artifact } of [...satellitesOf(placement.artifact, placement.address), ...placement.copies]) {
    if (address === placement.address || fixed.includes(address) || (found.get(address) ?? artifact) !== artifact) {
      throw new RangeError(`Two of the adapter's contracts would be at ${address}: give each its own address.`);
    }
    found.set(address, artifact);
  }
  return found;
}

/** Return the functions that complete a placement on one shard. Throw if an address is taken. */
async function editsFor(client, placement, satellites) {
  const { address: adapter, gas } = placement;
  const isPlaced = await hasAdapter(client, placement);
  const edits = [];
  for (const module of placement.artifact.modules) {
    const address = defaultAddress(module);
    if ((await codeAt(client, address)) !== module.deployedBytecode) edits.push(() => create(client, address, module));
  }
  for (const [address, artifact] of satellites) {
    const code = await codeAt(client, address);
    if (code === artifact.deployedBytecode && (await storageAt(client, address, ADAPTER_SLOT)) === BigInt(adapter)) continue;
    await requireUnused(client, address, code);
    edits.push(() => setStorage(client, address, ADAPTER_SLOT, adapter));
    edits.push(() => create(client, address, artifact));
  }
  if (gas && BigInt(gas) !== (await storageAt(client, adapter, JOB_GAS_SLOT))) {
    edits.push(() => setStorage(client, adapter, JOB_GAS_SLOT, gas));
  }
  // The adapter comes last, so that no tool finds an incomplete one.
  return isPlaced ? edits : [...edits, () => createAdapter(client, placement)];
}

/** Return whether a shard already has this adapter. Throw if its address is taken. */
async function hasAdapter(client, placement) {
  const { standard, artifact, address, ids = [] } = placement;
  const code = await codeAt(client, address);
  if (code === artifact.deployedBytecode) {
    const chosen = await Promise.all(ids.map((_, shard) => storageAt(client, address, shard)));
    if (String(chosen) === String(ids)) return true;
    throw new Error(`The adapter at ${address} has other ${ID_NAMES[standard]}: choose another address for a second one.`);
  }
  checkKind(placement, code);
  await requireUnused(client, address, code);
  return false;
}

async function requireUnused(client, address, code) {
  const amounts = await Promise.all(["eth_getTransactionCount", "eth_getBalance"].map((method) => rpc(client, method, address, "latest")));
  if (code !== "0x" || amounts.some(Number)) throw inUse(address);
}

function inUse(address) {
  return new Error(`${address} is in use, and an adapter cannot replace a contract or an account: choose another address.`);
}

async function createAdapter(client, { artifact, address, ids = [] }) {
  const count = await storageAt(client, DIRECTORY, LIST_SLOT);
  if (!count) await create(client, DIRECTORY, directoryArtifact);
  for (const [shard, id] of ids.entries()) await setStorage(client, address, shard, id);
  await rpc(client, "anvil_setBalance", address, toHex(POOL_WEI));
  await setStorage(client, DIRECTORY, FIRST_ENTRY_SLOT + count, address);
  await setStorage(client, DIRECTORY, LIST_SLOT, count + 1n);
  await create(client, address, artifact, 1 + artifact.satellites.length);
}

async function storageAt(client, address, slot) {
  return BigInt(await rpc(client, "eth_getStorageAt", address, toHex(slot), "latest"));
}

async function create(client, address, { deployedBytecode }, nonce = 1) {
  await rpc(client, "anvil_setCode", address, deployedBytecode);
  await rpc(client, "anvil_setNonce", address, toHex(nonce));
}
