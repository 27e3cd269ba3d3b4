// Reads what a contract says about itself as a token, and renders amounts of it (docs/guide/explorer.md#tokens).
//
// Anybody can deploy a token. So each getter runs with little gas, texts are cut, and an amount always names its contract.

import { selectorOf } from "./adapters.js";
import { withChecksum } from "./checksum.js";
import { stringIn } from "./decode.js";
import { h, link } from "./dom.js";
import { count, short, tokenAmount } from "./format.js";
import { CallRefused, isTransient } from "./rpc.js";

/** This is enough for a getter behind proxies. It also bounds the size of a result. */
const GETTER_GAS = `0x${(150_000).toString(16)}`;
const NAME_CHARACTERS_MAX = 80;
const SYMBOL_CHARACTERS_MAX = 24;
/** With more decimals, no number of 256 bits is a whole token. */
const DECIMALS_MAX = 77n;

/** Call a getter with arguments of one word each. Return its output, or "0x" if it fails. Throw if a later call may succeed. */
function callGetter(rpc, shard, to, signature, ...values) {
  const input = selectorOf(signature) + values.map((one) => BigInt(one).toString(16).padStart(64, "0")).join("");
  return rpc.shard(shard, "eth_call", { to, input, gas: GETTER_GAS }, "latest").catch((error) => {
    if (error instanceof CallRefused && !isTransient(error)) return "0x";
    throw error;
  });
}

/** Return the number that a getter returns, or null. */
export async function readNumber(rpc, shard, address, signature, ...values) {
  const output = await callGetter(rpc, shard, address, signature, ...values);
  return /^0x[0-9a-f]{64}$/.test(output) ? BigInt(output) : null;
}

export const readName = async (rpc, shard, address) => stringIn(await callGetter(rpc, shard, address, "name()"), NAME_CHARACTERS_MAX);

export const readSymbol = async (rpc, shard, address) => stringIn(await callGetter(rpc, shard, address, "symbol()"), SYMBOL_CHARACTERS_MAX);

/** Return a token's `address`, `symbol` and `decimals`. A value that it does not report is null, as are decimals that cannot apply. */
export async function readToken(rpc, shard, address) {
  const [symbol, statedDecimals] = await Promise.all([readSymbol(rpc, shard, address), readNumber(rpc, shard, address, "decimals()")]);
  const decimals = statedDecimals !== null && statedDecimals <= DECIMALS_MAX ? Number(statedDecimals) : null;
  return { address, symbol, decimals, statedDecimals };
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
