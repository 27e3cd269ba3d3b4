// Renders one call tree over all shards.

import { CONSOLE, decodeCall, decodeConsole, decodeError, decodeLog, decodeResult } from "./abis.js";
import { accountAt, accountLink, aliasOf, aliasPill, expectsCode, isDeliveredCall, noCodePill } from "./contracts.js";
import { kindName, OUTBOX, sentOf } from "./decode.js";
import { h, slot } from "./dom.js";
import { isCoinTransfer } from "./events.js";
import { coins, count, int, short, visible } from "./format.js";
import { relatedTransactions, LEGS_MAX } from "./related.js";
import { addressLink, blockLink, chainName, empty, hueOf, messageLink, panel, pill, transactionLink } from "./parts.js";
import { reasonOf } from "./reason.js";
import { ambiguityMark, signature, value } from "./signatures.js";

const ROWS_MAX = 300, ACCOUNTS_MAX = 40, INDENT_MAX = 8, HOPS_INDENT_MAX = 3, PROXY_DEPTH_MAX = 4;
const RESULT = 4;

/** Return the panel with the call tree around a transaction, and a function `(shard, hash)` that updates it. */
export function callTree(app) {
  const body = slot(h("div", null, empty("Reading the trace…")));
  let isComplete = false, isUpdating = false;
  const update = async (shard, hash) => {
    if (isComplete || isUpdating) return;
    isUpdating = true;
    try {
      const { legs, isCut } = await relatedTransactions(app, shard, hash);
      const items = await Promise.all(legs.map((leg) => legItem(app, leg, legs.length > 1 && leg.hash === hash)));
      body.set(legs.map((leg) => `${leg.hash} ${Boolean(leg.receipt)} ${Boolean(leg.trace)}`).join(), () =>
        [h("ol", { class: "tree" }, items), isCut && empty(`The first ${LEGS_MAX} transactions are shown. Open a message to follow it further.`)]);
      isComplete = legs.every((leg) => leg.trace || leg.shard >= app.network.shardCount);
    } catch (error) {
      body.set(error.message, () => empty(`The call tree could not be read: ${visible(error.message)}`));
    } finally {
      isUpdating = false;
    }
  };
  return { element: panel("Call tree", body.element), update };
}

function roleOf({ message, transaction }) {
  if (!message) return transaction?.receiptId ? "Delivery" : "Send";
  if (message.kind === RESULT) return "Callback";
  return message.kind === 0 && message.sender === OUTBOX ? "Refund" : "Delivery";
}

async function legItem({ rpc, network }, leg, isCurrent) {
  const { shard, hash, receipt, trace, transaction } = leg, isBeacon = shard >= network.shardCount;
  const state = receipt ? (receipt.status === "0x1" ? null : pill("bad", "Failed")) : !isBeacon && pill("wait", leg.message ? "On its way" : "Not available");
  const head = h("p", { class: "leg-head" }, h("strong", null, roleOf(leg)), chainName(isBeacon ? "beacon" : shard),
    receipt && h("span", null, "block ", blockLink(shard, int(receipt.blockNumber))), receipt || !leg.message ? transactionLink(shard, hash) : messageLink(hash), state);
  const rows = trace && !trace.refusal ? await frameRows(rpc, leg) : trace && empty(`This node cannot trace it: ${visible(trace.refusal)}`);
  const refund = transaction?.refundTo && BigInt(transaction.refund) > 0n && h("p", { class: "frame" }, h("span", { class: "quiet" }, "refund "),
    `${coins(transaction.refund, 6)} coins to `, addressLink(transaction.refundTo));
  return h("li", { "aria-current": isCurrent && "true", vars: { hue: hueOf(shard), hops: Math.min(leg.hops, HOPS_INDENT_MAX) } }, head, rows, refund);
}

/** Return the first frames, logs and outcomes of a trace in execution order. Calls nest 1,024 deep, so this does not recurse. */
function flatten(top) {
  const steps = [], pending = [{ frame: top, depth: 0 }];
  while (pending.length && steps.length < ROWS_MAX) {
    const step = pending.pop(), { frame, depth } = step;
    steps.push(step);
    if (step.log || step.isEnd) continue;
    const inner = [...(frame.calls ?? []).map((call, i) => ({ frame: call, order: i })), ...eventsOf(frame).map((log) => ({ frame, log, order: int(log.position) - 0.5 }))];
    if (frame.error || (frame.output && inner.length)) pending.push({ frame, isEnd: true, depth: depth + 1 });
    for (const one of inner.sort((a, b) => a.order - b.order).reverse()) pending.push({ ...one, depth: depth + 1 });
  }
  return { steps, isCut: pending.length > 0 };
}

/** Return the addresses whose code handled a call. If it passed its input on by DELEGATECALL, the innermost comes first. */
function handlersOf(frame, depth = 0) {
  const inner = depth < PROXY_DEPTH_MAX && frame.calls?.find(({ type, input }) => type === "DELEGATECALL" && input === frame.input);
  return [...(inner ? handlersOf(inner, depth + 1) : []), frame.to];
}

/** Decode a leg's call of `onCrossShardResult`. Its data holds the results or the error of the function that the parent leg called. */
async function callbackOf(rpc, { trace, parent }) {
  const call = decodeCall(trace.input);
  if (call?.name !== "onCrossShardResult" || call.values.length !== 3) return null;
  const [id, success, data] = call.values, called = parent.trace?.input ? parent.trace : parent.transaction;
  const accounts = await Promise.all(handlersOf(called).map((address) => accountAt(rpc, parent.shard, address, parent.receipt.blockNumber)));
  const owners = accounts.flatMap((account) => account.owners ?? []);
  const meaning = success.value ? decodeResult({ input: called.input, output: data.value }, owners) : decodeError(data.value, owners);
  return { ...call, values: [id, success, { ...data, meaning }] };
}

async function frameRows(rpc, leg) {
  const { shard, trace, receipt, transaction, message } = leg, { steps, isCut } = flatten(trace);
  const addresses = [...new Set(steps.map((step) => step.frame.to))].slice(0, ACCOUNTS_MAX);
  const accounts = new Map(await Promise.all(addresses.map(async (address) => [address, await accountAt(rpc, shard, address, receipt.blockNumber)])));
  const alias = isDeliveredCall(transaction) ? transaction.from : null;
  const ownersOf = (frame) => handlersOf(frame).flatMap((address) => accounts.get(address)?.owners ?? []);
  const callback = message?.kind === RESULT ? await callbackOf(rpc, leg) : null;
  const row = ({ frame, log, isEnd, depth }) => {
    const called = accounts.get(frame.to) ?? { address: frame.to };
    const account = { ...called, owners: log ? [called.name, ...(accounts.get(log.address)?.owners ?? [])] : ownersOf(frame) };
    const content = log ? logRow(log, account, receipt) : isEnd ? endRow(frame, account) : callRow(frame, callback && frame.input === trace.input ? callback : callOf(frame, account), account, alias, depth ? frame.input !== "0x" : expectsCode(transaction));
    return content && h("p", { class: isEnd && frame.error ? "frame failed" : "frame", vars: { depth: Math.min(depth, INDENT_MAX) } }, content);
  };
  return [h("p", { class: "frame quiet" }, "sender ", addressLink(transaction.from), alias && [" ", message ? aliasOf(message) : aliasPill()]),
    steps.map(row), isCut && empty(`The first ${ROWS_MAX} steps are shown.`)];
}

const isCreation = (frame) => frame.type.startsWith("CREATE");
const callOf = (frame, account) => (isCreation(frame) ? null : frame.to === CONSOLE ? decodeConsole(frame.input) : decodeCall(frame.input, account.owners));

function callRow(frame, call, account, alias, needsCode) {
  const data = isCreation(frame) || frame.input === "0x" ? null : [".", call ? signature(call) : h("span", { class: "mono" }, short(frame.input, 10, 8))];
  const hasValue = frame.type !== "DELEGATECALL" && BigInt(frame.value ?? 0) > 0n;
  const notes = [frame.type !== "CALL" && frame.to !== CONSOLE && frame.type.toLowerCase(), hasValue && `${coins(frame.value, 6)} coins`, int(frame.gasUsed) > 0 && `${count(int(frame.gasUsed))} gas`];
  const result = !frame.error && !frame.calls && !eventsOf(frame).length && resultOf(frame, account);
  return [accountLink(account), data, " ", result && [h("span", { class: "quiet" }, "→ "), result, " "], frame.to === alias && [aliasPill(), " "], account.lacksCode && needsCode && !isCreation(frame) && [noCodePill(), " "],
    h("small", null, notes.filter(Boolean).join(" · "))];
}

function resultOf(frame, account) {
  if (isCreation(frame) || !frame.output) return null;
  const result = decodeResult(frame, account.owners);
  if (!result) return h("span", { class: "mono" }, short(frame.output, 10, 8));
  return result.values.length === 1 ? [value(result.values[0]), ambiguityMark(result)] : signature(result);
}

function endRow(frame, account) {
  if (frame.error) return reasonOf(frame, account.owners);
  return !isCreation(frame) && [h("span", { class: "quiet" }, "returns "), resultOf(frame, account)];
}

/** Return a frame's logs without those of coin transfers, which the rows of calls already show. */
function eventsOf(frame) {
  return (frame.logs ?? []).filter((log) => !isCoinTransfer(log));
}

function logRow(log, account, receipt) {
  const sent = sentOf({ ...receipt.logs[0], ...log });
  if (sent) return [h("span", { class: "quiet" }, "sends "), `${kindName(sent.kind).toLowerCase()} `, messageLink(sent.id)];
  const event = decodeLog(log, account.owners);
  return [h("span", { class: "quiet" }, "emits "), event ? signature(event) : h("span", { class: "mono" }, short(log.topics[0] ?? "an anonymous event", 18, 8))];
}
