// Runs the tasks of a search: steps, checks, and questions that need the test's ABIs.
import { decodeFunctionData, getAddress, isHex, stringify } from "viem";
import { decodeError, describeRevert, formatError, printable } from "./errors.js";
import { watchRequests } from "./explore-requests.js";

const MESSAGE_CHARACTERS_MAX = 20_000;

/** The functions of one call of `explore`. */
export class Tasks {
  /** The errors to which the result may refer, by the number of their task. */
  errors = new Map();
  #assertions = new Map();

  /** `steps` has those of each user, and then those of the recovery. `trace` returns the call tree of a hash. */
  constructor(clients, steps, checks, { abi = [], abiAt = () => [], trace }) {
    Object.assign(this, { clients, steps, checks, abi, abiAt, trace });
  }

  async answer(number, task) {
    if (task.type === "closure") return this.#run(number, task);
    if (task.type === "name") return { text: this.#name(task) };
    try {
      return { text: await this.trace?.(task.hash) };
    } catch (error) {
      // This must not hide the failure that the search has found.
      return { raised: { message: error.shortMessage ?? error.message } };
    }
  }

  async #run(number, task) {
    const isStep = task.kind === "step";
    const closure = isStep ? () => this.steps[task.user][task.step].run() : this.checks[task.kind];
    let watched;
    try {
      watched = await watchRequests(this.clients, closure);
    } catch (thrown) {
      return this.#failure(number, task, asError(thrown));
    }
    const { result, hasWaited } = watched;
    if (isStep) return { mistake: unfinishedWork(watched), hasWaited };
    if (result === false) return this.#failure(number, task, new Error("the check returned false"));
    return { mistake: unfinishedWork(watched) ?? ignoredVerdict(result) };
  }

  #failure(number, task, error) {
    if (task.keepsError) this.errors.set(number, error);
    const revert = task.kind === "step" ? revertReason(error, this.abi) : null;
    if (revert !== null) return { revert };
    const frames = ownFrames(error);
    const place = [task.kind, error.name, ...frames].join("\n");
    if (!this.#assertions.has(place)) this.#assertions.set(place, this.#assertions.size);
    const location = frames.find((frame) => !frame.includes("node_modules"))?.match(/([^/\\( ]+:\d+):\d+\)?$/)?.[1];
    const message = `${error.name}: ${error.message.trim()}`.slice(0, MESSAGE_CHARACTERS_MAX).toWellFormed();
    return { raised: { message, assertion: this.#assertions.get(place), location } };
  }

  #name({ kind, shard, address, data }) {
    const abis = [this.abiAt(getAddress(address), shard) ?? [], this.abi];
    if (kind === "error") return describeRevert(data, abis).reason;
    return kind === "function" ? (functionName(abis[0], data) ?? functionName(abis[1], data)) : null;
  }
}

/** Find code that a check or step has returned instead of running it, or has not waited for. */
function unfinishedWork({ result, hasPendingRequest }) {
  if (hasPendingRequest || (Array.isArray(result) && result.some((each) => each instanceof Promise))) return "not_awaited";
  if (/Generator|Iterator Helper/.test(Object.prototype.toString.call(result))) return "generator";
  return typeof result === "function" ? "function" : null;
}

/** Find a check's result that looks like a failure, but passes. */
function ignoredVerdict(result) {
  if (Array.isArray(result) && result.includes(false)) return "false_entry";
  return result === 0 || result === 0n ? "zero" : null;
}

function functionName(abi, data) {
  try {
    return decodeFunctionData({ abi, data }).functionName;
  } catch {
    return null;
  }
}

/** Return the stack frames of an error, up to the step or check. */
function ownFrames(error) {
  const lines = String(error.stack).split("\n");
  const frames = lines.filter((line) => /:\d+:\d+\)?$/.test(line) && !/[( ]node:/.test(line));
  const end = frames.findIndex((frame) => /explore-(requests|tasks)\.js:/.test(frame));
  return end < 0 ? frames : frames.slice(0, end);
}

/** Return an Error with a text as its message. JavaScript can throw any value. */
export function asError(thrown) {
  if (thrown instanceof Error && typeof thrown.message === "string") return thrown;
  try {
    const isPlain = typeof thrown === "object" && [undefined, Object.prototype.toString].includes(thrown?.toString);
    return new Error(isPlain ? stringify(thrown) : String(thrown), { cause: thrown });
  } catch {
    return new Error("a value that cannot be printed", { cause: thrown });
  }
}

/** Return the reason if viem's `error` reports a revert, otherwise null. `abi` decodes the errors that the called contract's ABI lacks. */
function revertReason(error, abi = []) {
  const revert = error?.walk?.((cause) => ["ContractFunctionRevertedError", "ExecutionRevertedError"].includes(cause?.name));
  if (!revert) return null;
  if (revert.reason !== undefined) return printable(revert.reason);
  const output = revert.raw ?? error.walk((cause) => isHex(cause?.data))?.data;
  const decoded = revert.data?.errorName ? { name: revert.data.errorName, args: revert.data.args ?? [] } : decodeError(abi, output);
  if (decoded) return printable(formatError(decoded));
  return printable(output?.length >= 10 ? `the unknown error ${output.slice(0, 10)}` : (revert.details ?? "no reason"));
}
