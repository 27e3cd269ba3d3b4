// Chooses the gas limit of a transaction, and explains a lack of coins.

import { inCoins } from "../lib/format.js";

const MARGIN_PERCENT = 20n;
/**
 * A contract may take another path in the block than in the estimate, for example because time has passed. No percentage of a cheap path
 * covers the storage that such a path writes. Unused gas is not charged.
 */
const CONTRACT_MARGIN_GAS = 150_000n;
/** The highest gas limit of a transaction on networks with EIP-7825. */
const TRANSACTION_GAS_CAP = 2n ** 24n;
/** Wallets and nodes offer up to this multiple of the suggested gas price, and the balance must cover the offer. */
const OFFER_FACTOR = 2n;

export const hex = (number) => `0x${number.toString(16)}`;

/** Return the `gas` limit for an `estimate`, and the most that it may `cost` in wei. `runsContract` is false for a payment of coins. */
export async function gasFor(rpc, shard, estimate, runsContract) {
  const [price, block] = await Promise.all([rpc.shard(shard, "eth_gasPrice"), rpc.shard(shard, "eth_getBlockByNumber", "latest", false)]);
  const needed = BigInt(estimate);
  let gas = (needed * (100n + MARGIN_PERCENT)) / 100n + (runsContract ? CONTRACT_MARGIN_GAS : 0n);
  for (const limit of [BigInt(block.gasLimit), TRANSACTION_GAS_CAP]) if (needed <= limit && gas > limit) gas = limit;
  return { gas, cost: OFFER_FACTOR * gas * BigInt(price) };
}

/** Return the words for a `balance` in wei that is too low. */
export const heldCoins = (balance) => (balance ? `only ${inCoins(balance, 6)}` : "no coins");

/** Return the words that say where to get coins. */
export const coinSource = ({ network }) => (network.hasFaucet ? "get some from the faucet" : "send some there first");
