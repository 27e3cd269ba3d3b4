// Runs a forge script through `shardnet deploy --script`, so that viem and pytest share one implementation.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { encodeFunctionData, parseAbiItem } from "viem";
import { contractOn } from "./contracts.js";
import { passedOnErrors, requireShard } from "./deploy.js";
import { cannotRun } from "./process.js";

const SCRIPT_TIMEOUT_MS = 300_000;
// The command keeps the timeout itself. It gets this much more to start, and to stop forge.
const MARGIN_MS = 120_000;
const OUTPUT_BYTES_MAX = 256 * 1024 * 1024;

/** Run a script on one of `clients`, and return the command's JSON: `contracts`, `transactions` and `output`. */
export async function deployScript(command, url, clients, script, options = {}) {
  const { shard, chainId, signature = "run()", args = [], env = {}, account, timeoutMs = SCRIPT_TIMEOUT_MS } = options;
  requireShard(clients, shard);
  if (!/^[1-9]\d*$/.test(String(chainId))) {
    throw new TypeError(`${chainId} is not a chain id: pass as \`chainId\` the one that the script expects, such as 1.`);
  }
  const sender = account ?? clients[shard].account;
  const flags = {
    rpc: url,
    shard,
    "chain-id": chainId,
    sig: callData(signature, args),
    sender: sender.address ?? sender,
    timeout: timeoutMs / 1000,
  };
  const switches = options.allowLoss ? ["--script", "--json", "--allow-loss"] : ["--script", "--json"];
  const words = ["deploy", ...switches, ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`), "--", script];
  const settings = { env: { ...process.env, ...variables(env) }, timeout: timeoutMs + MARGIN_MS, maxBuffer: OUTPUT_BYTES_MAX };
  const result = await promisify(execFile)(command, words, settings).catch((failure) => failure);
  if (result.syscall) throw new Error(cannotRun(command, result.code));
  // The failure is not passed on as a cause, because it quotes the arguments, which may hold a key.
  if (result instanceof Error) throw new Error(problemIn(result) || `\`${command} deploy\` did not finish ${script}: raise \`timeoutMs\`.`);
  return JSON.parse(result.stdout);
}

/** Return the result of `runScript` for the JSON of `deployScript`. `errors` are those that the contracts may pass on. */
export function scriptRun(clients, shard, { contracts, transactions, output }, errors) {
  const names = [...new Set(contracts.map(({ name }) => name))];
  function all(wanted) {
    const found = contracts.filter(({ name, source }) => wanted === name || wanted === `${source}:${name}`);
    const abis = new Map(found.map(({ address, abi }) => [address, abi]));
    return [...abis].map(([address, abi]) => contractOn(clients, shard, address, [...abi, ...passedOnErrors(errors)]));
  }
  function get(name) {
    const found = all(name);
    if (found.length === 1) return found[0];
    if (found.length > 1) throw new Error(`The script created ${found.length} contracts named ${name}: choose one from all("${name}").`);
    const remedy = names.length > 0 ? `choose one of ${names.join(", ")}` : "check its chain id, and that it broadcasts";
    throw new Error(`The script created no ${name}: ${remedy}.`);
  }
  return { names, transactions, output, get, all };
}

function callData(signature, args) {
  const entry = parseAbiItem(signature.includes("(") ? `function ${signature}` : `function ${signature}()`);
  if (entry.inputs.length !== args.length) {
    throw new TypeError(`\`args\` do not fit ${signature}: name one type for each, as in \`signature: "run(address,uint256)"\`.`);
  }
  return encodeFunctionData({ abi: [entry], args });
}

function variables(env) {
  const entries = Object.entries(env).map(([name, given]) => {
    const value = given?.address ?? given;
    if (["string", "number", "bigint", "boolean"].includes(typeof value)) return [name, String(value)];
    throw new TypeError(`The variable ${name} is ${typeof value}: give text, an integer, a boolean or a contract.`);
  });
  return Object.fromEntries(entries);
}

function problemIn({ stdout, stderr }) {
  try {
    return JSON.parse(stdout).error?.replace("--allow-loss", "`allowLoss: true`");
  } catch {
    return stderr?.trim();
  }
}
