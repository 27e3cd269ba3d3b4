// Small changes to ethereumjs, made while Node loads it (docs/reference/protocol/amsterdam.md#differences-from-ethereumjs).
// Each takes effect only where `corrected(name)` returns true. So one process can run a case with any set of them, or with none.
// `at` must occur `times` times in the file, and `$&` in `write` stands for it.

const EVM = "evm/dist/esm/";
const CORRECTIONS = [
  {
    name: "a CALL pays for a new account before it sizes the callee's gas",
    file: `${EVM}opcodes/EIP7928.js`,
    at: "const gasLimit = maxCallGas(currentGasLimit, runState.interpreter.getGasLeft() - gas",
    write: `const spill = newAccountStateGas - runState.interpreter._evm.stateGasReservoir;
      $& - (spill > 0n && CORRECTED ? spill : 0n)`,
  },
  {
    name: "the reservoir repays spilled gas after a successful callee",
    file: `${EVM}interpreter.js`,
    at: "this._env.contract = account;\n            this._runState.gasRefund = results",
    times: 2,
    write: `const [reservoir, spilled] = [this._evm.stateGasReservoir, this._runState.stateGasSpilled];
      const repaid = reservoir < spilled ? reservoir : spilled;
      if (repaid > 0n && CORRECTED) {
        this._evm.stateGasReservoir -= repaid;
        this._runState.stateGasSpilled -= repaid;
        this._runState.gasLeft += repaid;
      }
      $&`,
  },
  {
    name: "a CALL that runs out of gas leaves the reservoir alone",
    file: "vm/dist/esm/runTx.js",
    at: "Boolean(vm.evm.eip7928CallPostTargetOog)",
    write: "$& && !CORRECTED",
  },
  {
    name: "a refused CREATE does not need the gas for a new account",
    file: `${EVM}opcodes/EIP7928.js`,
    at: "const newAccountStateGas = await createNewAccountStateGasIfCharged(",
    write: `const creator = runState.env.contract;
      const isRefused = creator.balance < runState.stack.peek()[0] || creator.nonce === 2n ** 64n - 1n || runState.env.depth >= 1024;
      const newAccountStateGas = isRefused && CORRECTED ? 0n : await createNewAccountStateGasIfCharged(`,
  },
  {
    name: "a gas limit has at most 32 bits",
    file: "vm/dist/esm/runTx.js",
    at: "const intrinsicGas = tx.getIntrinsicGas();",
    write: `if (tx.gasLimit >= 2n ** 32n && CORRECTED) throw new Error("gas limit too high (vm hf=amsterdam");
      $&`,
  },
  {
    name: "storage alone is no collision",
    file: `${EVM}interpreter.js`,
    at: "equalsBytes(toAccount.storageRoot, KECCAK256_RLP) === false",
    write: "($& && !CORRECTED)",
  },
  {
    name: "storage alone is no collision",
    file: `${EVM}evm.js`,
    at: "!(equalsBytes(toAccount.storageRoot, KECCAK256_RLP) === true)",
    write: "($& && !CORRECTED)",
  },
  {
    name: "init code that starts with 0xef00 runs and fails",
    file: `${EVM}opcodes/functions.js`,
    at: "if (isEOF(data)",
    times: 2,
    write: "$& && !CORRECTED",
  },
];

export const NAMES = [...new Set(CORRECTIONS.map(({ name }) => name))];

/** Node's hook for loading a module. */
export async function load(url, context, nextLoad) {
  const loaded = await nextLoad(url, context);
  for (const { name, file, at, times = 1, write } of CORRECTIONS) {
    if (!url.endsWith(`/@ethereumjs/${file}`)) continue;
    const source = loaded.source.toString();
    if (source.split(at).length !== times + 1) throw new Error(`"${name}" does not fit ${file}: run make clients for version 10.1.3`);
    loaded.source = source.replaceAll(at, write.replace("CORRECTED", `globalThis.corrected(${JSON.stringify(name)})`));
  }
  return loaded;
}
