// Reads what a contract says about itself as a token, and renders amounts of it (docs/reference/explorer.md#tokens).
//
// Anybody can deploy a token. So each getter runs with little gas, texts are cut, and an amount always names its contract.

import { selectorOf } from "./adapters.js";
import { withChecksum } from "./checksum.js";
import { stringIn } from "./decode.js";
import { h, link } from "./dom.js";
import { count, short, tokenAmount } from "./format.js";
import { orNull } from "./rpc.js";

/** This is enough for a getter behind proxies. It also bounds the size of a result. */
const GETTER_GAS = `0x${(150_000).toString(16)}`;
const NAME_CHARACTERS_MAX = 80;
const SYMBOL_CHARACTERS_MAX = 24;
/** With more decimals, no number of 256 bits is a whole token. */
const DECIMALS_MAX = 77n;
/** Arguments of ERC-165's `supportsInterface`: the id of ERC-721, and the id that no contract may support. */
const [ERC721, INVALID] = [0x80ac58cdn << 224n, 0xffffffffn << 224n];
/** Both the standard tokens and `ShardERC20` count the tokens that cross with these getters. */
const COUNTERS = ["sent(uint32)", "arrived(uint32)", "returned(uint32)"];

/** Return the data of a call whose arguments are of one word each. */
export const callData = (signature, ...values) =>
  selectorOf(signature) + values.map((one) => BigInt(one).toString(16).padStart(64, "0")).join("");

/** Return the output of a getter, or "0x" if it fails. Throw if a later call may succeed. */
async function outputOf(rpc, shard, to, input, block) {
  return (await orNull(rpc.shard(shard, "eth_call", { to, input, gas: GETTER_GAS }, block))) ?? "0x";
}

const callGetter = (rpc, shard, to, signature) => outputOf(rpc, shard, to, callData(signature), "latest");

/** Return the number that a getter returns at `block`, or null. */
export async function readNumberAt(rpc, shard, address, input, block) {
  const output = await outputOf(rpc, shard, address, input, block);
  return /^0x[0-9a-f]{64}$/.test(output) ? BigInt(output) : null;
}

/** Return the number that a getter returns at the newest block, or null. */
export const readNumber = (rpc, shard, address, ...call) => readNumberAt(rpc, shard, address, callData(...call), "latest");

export const readName = async (rpc, shard, address) => stringIn(await callGetter(rpc, shard, address, "name()"), NAME_CHARACTERS_MAX);

export const readSymbol = async (rpc, shard, address) => stringIn(await callGetter(rpc, shard, address, "symbol()"), SYMBOL_CHARACTERS_MAX);

const usableDecimals = (stated) => (stated !== null && stated <= DECIMALS_MAX ? Number(stated) : null);

/** Return the decimals of a token whose shard is unknown. The result is null unless all `shards` that report decimals agree. */
export async function readDecimalsOn(rpc, shards, address) {
  const stated = await Promise.all(shards.map((shard) => readNumber(rpc, shard, address, "decimals()")));
  const distinct = [...new Set(stated)].filter((one) => one !== null);
  return distinct.length === 1 ? usableDecimals(distinct[0]) : null;
}

/** Return a token's `address`, `symbol` and `decimals`. A value that it does not report is null, as are decimals that cannot apply. */
export async function readToken(rpc, shard, address) {
  const [symbol, statedDecimals] = await Promise.all([readSymbol(rpc, shard, address), readNumber(rpc, shard, address, "decimals()")]);
  return { address, symbol, decimals: usableDecimals(statedDecimals), statedDecimals };
}

/** Return the facts of the token on a shard, or null if the contract is no token. */
export async function tokenOn(rpc, shard, address) {
  const number = (...call) => readNumber(rpc, shard, address, ...call);
  const supports = (id) => number("supportsInterface(bytes4)", id);
  const [supply, balance, erc721, anything] = await Promise.all([
    number("totalSupply()"),
    number("balanceOf(address)", 1),
    supports(ERC721),
    supports(INVALID),
  ]);
  const isNft = erc721 === 1n;
  if (anything || balance === null || (supply === null && !isNft)) return null;
  const [token, name, everywhere, ...counters] = await Promise.all([
    readToken(rpc, shard, address),
    readName(rpc, shard, address),
    number("supplyEverywhere()"),
    ...COUNTERS.map((signature) => number(signature, shard)),
  ]);
  return { ...token, shard, name, isNft, everywhere, crosses: !counters.includes(null) };
}

/** Render an amount in whole tokens, cut to `digits` decimal places. Without known decimals, render it in units and say so. */
export function wholeTokens(units, token, digits) {
  const decimals = token?.decimals ?? null;
  const text = decimals === null ? `${count(units)} ${units === 1n ? "unit" : "units"}` : tokenAmount(units, decimals, digits);
  return h("span", { class: "num", title: `${units} units` }, text);
}

/** Link to a token by its symbol and address. The frame and the address set it apart from coins, and from tokens with the same symbol. */
export function tokenLink(address, symbol) {
  const written = withChecksum(address);
  const parts = [
    symbol && [h("b", { class: "stated" }, symbol), " "],
    h("small", null, "token ", h("span", { class: "mono" }, short(written, 6, 4))),
  ];
  return link(`/address/${address}`, { class: "token", title: written }, parts);
}
