// The form of one function of a contract: its fields, and the result of a read or a transaction.

import { h, ignoreRepeat, slot } from "../lib/dom.js";
import { count, counted, short, sizeOf, visible } from "../lib/format.js";
import { addressLink, pill } from "../lib/parts.js";
import { reasonOf } from "../lib/reason.js";
import { CallRefused, isTransient } from "../lib/rpc.js";
import { abiName } from "../lib/signatures.js";
import { decodeValues, typeOf } from "../lib/values.js";
import { callCommand, commandBox } from "../wallet/commands.js";
import { hex } from "../wallet/gas.js";
import { sentenceOf } from "../wallet/senders.js";
import { Repeated } from "../wallet/sent.js";
import { repeatNotice } from "../wallet/sent_list.js";
import { BadInput, encodeArgument, exampleOf, joined, weiOf } from "./arguments.js";
import { withDraft, withFolding } from "./drafts.js";
import { WouldFail, write, writtenList } from "./writing.js";

const REVERTED = 3;
const ELEMENTS_SHOWN_MAX = 1000, DIGITS_SHOWN_MAX = 2000;
const SUMMARY_CHARACTERS_MAX = 120;
const NO_SENDER = "Nothing was sent. Install a browser wallet and reload this page, or send from a terminal.";

export const isRead = ({ mutability }) => mutability === "view" || mutability === "pure";

const problem = (...parts) => h("p", { class: "problem" }, parts);
const label = (name) => name && h("span", { class: "quiet symbol" }, `${visible(name)}: `);

/** Render a decoded value without abbreviating it. The members of arrays and tuples are shown while `budget.left` lasts. */
function whole({ name, type, value }, budget) {
  if (!Array.isArray(value)) return [label(name), type === "address" ? addressLink(value, true) : h("span", { class: "symbol" }, type === "string" ? `"${visible(value)}"` : String(value))];
  const [open, close] = type === "tuple" ? "()" : "[]";
  const shown = [];
  while (shown.length < value.length && budget.left-- > 0) shown.push(whole(value[shown.length], budget));
  if (shown.length < value.length) shown.push(`… ${count(value.length - shown.length)} more`);
  return [label(name), open, shown.map((one, i) => [i > 0 && ", ", one]), close];
}

function returned({ outputs }, output) {
  if (!outputs) return [problem("The artifacts disagree on the result's type, so choose one of them:"), h("p", { class: "returned mono", tabindex: "0" }, short(output, DIGITS_SHOWN_MAX))];
  const values = decodeValues(outputs, output), budget = { left: ELEMENTS_SHOWN_MAX };
  if (!values) return [problem(`The result (${counted(sizeOf(output), "bytes")}) is too large or does not fit the ABI:`), h("p", { class: "returned mono", tabindex: "0" }, short(output, DIGITS_SHOWN_MAX))];
  return values.length ? values.map((one) => h("p", { class: "returned mono", tabindex: "0" }, whole(one, budget))) : h("p", { class: "quiet" }, "The call returned no data.");
}

/** Render why the node rejected a simulated call. */
const refusal = (error, owners) => (error.code === REVERTED && typeof error.data === "string"
  ? reasonOf({ error: "execution reverted", output: error.data }, owners) : visible(error.message));

function field(draftKey, name, kind, placeholder, parse) {
  const input = withDraft(h("input", { name, placeholder, spellcheck: "false", autocapitalize: "off" }), draftKey);
  const read = () => {
    try {
      input.removeAttribute("aria-invalid");
      return parse(input.value);
    } catch (error) {
      if (!(error instanceof BadInput)) throw error;
      input.setAttribute("aria-invalid", "true");
      input.focus();
      throw new BadInput(`${name}: ${error.message}`);
    }
  };
  return { read, input, element: h("label", null, h("span", null, h("span", { class: "symbol" }, name), " ", h("small", { class: "mono" }, kind)), input) };
}

async function read({ app, shard, owners, onUnanswered }, entry, call) {
  try {
    return returned(entry, await app.rpc.shard(shard, "eth_call", { ...call, from: app.session.address }, "latest"));
  } catch (error) {
    if (isTransient(error)) onUnanswered();
    return problem(error instanceof CallRefused ? refusal(error, owners) : visible(error.message));
  }
}

/** Return a call as its user has typed it. */
function summaryOf({ name }, fields) {
  const text = `${name}(${fields.map(({ input }) => input.value.trim()).join(", ")})`;
  return visible(text.length > SUMMARY_CHARACTERS_MAX ? `${text.slice(0, SUMMARY_CHARACTERS_MAX)}…` : text);
}

/** Render why a call was not sent, or may have been. `sendAgain` confirms a repeated call. */
function writeFailure(error, owners, sendAgain) {
  if (error instanceof Repeated) return repeatNotice(error, sendAgain);
  return error instanceof WouldFail ? problem("Nothing was sent, because it would fail: ", refusal(error.cause, owners)) : problem(sentenceOf(error));
}

/**
 * Return the `element` of a function, `refresh`, which reads it again with one call at a time, and `follow`, which updates the
 * states of its transactions. `hasQuery` tells whether it was read with its present arguments.
 * `target` has the `app`, and the contract's `address`, `shard` and `owners`.
 */
export function functionForm(target, entry) {
  const { app, address, shard } = target, { inputs, selector } = entry, draftKey = `${address} ${selector}`;
  const fields = inputs.map((one, i) => field(`${draftKey} ${i}`, visible(one.name) || `argument ${i + 1}`, visible(typeOf(one)), visible(exampleOf(one)), (text) => encodeArgument(one, text)));
  const payment = entry.mutability === "payable" ? field(`${draftKey} value`, "Coins to send", "", "0", weiOf) : null;
  const status = slot(h("div")), written = isRead(entry) ? null : writtenList(target, selector);
  const result = h("div", { class: "result", role: "status" }, status.element, written?.element);
  const button = h("button", { type: "submit", class: isRead(entry) ? "button plain" : "button" }, isRead(entry) ? "Query" : "Write");
  let runs = 0, isRefreshing = false, isStale = false, isQueried = false, account = app.session.address;
  /** Replace the result only if its text changes, so that a selection in it survives. */
  const show = (...parts) => {
    const content = h("div", null, parts);
    status.set(content.textContent, () => [...content.childNodes]);
  };
  /** Remove a result that belongs to other arguments or another sender, and discard a read that is running. */
  const clear = () => {
    runs += 1;
    isQueried = false;
    if (!button.disabled) show();
  };
  const follow = () => {
    if (account !== app.session.address && isRead(entry)) clear();
    account = app.session.address;
    return written?.update();
  };
  const send = async (call, isConfirmed) => {
    if (!app.session.senders.length) return show(commandBox(NO_SENDER, callCommand(app.rpc, shard, call)));
    button.disabled = true;
    show(h("p", { class: "quiet" }, app.session.current?.isWallet ? "Confirm in the wallet." : "Sending…"));
    show(await write(target, call, summaryOf(entry, fields), isConfirmed).catch((error) => writeFailure(error, target.owners, () => run(true))));
    button.disabled = false;
    written.update();
  };
  const run = async (isConfirmed = false) => {
    const ownRun = ++runs;
    account = app.session.address;
    try {
      const call = { to: address, data: selector + joined(inputs, fields.map((one) => one.read())) };
      if (!isRead(entry)) return await send({ ...call, value: hex(payment?.read() ?? 0n) }, isConfirmed);
      isQueried = true;
      const parts = await read(target, entry, call);
      if (ownRun === runs) show(parts);
    } catch (error) {
      if (!(error instanceof BadInput)) throw error;
      show(problem(error.message));
    }
  };
  const refresh = async () => {
    isStale = true;
    if (isRefreshing) return;
    for (isRefreshing = true; isStale;) {
      isStale = false;
      await run();
    }
    isRefreshing = false;
  };
  const hasQuery = () => isQueried;
  const submit = (event) => {
    event.preventDefault();
    if (!button.disabled) run();
  };
  const all = [...fields, payment].filter(Boolean), title = [abiName(entry.name), h("span", { class: "quiet" }, `(${visible(inputs.map(typeOf).join(", "))})`)];
  const attributes = { "data-function": entry.name, autocomplete: "off", on: { submit, input: clear, click: ignoreRepeat, keydown: ignoreRepeat } };
  if (isRead(entry) && !all.length) return { refresh, follow, hasQuery, element: h("form", { class: "function getter", ...attributes }, h("p", { class: "mono" }, title), result, button) };
  const element = withFolding(h("details", { class: "function" }, h("summary", null, h("span", { class: "mono" }, title), payment && [" ", pill("plain", "payable")]),
    h("form", attributes, all.map((one) => one.element), h("p", null, button), result)), draftKey);
  return { refresh, follow, hasQuery, element };
}
