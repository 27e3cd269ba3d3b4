// Turns the transfer form's input into a transaction, and checks everything that the node can tell before a wallet is asked.

import { decodeError } from "../lib/abis.js";
import { OUTBOX } from "../lib/decode.js";
import { coins, tokenAmount, visible } from "../lib/format.js";
import { CallRefused, isUnanswered } from "../lib/rpc.js";
import { callData, readNumber, tokenOn } from "../lib/token_facts.js";
import { crossingFee, quoteOf } from "./crossing.js";
import { coinSource, gasFor, heldCoins, hex } from "./gas.js";
import { addressOf, Invalid, recipientOf, unitsOf } from "./inputs.js";
import { explainLackOfCoins } from "./senders.js";

export const COIN_DECIMALS = 18;
/** The gas limit of the call that pays a contract on another shard. */
const RECEIVE_GAS = 200_000;
/** The offset and the length of the empty `bytes` that follow five other arguments. */
const NO_DATA = [6 * 32, 0];
/**
 * A message's fee is attached at this multiple of its quote, because the base fee may rise while the user confirms. The excess comes back.
 * The margin also makes the estimate cover that repayment, which an exact fee needs as soon as the base fee falls.
 */
const FEE_MARGIN_FACTOR = 2n;
/** "Max" leaves this multiple of a transfer's cost, so that the transfer still fits after a rise of the base fee, and can be sped up. */
const RESERVE_FACTOR = 2n;

/** The start of the code of an ordinary account that has delegated by EIP-7702. */
const DELEGATION_PREFIX = "0xef0100";

/** Return the facts of the token that the form names, on the source. */
async function tokenOf(rpc, shard, text) {
  const token = await tokenOn(rpc, shard, addressOf("token", text));
  if (!token) throw new Invalid("token", `Shard ${shard} has no token at this address, so check the address and the shard.`);
  if (token.isNft)
    throw new Invalid("token", "This is an NFT collection, so send from its contract page or with shardnet token send --id.");
  if (token.decimals === null)
    throw new Invalid("token", "This token reports no usable decimals, so send it from its contract page, with the amount in base units.");
  return token;
}

/** Return the call of a transfer. `fee` is the wei that its message takes. */
function callOf({ shard, toShard, from, to, units, token, fee, paysContract }) {
  if (token && shard === toShard) return { from, to: token.address, value: "0x0", data: callData("transfer(address,uint256)", to, units) };
  if (token) return { from, to: token.address, value: hex(fee), data: callData("sendTo(uint32,address,uint256)", toShard, to, units) };
  if (shard === toShard) return { from, to, value: hex(units) };
  if (paysContract) {
    // Unlike a plain transfer, a call without data runs the contract's `receive`, and is refunded if that reverts.
    const data = callData("send(uint32,address,uint256,uint64,address,bytes)", toShard, to, units, RECEIVE_GAS, from, ...NO_DATA);
    return { from, to: OUTBOX, value: hex(units + fee), data };
  }
  return { from, to: OUTBOX, value: hex(units), data: callData("transfer(uint32,address)", toShard, to) };
}

/** Return the error for a transfer that the node expects to fail. */
function refusalOf(error, toShard) {
  const name = typeof error.data === "string" && decodeError(error.data)?.name;
  if (name === "ChannelClosed") return new Invalid("toShard", `Too many messages are pending for shard ${toShard}, so try again later.`);
  const reason = visible(`${error.message.slice(0, 300)}${name ? `: ${name.slice(0, 80)}` : ""}`);
  return new Invalid(null, `This transfer would fail (${reason}), so check the recipient and the amount.`);
}

/** Return the `gas` limit of a transfer, and the most that it may `cost` in wei. */
async function gasOf(rpc, transfer) {
  const estimate = await rpc.shard(transfer.shard, "eth_estimateGas", callOf(transfer)).catch((error) => {
    explainLackOfCoins(error, transfer.shard);
    throw error instanceof CallRefused && !isUnanswered(error) ? refusalOf(error, transfer.toShard) : error;
  });
  return gasFor(rpc, transfer.shard, estimate, transfer.runsContract);
}

const isContract = (code) => code !== "0x" && !code.startsWith(DELEGATION_PREFIX);

/** Return whether a transfer goes to a contract. Throw `Invalid` if the recipient is a contract only on other shards. */
async function isForContract({ rpc, network }, toShard, to) {
  const code = await rpc.shard(toShard, "eth_getCode", to, "latest");
  if (code !== "0x") return isContract(code);
  // A shard that is down must not stop payments on the others.
  const codeOn = (each) => (each === toShard ? code : rpc.shard(each, "eth_getCode", to, "latest").catch(() => "0x"));
  const codes = await Promise.all(Array.from({ length: network.shardCount }, (_, each) => codeOn(each)));
  const found = codes.findIndex(isContract);
  if (found >= 0) {
    throw new Invalid("recipient", `The recipient is a contract on shard ${found}, but not on shard ${toShard}, so deploy it there first.`);
  }
  return false;
}

/** Throw `Invalid` if a simulation shows that a contract rejects its coins. A node that lacks one of the shards cannot tell. */
async function requireAcceptance(rpc, transfer) {
  const { messages } = await rpc.shard(transfer.shard, "shard_simulateTransaction", callOf(transfer));
  const delivery = messages[0]?.delivery;
  if (!delivery || delivery.status === "0x1") return;
  if (delivery.gasNeeded) throw new Invalid("recipient", "This contract needs more gas than the form gives, so pay it with shardnet send.");
  throw new Invalid("recipient", `This contract rejects coins on shard ${transfer.toShard}, so call one of its functions instead.`);
}

/** Return the wei to attach for a transfer's message. */
async function feeOf(rpc, { shard, toShard, token, paysContract }) {
  if (token && shard !== toShard) return FEE_MARGIN_FACTOR * (await crossingFee(rpc, token, toShard));
  if (!paysContract) return 0n;
  // Without a quote, the estimate fails and gives the reason.
  return FEE_MARGIN_FACTOR * ((await quoteOf(rpc, shard, OUTBOX, callData("quote(uint32,uint64)", toShard, RECEIVE_GAS))) ?? 0n);
}

function lackOfCoins(app, shard, balance, field) {
  const held = heldCoins(balance);
  const source = coinSource(app);
  if (field)
    return new Invalid(field, `You have ${held} on shard ${shard}, so ${balance ? "send less" : "choose another shard"}, or ${source}.`);
  return new Invalid(null, `You have ${held} on shard ${shard} to pay the fee, so ${source}.`);
}

/** Return the parts of a transfer that do not depend on its amount, with the sender's `balance` in wei and the units that it `holds`. */
async function prepare(app, { shard, toShard, from, tokenText, recipientText }) {
  const { rpc } = app;
  const token = tokenText === null ? null : await tokenOf(rpc, shard, tokenText);
  const to = recipientOf(recipientText, from, token?.address);
  const balance = BigInt(await rpc.shard(shard, "eth_getBalance", from, "latest"));
  const holds = token ? ((await readNumber(rpc, shard, token.address, "balanceOf(address)", from)) ?? 0n) : balance;
  const isToContract = to !== from && (await isForContract(app, toShard, to));
  const paysContract = isToContract && shard !== toShard && !token;
  const runsContract = Boolean(token) || (isToContract && shard === toShard);
  return { shard, toShard, from, to, token, paysContract, runsContract, balance, holds };
}

/**
 * Return a transfer with its `call`, and its highest `cost` in wei besides the amount. Throw `Invalid` if it cannot succeed.
 * `input` has the `shard`, `toShard` and sender (`from`), and the texts of the form. `tokenText` is null for coins.
 */
export async function planTransfer(app, input) {
  const { balance, holds, ...parts } = await prepare(app, input);
  const { shard, toShard, from, to, token } = parts;
  const units = unitsOf(input.amountText, token?.decimals ?? COIN_DECIMALS);
  if (shard === toShard && to === from) {
    throw new Invalid(
      "recipient",
      app.network.shardCount > 1 ? "Choose another shard, or enter another recipient." : "Enter another recipient.",
    );
  }
  if (!token && units > holds) throw lackOfCoins(app, shard, balance, "amount");
  if (units > holds) {
    const sentence = holds
      ? `You have only ${tokenAmount(holds, token.decimals)} of this token on shard ${shard}, so send less.`
      : `You have none of this token on shard ${shard}, so choose another shard.`;
    throw new Invalid("amount", sentence);
  }
  const fee = await feeOf(app.rpc, parts);
  if (fee > balance) throw lackOfCoins(app, shard, balance, null);
  const tooMuch = new Invalid("amount", "This leaves too few coins for the fee, so send less or press Max.");
  if (!token && units + fee > balance) throw tooMuch;
  const transfer = { ...parts, units, fee };
  const { gas, cost } = await gasOf(app.rpc, transfer);
  if (token && fee + cost > balance) throw lackOfCoins(app, shard, balance, null);
  if (!token && units + fee + cost > balance) throw tooMuch;
  if (transfer.paysContract) await requireAcceptance(app.rpc, transfer);
  return { ...transfer, cost: fee + cost, call: { ...callOf(transfer), gas: hex(gas) } };
}

/** Return the largest amount that can be sent, as the text for the form. */
export async function largestAmount(app, input) {
  const { balance, holds, ...parts } = await prepare(app, input);
  if (parts.token) return tokenAmount(holds, parts.token.decimals).replaceAll(",", "");
  const fee = await feeOf(app.rpc, parts);
  if (balance <= fee) throw lackOfCoins(app, parts.shard, balance, null);
  const reserve = RESERVE_FACTOR * (fee + (await gasOf(app.rpc, { ...parts, units: 1n, fee })).cost);
  if (balance <= reserve) throw lackOfCoins(app, parts.shard, balance, null);
  return coins(balance - reserve).replaceAll(",", "");
}
