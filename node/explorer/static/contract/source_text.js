// Shows a stranger's source files as plain text, a part at a time.

import { h } from "../lib/dom.js";
import { count, short } from "../lib/format.js";

const PART_CHARACTERS = 100_000;
const PART_FILES = 100;
const NAME_END_CHARACTERS = 100;
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]/gu;
/** These characters end a comment for solc, so the text after them must start a line. */
const LINE_ENDS = "\v\f\r\u0085\u2028\u2029";

const escaped = (character) => `\\u{${character.codePointAt(0).toString(16)}}`;

/** Escape the characters that could hide or reorder source code. */
export const sourceText = (text) =>
  text
    .replaceAll("\r\n", "\n")
    .replace(INVISIBLE, (one) => ("\t\n".includes(one) ? one : escaped(one) + (LINE_ENDS.includes(one) ? "\n" : "")));

export const fileName = (name) =>
  h("span", { class: "mono in-order" }, short(name, NAME_END_CHARACTERS, NAME_END_CHARACTERS).replace(INVISIBLE, escaped));

/** Render one of `total` parts, with buttons that lead to the others. `render` takes a part's index. */
function paged(total, noun, render) {
  const body = h("div");
  const place = h("span");
  let current = 0;
  const button = (text, step) => h("button", { type: "button", class: "button plain", on: { click: () => show(current + step) } }, text);
  const previous = button("Previous", -1);
  const next = button("Next", 1);
  const show = (index) => {
    current = index;
    previous.disabled = index === 0;
    next.disabled = index >= total - 1;
    place.textContent = `${noun} ${count(index + 1)} of ${count(total)}`;
    body.replaceChildren(...render(index));
  };
  show(0);
  return h("div", null, total > 1 && h("p", { class: "pager" }, previous, place, next), body);
}

/** Return a part of a text. No cut divides a surrogate pair or a CRLF. */
function partOf(text, index) {
  const cut = (at) => (at > 0 && /[\n\udc00-\udfff]/.test(text.charAt(at)) ? at + 1 : at);
  return text.slice(cut(index * PART_CHARACTERS), cut((index + 1) * PART_CHARACTERS));
}

/** Render a text that is laid out only once the user opens it. */
export function foldedText(title, text, isOpen = false) {
  const render = (index) => [h("pre", { class: "bytes mono in-order", tabindex: "0" }, sourceText(partOf(text, index)))];
  const details = h("details", { class: "source", open: isOpen }, h("summary", null, title));
  details.addEventListener("toggle", () => details.append(paged(Math.ceil(text.length / PART_CHARACTERS), "Part", render)), { once: true });
  return details;
}

/** Render the `sources` of a compiler's input. The file `main` is first, and open. */
export function sourceFiles(sources, main) {
  const files = Object.entries(sources).sort(([a], [b]) => (b === main) - (a === main));
  return paged(Math.ceil(files.length / PART_FILES), "Files, page", (index) =>
    files
      .slice(index * PART_FILES, (index + 1) * PART_FILES)
      .map(([name, { content }]) => foldedText(fileName(name), content, name === main)),
  );
}
