// Compares the contracts that share a token's address on several shards. `shardnet token send` compares the same values.

import { bytesOf } from "./format.js";
import { readNumber } from "./token_facts.js";

const PUSH1 = 0x60;
const PUSH32 = 0x7f;

/** Return a code without the operands of PUSH32. They hold immutables, such as the chain id in `ERC20Permit`. */
function withoutImmutables(code) {
  const bytes = bytesOf(code);
  for (let at = 0; at < bytes.length; at++) {
    const opcode = bytes[at];
    if (opcode === PUSH32) bytes.fill(0, at + 1, at + 33);
    if (opcode >= PUSH1 && opcode <= PUSH32) at += opcode - PUSH1 + 1;
  }
  return bytes.join();
}

/** Return a key that only twins share. `token` is a result of `tokenOn`, and `code` is its code. A token that cannot cross has no twin. */
export async function familyOf(rpc, token, code) {
  const { shard, address, crosses, name, symbol, statedDecimals, isNft, everywhere } = token;
  if (!crosses) return shard;
  const isOnBase = (await readNumber(rpc, shard, address, "sentBy(uint32,address)", 0, 0)) === 0n;
  return JSON.stringify([name, symbol, `${statedDecimals}`, isNft, `${everywhere}`, isOnBase ? withoutImmutables(code) : code]);
}
