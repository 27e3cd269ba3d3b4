// Splits the text of an array or tuple into the texts of its scalars. shardnet/cli/develop/abi_lists.py explains the two readings.

import { arrayOf } from "../lib/values.js";

const SPACE = /\p{White_Space}/u;
const SPACES = /\p{White_Space}*/uy, CAST_SPACES = /[ \t]*/y;
const QUOTED = /"[^"]*"|'[^']*'/y, JSON_QUOTED = /"(?:[^"\\]|\\[^\n])*"|'[^']*'/y;
const UNQUOTED = /[^,()[\]"'](?:[^,()[\]]|\([^()]*\)|\[[^[\]]*\])*/y;
const CAST_UNQUOTED = { "]": /[^,\]"'][^,\]]*/y, ")": /[^,)"'][^,)]*/y };

/** A typed text does not fit its type. The message is a sentence for the user. */
export class BadInput extends Error {}

export function reject(sentence) {
  throw new BadInput(sentence);
}

export const isList = (parameter) => Boolean(arrayOf(parameter) || parameter.components);

/** Return the parameter of an array's elements, or of the field `index` of a tuple. */
export const memberOf = (parameter, index) => arrayOf(parameter)?.element ?? parameter.components[index];

/** Remove Unicode's white space from the end of a text. JavaScript's own `trimEnd` removes other characters than cast. */
export function trimmedEnd(text) {
  let end = text.length;
  while (end && SPACE.test(text[end - 1])) end--;
  return text.slice(0, end);
}

export const trimmed = (text) => trimmedEnd(text).replace(/^\p{White_Space}+/u, "");

/** Return one reading of a list, or the `BadInput` that says why there is none. */
function reading(outer, text, isCast, malformed) {
  let at = 0;
  const match = (pattern) => {
    pattern.lastIndex = at;
    const [found = ""] = pattern.exec(text) ?? [];
    at += found.length;
    return found;
  };
  const skip = (mark) => {
    match(isCast ? CAST_SPACES : SPACES);
    const isNext = text.startsWith(mark, at);
    if (isNext) at += mark.length;
    return isNext;
  };
  const scalar = ({ type }, close) => {
    const isLiteral = isCast && type === "string";
    match(isLiteral ? CAST_SPACES : SPACES);
    const quoted = match(isLiteral ? QUOTED : JSON_QUOTED);
    if (!quoted) return trimmedEnd(match(isLiteral ? CAST_UNQUOTED[close] : UNQUOTED) || malformed());
    try {
      return isLiteral || quoted[0] === "'" ? quoted.slice(1, -1) : JSON.parse(quoted);
    } catch {
      return malformed();
    }
  };
  const list = (parameter) => {
    const array = arrayOf(parameter), length = array ? array.length : parameter.components.length, members = [];
    const [open, close] = !array && skip("(") ? "()" : skip("[") ? "[]" : malformed();
    const wrongCount = () => reject(`Enter exactly ${length} ${length === 1 ? "value" : "values"} between ${open} and ${close}.`);
    while (!skip(close)) {
      if (members.length && !skip(",")) malformed();
      if (members.length && array && skip(close)) break;
      if (members.length === length) wrongCount();
      const member = memberOf(parameter, members.length);
      members.push(isList(member) ? list(member) : scalar(member, close));
    }
    return length === null || members.length === length ? members : wrongCount();
  };
  try {
    const members = list(outer);
    return at < text.length ? malformed() : members;
  } catch (error) {
    if (error instanceof BadInput) return error;
    throw error;
  }
}

/** Return the members of an array or tuple, nested like its type, or throw `BadInput`. `malformed` throws for wrong punctuation. */
export function splitList(parameter, text, malformed) {
  const readings = [false, true].map((isCast) => reading(parameter, trimmed(text), isCast, malformed));
  const [members, other = members] = readings.filter(Array.isArray);
  if (!members) throw readings[0];
  if (JSON.stringify(members) === JSON.stringify(other)) return members;
  return reject("This is ambiguous, because cast would read other strings: put each string in single quotes, without escapes.");
}
