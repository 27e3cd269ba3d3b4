// Renders the calls, events and results of one transaction or delivery in a call tree.

import { CONSOLE, decodeCall, decodeConsole, decodeError, decodeLog, decodeResult } from "./abis.js";
import { accountAt, accountLink, aliasOf, aliasPill, expectsCode, isDeliveredCall, needsAbi, noCodePill } from "./contracts.js";
import { kindName, OUTBOX, sentOf } from "./decode.js";
import { h } from "./dom.js";
import { isCoinTransfer } from "./events.js";
import { foldedSteps } from "./folding.js";
import { count, inCoins, int, short } from "./format.js";
import { addressLink, empty, messageLink } from "./parts.js";
import { raisersOf, reasonOf } from "./reason.js";
import { cautionMarks, signature, value } from "./signatures.js";

const ROWS_MAX = 300, ACCOUNTS_MAX = 40, INDENT_MAX = 8, PROXY_DEPTH_MAX = 4;
export const RESULT = 4;

/** Return a frame's own calls and logs in execution order. */
const stepsOf = (frame) => [...(frame.calls ?? []).map((call, i) => ({ frame: call, order: i })), ...eventsOf(frame).map((log) => ({ frame, log, order: int(log.position) - 0.5 }))]
  .sort((a, b) => a.order - b.order);

/** Return the first frames, logs and outcomes below `tops` in execution order. Calls nest 1,024 deep, so this does not recurse. */
function flatten(tops, isShown = () => true) {
  const steps = [], pending = tops.filter(isShown).map((one) => ({ ...one, depth: 0 })).reverse();
  while (pending.length && steps.length < ROWS_MAX) {
    const step = pending.pop(), { frame, depth } = step;
    const inner = step.log || step.isEnd ? null : (step.inner ?? stepsOf(frame)).filter(isShown);
    steps.push({ ...step, isLeaf: !inner?.length });
    if (!inner) continue;
    if (frame.error || (frame.output && inner.length)) pending.push({ frame, isEnd: true, depth: depth + 1 });
    for (const one of inner.reverse()) pending.push({ ...one, depth: depth + 1 });
  }
  return { steps, isCut: pending.length > 0 };
}

/** Return the first `ACCOUNTS_MAX` accounts that `steps` call, by address. */
async function accountsOf(rpc, { shard, receipt }, steps) {
  const addresses = [...new Set(steps.map((step) => step.frame.to))].slice(0, ACCOUNTS_MAX);
  return new Map(await Promise.all(addresses.map(async (address) => [address, await accountAt(rpc, shard, address, receipt.blockNumber)])));
}

/** Return the outermost steps of a leg that has a trace: its top frame, or what remains after folding. */
export async function topSteps(rpc, leg, isFull) {
  const whole = [{ frame: leg.trace }];
  if (isFull) return whole;
  return foldedSteps(leg.trace, stepsOf, await accountsOf(rpc, leg, flatten(whole).steps), Boolean(leg.carrier));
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
  const accounts = await Promise.all((success.value ? handlersOf(called) : raisersOf(called)).map((address) => accountAt(rpc, parent.shard, address, parent.receipt.blockNumber)));
  const owners = accounts.flatMap((account) => account.owners ?? []);
  const meaning = success.value ? decodeResult({ input: called.input, output: data.value }, owners) : decodeError(data.value, owners);
  return { ...call, values: [id, success, { ...data, meaning }] };
}

/** Render a leg's `steps`. `hidden` has the ids of the messages whose rows are left out. */
export async function frameRows(rpc, leg, hidden) {
  const { trace, receipt, transaction, message } = leg;
  const { steps, isCut } = flatten(leg.steps, ({ log }) => !(log?.address === OUTBOX && hidden.has(log.topics[1]))), accounts = await accountsOf(rpc, leg, steps);
  const alias = isDeliveredCall(transaction) ? transaction.from : null;
  const ownersOf = (addresses) => addresses.flatMap((address) => accounts.get(address)?.owners ?? []);
  const callback = message?.kind === RESULT ? await callbackOf(rpc, leg) : null;
  const row = ({ frame, log, isEnd, isLeaf, depth }) => {
    const called = accounts.get(frame.to) ?? { address: frame.to };
    const owners = log ? [called.owners?.[0], ...ownersOf([log.address])] : ownersOf(isEnd && frame.error ? raisersOf(frame) : handlersOf(frame));
    const account = { ...called, owners };
    const content = log ? logRow(log, account, receipt) : isEnd ? endRow(frame, account) : callRow(frame, callback && frame.input === trace.input ? callback : callOf(frame, account), account, alias, frame === trace ? expectsCode(transaction) : frame.input !== "0x", isLeaf);
    return content && h("p", { class: isEnd && frame.error ? "frame failed" : "frame", vars: { depth: Math.min(depth, INDENT_MAX) } }, content);
  };
  // The sender of a folded delivery is only the adapter's twin.
  return [leg.steps[0]?.frame === trace && !leg.steps[0].log && h("p", { class: "frame quiet" }, "sender ", addressLink(transaction.from), alias && [" ", message ? aliasOf(message) : aliasPill()]),
    steps.map(row), isCut && empty(`The first ${ROWS_MAX} steps are shown.`)];
}

const isCreation = (frame) => frame.type.startsWith("CREATE");
const callOf = (frame, account) => (isCreation(frame) ? null : frame.to === CONSOLE ? decodeConsole(frame.input) : decodeCall(frame.input, account.owners));

/** Render call data that no ABI decodes. It has the class `undecoded` if an ABI could help. */
const rawInput = ({ input }, account) => h("span", { class: needsAbi(input, account) ? "mono undecoded" : "mono" }, short(input, 10, 8));

function callRow(frame, call, account, alias, needsCode, isLeaf) {
  const data = isCreation(frame) || frame.input === "0x" ? null : [".", call ? signature(call) : rawInput(frame, account)];
  const hasValue = frame.type !== "DELEGATECALL" && BigInt(frame.value ?? 0) > 0n;
  const notes = [frame.type !== "CALL" && frame.to !== CONSOLE && frame.type.toLowerCase(), hasValue && inCoins(frame.value, 6), int(frame.gasUsed) > 0 && `${count(int(frame.gasUsed))} gas`];
  const result = !frame.error && isLeaf && resultOf(frame, account);
  return [accountLink(account), data, " ", result && [h("span", { class: "quiet" }, "→ "), result, " "], frame.to === alias && [aliasPill(), " "], account.lacksCode && needsCode && !isCreation(frame) && [noCodePill(), " "],
    h("small", null, notes.filter(Boolean).join(" · "))];
}

function resultOf(frame, account) {
  if (isCreation(frame) || !frame.output) return null;
  const result = decodeResult(frame, account.owners);
  if (!result) return h("span", { class: "mono" }, short(frame.output, 10, 8));
  return result.values.length === 1 ? [value(result.values[0]), cautionMarks(result)] : signature(result);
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
