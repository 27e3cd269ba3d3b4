// The reason why a transaction or a delivered message failed, from the node's trace.

import { decodeError } from "./abis.js";
import { accountAt } from "./contracts.js";
import { h } from "./dom.js";
import { short, sizeOf, visible } from "./format.js";
import { untilKnown } from "./retries.js";
import { isTransient } from "./rpc.js";
import { signature } from "./signatures.js";

const TRACE = { tracer: "callTracer", tracerConfig: { onlyTopCall: true } }, FULL_TRACE = { tracer: "callTracer" };
const LETTERS_MAX = 1000, DATA_SHOWN = 64, STATUS_REVERT_BYTES_MAX = 1024;
const PANICS = { 0x01: "assertion failed", 0x11: "arithmetic overflow", 0x12: "division by zero", 0x21: "invalid enum value",
  0x31: "pop of an empty array", 0x32: "index out of bounds", 0x41: "out of memory" };
const PANIC = "0x4e487b71";
const ERROR = "0x08c379a0";
const RAISERS_MAX = 8;

/** Render the data that a frame reverted with. Return "" if there is none. */
export function revertOf({ revertReason, output }, owners) {
  if (!output || output === "0x") return "";
  if (output.startsWith(PANIC) && output.length === 74) {
    const code = BigInt(`0x${output.slice(10)}`);
    return `panic 0x${code.toString(16)}${PANICS[code] ? `, ${PANICS[code]}` : ""}`;
  }
  if (revertReason) return visible(revertReason.length > LETTERS_MAX ? `${revertReason.slice(0, LETTERS_MAX)}…` : revertReason);
  const error = decodeError(output, owners);
  return error ? signature(error) : short(output, DATA_SHOWN, 6);
}

const isBareRevert = (error, output) => error === "execution reverted" && (output ?? "0x") === "0x";

/** Return a frame's error. Solidity and Vyper revert without data after an inner call has run out of gas, so name that cause. */
function errorOf(frame) {
  let inner = frame;
  while (inner && isBareRevert(inner.error, inner.output)) inner = inner.calls?.at(-1);
  return inner !== frame && inner?.error === "out of gas" ? "out of gas in an inner call" : frame.error;
}

/** Render the error of a failed frame of callTracer. `owners` are the ABIs of the called contracts, if known. */
export function reasonOf(frame, owners) {
  const revert = revertOf(frame, owners);
  return h("span", { class: "revert" }, visible(errorOf(frame) ?? "the trace shows no error"), revert && [": ", revert]);
}

/** Return the address whose code raised a frame's error, followed by those that passed it on. */
export function raisersOf(frame) {
  const addresses = [frame.to];
  for (let inner = frame.calls?.at(-1); inner?.error && inner.output === frame.output; inner = inner.calls?.at(-1)) addresses.push(inner.to);
  return [...new Set(addresses.reverse())].slice(0, RAISERS_MAX);
}

const isCustomError = (output) => output?.length >= ERROR.length && !output.startsWith(ERROR) && !output.startsWith(PANIC);

/** Trace a failed transaction, and render its error with the ABI of the contract that raised it. */
async function tracedReason(rpc, shard, hash) {
  const trace = (options) => rpc.shard(shard, "debug_traceTransaction", hash, options);
  const otherwise = (fallback) => (error) => {
    if (isTransient(error)) throw error;
    return fallback;
  };
  const top = await trace(TRACE);
  const frame = isBareRevert(top.error, top.output) || isCustomError(top.output) ? await trace(FULL_TRACE).catch(otherwise(top)) : top;
  if (!isCustomError(frame.output)) return reasonOf(frame);
  const accounts = await rpc.shard(shard, "eth_getTransactionReceipt", hash)
    .then(({ blockNumber }) => Promise.all(raisersOf(frame).map((address) => accountAt(rpc, shard, address, blockNumber)))).catch(otherwise([]));
  return reasonOf(frame, accounts.flatMap(({ owners = [] }) => owners));
}

/** Return a notice with the reason of a failure. Unless a message's `status` has the reason, it appears when the node has traced it. */
export function failureNotice(rpc, shard, hash, status, title, ...more) {
  const reason = status?.error ? reasonOf({ ...status, output: status.revertData }) : h("span", { class: "revert" }, "loading the trace…");
  // The status holds only the start of long revert data.
  if (!status?.error || isBareRevert(status.error, status.revertData) || isCustomError(status.revertData) || sizeOf(status.revertData) >= STATUS_REVERT_BYTES_MAX) {
    untilKnown(reason, async () => {
      try {
        reason.replaceWith(await tracedReason(rpc, shard, hash));
        return true;
      } catch (error) {
        const cause = isTransient(error) ? "the reason could not be read" : "this node cannot trace it";
        if (!status?.error) reason.textContent = visible(`${cause} (${error.message})`);
        return !isTransient(error);
      }
    });
  }
  return h("div", { class: "notice bad", role: "note" }, h("strong", null, `${title}: `), reason, more.length > 0 && h("p", { class: "quiet" }, more));
}
