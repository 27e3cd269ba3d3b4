// Renders decoded calls, events and errors. Names and strings are untrusted, and become only text nodes.

import { decodeCall, decodeError } from "./abis.js";
import { h } from "./dom.js";
import { short, visible } from "./format.js";
import { addressLink, pill } from "./parts.js";

const ELEMENTS_SHOWN_MAX = 20, CHARACTERS_SHOWN_MAX = 200, NESTED_CALLS_MAX = 2;

const cut = (text) => visible(text.length > CHARACTERS_SHOWN_MAX ? `${text.slice(0, CHARACTERS_SHOWN_MAX)}…` : text);

export const abiName = (name) => h("b", { class: "symbol" }, cut(name));

/** Render the marks that must follow an ambiguous or unproven decoding. */
export const cautionMarks = ({ isAmbiguous, isUnproven }) => [
  isAmbiguous ? [" ", pill("wait", "ambiguous", "Other ABIs fit too, and give other values")] : null,
  isUnproven ? [" ", pill("plain", "unproven", "These names come from a source that is only a partial match")] : null];

/** Render a result of `decodeCall`, `decodeError` or `decodeLog` as `SoldOut(2, 1)`. Each value has its name as a tooltip. */
export const signature = (decoded, depth = 0) => h("span", { class: "mono" }, abiName(decoded.name), "(", listed(decoded.values, depth), ")", cautionMarks(decoded));

function listed(values, depth) {
  const shown = values.slice(0, ELEMENTS_SHOWN_MAX).map((one, i) => [i > 0 && ", ", value(one, depth)]);
  return [shown, values.length > shown.length && `, … ${values.length - shown.length} more`];
}

/**
 * Render one decoded value. Bytes that hold a known call or error are decoded too, as the data of messages does.
 * A caller that knows what the bytes hold passes their decoding as `meaning`, or null to keep them hexadecimal.
 */
export function value({ name, type, value: content, meaning }, depth = 0) {
  const titled = (...parts) => h("span", { class: "mono symbol", title: cut(`${type} ${name}`.trim()) }, parts);
  if (Array.isArray(content)) return type === "tuple" ? titled("(", listed(content, depth), ")") : titled("[", listed(content, depth), "]");
  if (type === "address") return addressLink(content);
  if (type === "string") return titled(`"${cut(content)}"`);
  if (typeof content !== "string") return titled(String(content));
  const nested = meaning !== undefined ? meaning : type === "bytes" && depth < NESTED_CALLS_MAX && (decodeError(content) ?? decodeCall(content));
  return nested ? signature(nested, depth + 1) : h("span", { class: "mono", title: cut(content) }, short(content, 10, 8));
}

/** Render decoded values, each after its name. */
export const namedValues = (values, render = value) =>
  values.map((one) => h("span", null, one.name && h("span", { class: "quiet symbol" }, `${cut(one.name)} `), render(one)));
