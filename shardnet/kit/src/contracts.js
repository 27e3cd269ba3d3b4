// Builds the viem contract of one shard, which refuses to send to an address without code.
import { getContract } from "viem";
import { getCode } from "viem/actions";

const CONTRACT_MEMBERS = ["read", "write", "simulate", "estimateGas", "getEvents", "watchEvent", "createEventFilter"];

/** Make `deployed` explain a forgotten `.on[shard]`, and return it. Printing, comparing and copying skip the added properties. */
export function explainingShards(deployed) {
  for (const name of CONTRACT_MEMBERS) {
    Object.defineProperty(deployed, name, {
      configurable: true,
      get() {
        throw new TypeError(`The contract ${deployed.address} has an instance on each shard: choose one, as in \`.on[0].${name}\`.`);
      },
      set(value) {
        Object.defineProperty(this, name, { value, configurable: true, enumerable: true, writable: true });
      },
    });
  }
  return deployed;
}

/** Return viem's contract at `address` on `shard`. Its `write` and `simulate` throw if the shard lacks the contract. */
export function contractOn(clients, shard, address, abi) {
  const contract = getContract({ address, abi, client: clients[shard] });
  // The target is empty because Node prints a proxy's target, and would call viem's proxy as if it had a custom printer.
  const guarded = (functions) => new Proxy({}, {
    get: (_, name) => async (...parameters) => {
      await requireCode(clients, shard, address);
      return functions[name](...parameters);
    },
  });
  for (const kind of ["write", "simulate"]) if (contract[kind]) contract[kind] = guarded(contract[kind]);
  return contract;
}

/** Throw unless `address` has code on `shard`. A call to it would succeed, and leave its coins there. */
async function requireCode(clients, shard, address) {
  if (await getCode(clients[shard], { address }) || await getCode(clients[shard], { address, blockTag: "pending" })) return;
  const home = (await Promise.all(clients.map((client) => getCode(client, { address }).catch(() => null)))).findIndex(Boolean);
  const remedy = home < 0 ? "deploy it again if a revert to a snapshot has undone its deployment" : `call it on shard ${home}, or deploy it here too`;
  throw new Error(`Shard ${shard} has no contract at ${address}, so nothing was sent: ${remedy}.`);
}
