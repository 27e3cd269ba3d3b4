// Why a transaction or a delivered message failed: the end of the node's trace, and a notice that shows it.

import { keccak } from "./checksum.js";
import { word } from "./decode.js";
import { h } from "./dom.js";
import { count, short, visible } from "./format.js";

const TRACE = { tracer: "callTracer", tracerConfig: { onlyTopCall: true } };
const LETTERS_MAX = 1000, DATA_SHOWN = 64;
const PANICS = { 0x01: "assertion failed", 0x11: "arithmetic overflow", 0x12: "division by zero", 0x21: "invalid enum value",
  0x31: "pop of an empty array", 0x32: "index out of bounds", 0x41: "out of memory" };
const PANIC = selector("Panic(uint256)");
/** Errors of Outbox and Inbox; each names one number at most. */
const ERRORS = new Map(["NoMessage()", "UnknownShard(uint32)", "ChannelClosed(uint32)", "FeeShort(uint256)", "DataTooLong(uint256)", "GasLimitOutOfRange(uint64)",
  "CallbackGasOutOfRange(uint64)", "OutboxFull()"].map((signature) => [selector(signature), signature.split("(")[0]]));

function selector(signature) {
  return `0x${keccak(signature).slice(0, 8)}`;
}

/** What a call reverted with, in words; nothing when it gave no data. */
function revertOf({ revertReason, output }) {
  if (revertReason) return revertReason;
  if (!output || output === "0x") return "";
  const [kind, given] = [output.slice(0, 10), output.length >= 74 ? BigInt(`0x${word(`0x${output.slice(10)}`, 0)}`) : null];
  if (kind === PANIC && given !== null) return `panic 0x${given.toString(16)}${PANICS[given] ? `, ${PANICS[given]}` : ""}`;
  if (ERRORS.has(kind)) return `${ERRORS.get(kind)}(${given === null ? "" : count(given)})`;
  return short(output, DATA_SHOWN, 6);
}

/** The reason in the words of the trace. */
export async function reasonOf(rpc, shard, hash) {
  try {
    const frame = await rpc.shard(shard, "debug_traceTransaction", hash, TRACE);
    const text = [frame.error ?? "the trace shows no error", revertOf(frame)].filter(Boolean).join(": ");
    return text.length > LETTERS_MAX ? `${text.slice(0, LETTERS_MAX)}…` : text;
  } catch (error) {
    return `this node cannot trace it (${error.message})`;
  }
}

/** A notice with the reason of a failure, which appears as soon as the node has traced it. */
export function failureNotice(rpc, shard, hash, title, ...more) {
  const reason = h("span", { class: "revert" }, "reading the trace…");
  reasonOf(rpc, shard, hash).then((text) => { reason.textContent = visible(text); });
  return h("div", { class: "notice bad", role: "note" }, h("strong", null, `${title}: `), reason, more.length > 0 && h("p", { class: "quiet" }, more));
}
