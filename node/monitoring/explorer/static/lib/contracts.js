// Identifies the account at an address: a system contract, a contract of the project, an alias, or an address without code.

import { CONSOLE, contractName } from "./abis.js";
import { cached } from "./cache.js";
import { withChecksum } from "./checksum.js";
import { h, link } from "./dom.js";
import { int } from "./format.js";
import { addressLink, chainName, nameOf, pill } from "./parts.js";
import { orNull } from "./rpc.js";

const CODES_CACHED_MAX = 200;
const PRECOMPILES_END = 0x11n, P256_VERIFY = 0x100n;
const DEVELOPER = "0x0000000000000000000000000000000000005a03";
const codes = cached(CODES_CACHED_MAX);

const isPrecompile = (address) => (BigInt(address) > 0n && BigInt(address) <= PRECOMPILES_END) || BigInt(address) === P256_VERIFY;

/** Return the `name` of the account at `address` after a block, and whether it `lacksCode`. Both are unset if that state is pruned. */
export async function accountAt(rpc, shard, address, blockNumber) {
  if (!address || address === CONSOLE || isPrecompile(address)) return { address, name: address === CONSOLE ? "console" : null, lacksCode: false };
  const code = await codes(`${shard} ${address} ${blockNumber}`, () => orNull(rpc.shard(shard, "eth_getCode", address, blockNumber)));
  const name = nameOf(address) ?? (code && contractName(code));
  return { address, name, lacksCode: code === "0x" && address !== DEVELOPER };
}

/** Link to a result of `accountAt`, by its name if it has one. */
export const accountLink = ({ address, name }) =>
  (name ? link(`/address/${address}`, { class: "mono contract", title: withChecksum(address) }, name) : addressLink(address));

/** Whether a transaction delivers a call from another shard. Its `from` is then an alias. */
export const isDeliveredCall = (transaction) => Boolean(transaction.receiptId) && [1, 2, 3].includes(int(transaction.kind));

/** Whether a transaction is meant to run code, unlike a plain transfer. */
export const expectsCode = (transaction) => Boolean(transaction.to) && (transaction.input !== "0x" || isDeliveredCall(transaction));

export const noCodePill = () => pill("wait", "no code", "The called address has no code on this shard, so nothing ran");

export const aliasPill = () => pill("plain", "alias", "Stands for a caller on another shard");

/** Name the caller that an alias stands for: the `sender` of a message from the shard `source`. */
export const aliasOf = ({ sender, source }) => h("span", { class: "alias" }, aliasPill(), " of ", addressLink(sender), " on ", chainName(int(source)));
