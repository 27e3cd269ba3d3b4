// Runs blocks under Amsterdam in ethereumjs. Each line of input is a request in JSON, and each line of output is its response.
// The first line of output lists the corrections.

import { register } from "node:module";
import { createInterface } from "node:readline";
import { NAMES } from "./corrections.mjs";

register("./corrections.mjs", import.meta.url);
const { createBlock } = await import("@ethereumjs/block");
const { createCustomCommon, Mainnet } = await import("@ethereumjs/common");
const { txExceedsAvailableBlockGas8037 } = await import("@ethereumjs/evm");
const { createTxFromRLP } = await import("@ethereumjs/tx");
const util = await import("@ethereumjs/util");
const { createVM, runTx } = await import("@ethereumjs/vm");
const { bigIntToBytes, bytesToHex, createAccount, createAddressFromString, hexToBytes, setLengthLeft } = util;

let enabled = new Set();
let used = new Set();
globalThis.corrected = (name) => enabled.has(name) && Boolean(used.add(name));

async function createState(state, pre) {
  await state.checkpoint();
  for (const [key, { nonce, balance, code, storage }] of Object.entries(pre)) {
    const address = createAddressFromString(key);
    await state.putAccount(address, createAccount({ nonce: BigInt(nonce), balance: BigInt(balance) }));
    if (code !== "0x") await state.putCode(address, hexToBytes(code));
    for (const [slot, word] of Object.entries(storage)) {
      await state.putStorage(address, setLengthLeft(bigIntToBytes(BigInt(slot)), 32), bigIntToBytes(BigInt(word)));
    }
  }
  await state.commit();
}

function blockOf(env, common) {
  const header = {
    number: BigInt(env.currentNumber),
    slotNumber: BigInt(env.slotNumber ?? env.currentNumber),
    timestamp: BigInt(env.currentTimestamp),
    coinbase: env.currentCoinbase,
    gasLimit: BigInt(env.currentGasLimit),
    baseFeePerGas: BigInt(env.currentBaseFee),
    mixHash: env.currentRandom,
  };
  return createBlock({ header }, { common, skipConsensusFormatValidation: true });
}

/** Return the outcome of a transaction, or null if it is invalid. `sender` replaces the signer. */
async function apply(vm, block, totals, { raw, sender }) {
  let tx;
  try {
    tx = createTxFromRLP(hexToBytes(raw), { common: vm.common, freeze: false });
    const from = sender ? createAddressFromString(sender) : tx.getSenderAddress();
    tx.getSenderAddress = () => from;
  } catch {
    return null;
  }
  const cap = tx.common.param("maxTransactionGasLimit");
  if (txExceedsAvailableBlockGas8037(tx.gasLimit, cap, block.header.gasLimit, totals.execution, totals.state)) return null;
  let result;
  try {
    result = await runTx(vm, { tx, block });
  } catch (error) {
    // Only the errors of validation describe the VM.
    if (error.message.includes("(vm hf=")) return null;
    throw error;
  }
  totals.execution += result.txRegularGas;
  totals.state += result.txStateGas;
  return {
    status: result.receipt.status,
    gas_paid: String(result.totalGasSpent),
    execution_gas: String(result.txRegularGas),
    state_gas: String(result.txStateGas),
    logs: result.receipt.logs.map(([address, topics, data]) => [address, ...topics, data].map(bytesToHex)),
  };
}

async function respond({ pre, env, chain_id, block_hashes, transactions, corrections }) {
  enabled = new Set(corrections);
  used = new Set();
  const common = createCustomCommon({ chainId: chain_id }, Mainnet, { hardfork: "amsterdam" });
  const blockchain = { getBlock: async (number) => ({ hash: () => hexToBytes(block_hashes[number]) }), shallowCopy: () => blockchain };
  const vm = await createVM({ common, blockchain });
  await createState(vm.stateManager, pre);
  const block = blockOf(env, common);
  const totals = { execution: 0n, state: 0n };
  const outcomes = [];
  for (const transaction of transactions) outcomes.push(await apply(vm, block, totals, transaction));
  return { result: { outcomes, state_root: bytesToHex(await vm.stateManager.getStateRoot()) }, used: [...used] };
}

console.log(JSON.stringify(NAMES));
for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await respond(JSON.parse(line)).catch((error) => ({ result: { error: error.message }, used: [...used] }))));
}
