// Builds the viem contract of one shard, which refuses to send to an address without code.
import { getContract } from "viem";
import { getCode } from "viem/actions";

/** Return viem's contract at `address` on `shard`. Its `write` and `simulate` throw if the shard lacks the contract. */
export function contractOn(clients, shard, address, abi) {
  const contract = getContract({ address, abi, client: clients[shard] });
  const guard = {
    get: (functions, name) => async (...parameters) => {
      await requireCode(clients, shard, address);
      return functions[name](...parameters);
    },
  };
  for (const kind of ["write", "simulate"]) if (contract[kind]) contract[kind] = new Proxy(contract[kind], guard);
  return contract;
}

/** Throw unless `address` has code on `shard`. A call to it would succeed, and leave its coins there. */
async function requireCode(clients, shard, address) {
  if (await getCode(clients[shard], { address }) || await getCode(clients[shard], { address, blockTag: "pending" })) return;
  const home = (await Promise.all(clients.map((client) => getCode(client, { address }).catch(() => null)))).findIndex(Boolean);
  const remedy = home < 0 ? "deploy it again if a revert to a snapshot has undone its deployment" : `call it on shard ${home}, or deploy it here too`;
  throw new Error(`Shard ${shard} has no contract at ${address}, so nothing was sent: ${remedy}.`);
}
