// Finds, deploys or places the adapter of a standard.
import { encodeFunctionData, getAddress } from "viem";
import { sendTransaction, waitForTransactionReceipt } from "viem/actions";
import { ADAPTERS, defaultAddress } from "./adapter-code.js";
import { findAdapters, readAdapter, standardOf } from "./adapter-directory.js";
import { POOL_WEI, checkPlacement, place } from "./adapter-placing.js";
import { contractOn, explainingShards } from "./contracts.js";
import { deployEverywhere } from "./deploy.js";
import { isRevert, rpc } from "./rpc.js";
import { INBOX, inboxAbi, outboxAbi } from "./system.js";

export async function adapter(clients, standard, { address, ids, account } = {}) {
  checkPlacement(clients.length, standard, address, ids);
  const chosen = address && getAddress(address);
  const listed = (await findAdapters(clients[0])).filter((each) => each.standard === standard);
  for (const candidate of chosen ? [chosen] : listed.map((each) => each.address)) {
    const standards = await Promise.all(clients.map((client) => standardOf(client, candidate)));
    if (standards.some((each) => each !== standard)) continue;
    // Anybody can register an imitation.
    if (!chosen && await rpc(clients[0], "eth_getCode", candidate, "latest") !== ADAPTERS.get(standard).deployedBytecode) continue;
    const found = await describe(clients, standard, candidate);
    if (!ids || String(ids) === String(found.ids)) return found;
  }
  const target = chosen ?? defaultAddress(ADAPTERS.get(standard));
  await (chosen || ids ? place(clients, standard, target, ids) : deployAndFund(clients, standard, account));
  return describe(clients, standard, target);
}

async function describe(clients, standard, address) {
  const { abi } = ADAPTERS.get(standard);
  const ids = await Promise.all(clients.map(async (_, shard) => Number(await readAdapter(clients[0], address, "idOf", [shard]))));
  const withOutbox = [...abi, ...outboxAbi.filter(({ type }) => type === "error")];
  return explainingShards({ standard, address, ids, abi, on: clients.map((_, shard) => contractOn(clients, shard, address, withOutbox)) });
}

/** Deploy an adapter on each shard that lacks it, and fill each pool. */
async function deployAndFund(clients, standard, account) {
  await requireRules3(clients[0]);
  const { address } = await deployEverywhere(clients, ADAPTERS.get(standard), { salt: 0, account });
  for (const [shard, client] of clients.entries()) {
    const value = POOL_WEI - await readAdapter(client, address, "pool");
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
    throw isRevert(cause) ? new Error("Adapters need version 3 of the rules: move the network to it with `shardnet upgrade`.", { cause }) : cause;
  }
}
