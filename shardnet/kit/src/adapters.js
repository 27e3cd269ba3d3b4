// Finds, deploys or places the adapter of a standard.
import { encodeFunctionData } from "viem";
import { sendTransaction, waitForTransactionReceipt } from "viem/actions";
import { defaultAddress, satellitesOf } from "./adapter-code.js";
import { findAdapters, readAdapter, standardOf } from "./adapter-directory.js";
import { placementOf } from "./adapter-options.js";
import { checkKind, codeAt, POOL_WEI, place } from "./adapter-placing.js";
import { contractOn, explainingShards } from "./contracts.js";
import { deployEverywhere } from "./deploy.js";
import { isRevert, requireControls, rpc } from "./rpc.js";
import { INBOX, inboxAbi, outboxAbi } from "./system.js";

export async function adapter(clients, standard, options = {}) {
  const wanted = placementOf(clients.length, standard, options);
  const found = await find(clients, wanted);
  const placement = { ...wanted, address: found ?? wanted.address ?? defaultAddress(wanted.artifact), ids: found ? undefined : wanted.ids };
  if (wanted.gas || wanted.copies.length) {
    await requireControls(clients[0], "choose an adapter's gas or the addresses of its contracts");
    await place(clients, placement);
  } else if (!found && (wanted.address || wanted.ids)) {
    await requireControls(clients[0], "choose an adapter's address or ids");
    await place(clients, placement);
  } else if (!found) {
    await deployAndFund(clients, wanted.artifact, options.account);
  }
  return describe(clients, placement);
}

/** Return the address of the oldest adapter that has a placement's kind, address and ids, or null if there is none. */
async function find(clients, placement) {
  const candidates = placement.address ? [placement] : await findAdapters(clients[0]);
  for (const { address } of candidates.filter(({ standard }) => standard === placement.standard)) {
    const fits = await Promise.all(clients.map((client) => isSuchAdapter(client, address, placement)));
    if (fits.every(Boolean) && (!placement.ids || String(placement.ids) === String(await idsOf(clients, address)))) return address;
  }
  return null;
}

/** Anybody can register an imitation, so this compares the code. Only a basic adapter at a given address may be the project's own build. */
async function isSuchAdapter(client, address, placement) {
  const code = await codeAt(client, address);
  if (code === placement.artifact.deployedBytecode) return true;
  if (!placement.address) return false;
  checkKind(placement, code);
  return !placement.strict && (await standardOf(client, address)) === placement.standard;
}

function idsOf(clients, address) {
  return Promise.all(clients.map(async (_, shard) => Number(await readAdapter(clients[0], address, "idOf", [shard]))));
}

async function describe(clients, { standard, strict, relayerGas, artifact, address }) {
  const satellites = satellitesOf(artifact, address).map((each) => [each.role, explainingShards(instances(clients, each))]);
  const ids = await idsOf(clients, address);
  return explainingShards({
    standard,
    strict,
    ...(relayerGas && { relayerGas }),
    ids,
    contracts: Object.fromEntries(satellites),
    ...instances(clients, { address, artifact }),
  });
}

function instances(clients, { address, artifact: { abi } }) {
  const withOutbox = [...abi, ...outboxAbi.filter(({ type }) => type === "error")];
  return { address, abi, on: clients.map((_, shard) => contractOn(clients, shard, address, withOutbox)) };
}

/** Deploy an adapter on each shard that lacks it, and fill each pool. */
async function deployAndFund(clients, artifact, account) {
  await requireRules3(clients[0]);
  // The adapters give nothing to their deployer, so their constructors need no simulation.
  for (const module of artifact.modules) await deployEverywhere(clients, module, { salt: 0, account, allowLoss: true });
  const { address } = await deployEverywhere(clients, artifact, { salt: 0, account, allowLoss: true });
  for (const [shard, client] of clients.entries()) {
    const value = POOL_WEI - (await readAdapter(client, address, "pool"));
    if (value <= 0n) continue;
    try {
      const hash = await sendTransaction(client, { account, to: address, value });
      const { status } = await waitForTransactionReceipt(client, { hash });
      if (status !== "success") throw new Error(`The transaction ${hash} reverted.`);
    } catch (cause) {
      throw new Error(`The adapter is deployed, but filling its pool on shard ${shard} failed: send coins to ${address} there.`, { cause });
    }
  }
}

async function requireRules3(client) {
  try {
    await rpc(client, "eth_call", { to: INBOX, data: encodeFunctionData({ abi: inboxAbi, functionName: "thisShard" }) }, "latest");
  } catch (cause) {
    throw isRevert(cause)
      ? new Error("Adapters need version 3 of the rules: move the network to it with `shardnet upgrade`.", { cause })
      : cause;
  }
}
