// Describes the errors of the steps and checks of an order.
import { isHex, stringify } from "viem";
import { decodeError, formatError, printable } from "./errors.js";

/**
 * Return the error and its `kind`, which is equal for errors of one type, from the same line of the same check or step.
 * `assertion` is like `kind`, but the same whichever step ran last. `location` is the file name and line in the test.
 */
export function asFailure(thrown, place, cause) {
  const error = asError(thrown);
  const frames = String(error.stack)
    .split("\n")
    .filter((frame) => /:\d+:\d+\)?$/.test(frame) && !/[( ]node:/.test(frame));
  // The frames from the kit's own files outwards differ between a search and a rerun.
  const end = frames.findIndex((frame) => /order-(run|failures|requests|states)\.js:/.test(frame));
  const own = end < 0 ? frames : frames.slice(0, end),
    assertion = [place, error.name, ...own].join("\n");
  const location = own.find((frame) => !frame.includes("node_modules"))?.match(/([^/\\( ]+:\d+):\d+\)?$/)?.[1];
  return { error, kind: `${cause} ${assertion}`, assertion, location };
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

/** Return whether a text ends with the reason for a failed Solidity `assert`, in the node's or in viem's words. */
export const isFailedAssert = (text) => text.endsWith("assert(false)") || text.endsWith("An `assert` condition failed.");

/** Return the reason if viem's `error` reports a revert, otherwise null. `abi` decodes the errors that the called contract's ABI lacks. */
export function revertReason(error, abi = []) {
  const revert = error?.walk?.((cause) => ["ContractFunctionRevertedError", "ExecutionRevertedError"].includes(cause?.name));
  if (!revert) return null;
  if (revert.reason !== undefined) return printable(revert.reason);
  const output = revert.raw ?? error.walk((cause) => isHex(cause?.data))?.data;
  const decoded = revert.data?.errorName ? { name: revert.data.errorName, args: revert.data.args ?? [] } : decodeError(abi, output);
  if (decoded) return printable(formatError(decoded));
  return printable(output?.length >= 10 ? `the unknown error ${output.slice(0, 10)}` : (revert.details ?? "no reason"));
}
