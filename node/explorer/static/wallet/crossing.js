// Checks that a token can move between two shards, and returns its fee. `shardnet token send` makes the same checks.

import { OUTBOX } from "../lib/decode.js";
import { inCoins } from "../lib/format.js";
import { callData, readNumberAt, tokenOn } from "../lib/token_facts.js";
import { familyOf } from "../lib/twins.js";
import { Invalid } from "./inputs.js";

/** A token may charge for this much gas in its message, and as much in its callback. */
const QUOTED_GAS_MAX = 5_000_000;

/** Throw unless the token has a twin on the destination. Anything else at its address would lose the tokens, or mint other ones. */
async function requireTwin(rpc, token, toShard) {
  const { shard, address } = token;
  const [twin, here, there] = await Promise.all([
    tokenOn(rpc, toShard, address),
    ...[shard, toShard].map((each) => rpc.shard(each, "eth_getCode", address, "latest")),
  ]);
  if (there === "0x") throw new Invalid("toShard", `Shard ${toShard} does not have this token, so deploy it there first.`);
  const [family, otherFamily] = await Promise.all([familyOf(rpc, token, here), twin && familyOf(rpc, twin, there)]);
  if (family !== otherFamily) {
    throw new Invalid("toShard", `Shard ${toShard} has another contract at this token's address, so choose another shard.`);
  }
}

/** Return the higher of a quote at the newest block and in the next one, because a wallet may simulate either. Return null for none. */
export async function quoteOf(rpc, shard, to, data) {
  const [latest, pending] = await Promise.all(["latest", "pending"].map((block) => readNumberAt(rpc, shard, to, data, block)));
  return pending === null || latest > pending ? latest : pending;
}

/** Return the least fee in wei of a token's `sendTo`, or throw `Invalid`. `token` is a result of `tokenOn` for the source. */
export async function crossingFee(rpc, token, toShard) {
  const { shard, address } = token;
  const [quote, limit] = await Promise.all([
    quoteOf(rpc, shard, address, callData("quoteTo(uint32)", toShard)),
    quoteOf(rpc, shard, OUTBOX, callData("quoteWithCallback(uint32,uint64,uint64)", toShard, QUOTED_GAS_MAX, QUOTED_GAS_MAX)),
  ]);
  if (!token.crosses || quote === null || limit === null) {
    throw new Invalid("toShard", `This token cannot move between shards, so send it within shard ${shard}.`);
  }
  await requireTwin(rpc, token, toShard);
  if (quote > limit) {
    throw new Invalid("token", `This token charges ${inCoins(quote, 6)}, far more than its message costs, so check its address.`);
  }
  return quote;
}
