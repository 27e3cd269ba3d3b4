// Decodes ABI values. The data is untrusted, so every offset is checked and the work is bounded.

import { bytesOf } from "./format.js";

/** Offsets may overlap, so short data could otherwise expand without limit. */
const WORDS_READ_MAX = 16_384;
const TYPES_CHARACTERS_MAX = 400;

class Malformed extends Error {}

/** Decode `hex` as the ABI `parameters`. Return `{ name, type, value }` for each, or null if the data does not fit. Arrays and tuples nest. */
export function decodeValues(parameters, hex) {
  try {
    return new Reader(hex.slice(2)).sequence(parameters, 0);
  } catch (error) {
    if (error instanceof Malformed || error instanceof RangeError) return null;
    throw error;
  }
}

/** Return the parameters of a list of types such as `(uint256,(bool,string)[])`, or null if it is malformed or too long. */
export function parametersOf(list) {
  if (list.length > TYPES_CHARACTERS_MAX) return null;
  const open = [[]];
  for (const [token] of list.matchAll(/\(|\)?[^(),]+|\)/g)) {
    if (token === "(") open.push([]);
    else if (!token.startsWith(")")) open.at(-1).push({ name: "", type: token });
    else if (open.length === 1) return null;
    else open.at(-2).push({ name: "", type: `tuple${token.slice(1)}`, components: open.pop() });
  }
  const [[outer, ...rest]] = open;
  return open.length === 1 && !rest.length && outer?.type === "tuple" && !/tuple/.test(list) ? outer.components : null;
}

/** Return a parameter's type as a signature writes it, such as `(uint8,string)[]`. */
export const typeOf = ({ type, components }) => (components ? `(${components.map(typeOf).join(",")})${type.slice("tuple".length)}` : type);

/** Return the element and the length of an array type, or null for other types. A dynamic array has the length null. */
export function arrayOf(parameter) {
  const found = /\[(\d*)\]$/.exec(parameter.type);
  return found && { element: { ...parameter, name: "", type: parameter.type.slice(0, found.index) }, length: found[1] ? Number(found[1]) : null };
}

/** Return the size of a type in bytes, or null if it is dynamic. */
export function staticSize(parameter) {
  const array = arrayOf(parameter);
  if (array) {
    const size = array.length === null ? null : staticSize(array.element);
    return size === null ? null : size * array.length;
  }
  if (parameter.type !== "tuple") return parameter.type === "string" || parameter.type === "bytes" ? null : 32;
  const sizes = parameter.components.map(staticSize);
  return sizes.includes(null) ? null : sizes.reduce((sum, size) => sum + size, 0);
}

class Reader {
  constructor(digits) {
    this.digits = digits;
    this.wordsLeft = WORDS_READ_MAX;
  }

  spend(words) {
    this.wordsLeft -= words;
    if (this.wordsLeft < 0) throw new Malformed();
  }

  read(start, size) {
    this.spend(Math.ceil(size / 32));
    if (2 * (start + size) > this.digits.length) throw new Malformed();
    return this.digits.slice(2 * start, 2 * (start + size));
  }

  number(start) {
    return Number(BigInt(`0x${this.read(start, 32)}`));
  }

  sequence(parameters, start) {
    let head = start;
    return parameters.map((parameter) => {
      const size = staticSize(parameter), at = size === null ? start + this.number(head) : head;
      head += size ?? 32;
      return { name: parameter.name, type: parameter.type, value: this.value(parameter, at) };
    });
  }

  value(parameter, at) {
    const { type } = parameter, array = arrayOf(parameter);
    if (array) {
      const length = array.length ?? this.number(at);
      this.spend(length);
      return this.sequence(Array(length).fill(array.element), array.length === null ? at + 32 : at);
    }
    if (type === "tuple") return this.sequence(parameter.components, at);
    if (type !== "string" && type !== "bytes") return scalar(type, this.read(at, 32));
    const hex = `0x${this.read(at + 32, this.number(at))}`;
    return type === "bytes" ? hex : new TextDecoder().decode(Uint8Array.from(bytesOf(hex)));
  }
}

function scalar(type, word) {
  const [, base, width] = /^(u?int|bytes|address|bool|function)(\d{0,3})$/.exec(type) ?? [];
  const number = BigInt(`0x${word}`), bits = Number(width || 256), digits = 2 * Number(width || 24);
  if (base === "uint" && BigInt.asUintN(bits, number) === number) return number;
  if (base === "int" && BigInt.asIntN(bits, number) === BigInt.asIntN(256, number)) return BigInt.asIntN(256, number);
  if (base === "address" && !(number >> 160n)) return `0x${word.slice(24)}`;
  if (base === "bool" && number <= 1n) return number === 1n;
  if ((base === "bytes" || base === "function") && /^0*$/.test(word.slice(digits))) return `0x${word.slice(0, digits)}`;
  throw new Malformed();
}

/** Decode a log as the ABI event `entry`. Return its name and values, or null. An indexed string, array or tuple appears as its hash. */
export function decodeEvent({ name, inputs }, { topics, data }) {
  const indexed = inputs.filter((one) => one.indexed).map((one) => (/^(string|bytes|tuple)$|\]$/.test(one.type) ? { ...one, type: "bytes32" } : one));
  if (indexed.length !== topics.length - 1) return null;
  const head = decodeValues(indexed, `0x${topics.slice(1).map((topic) => topic.slice(2)).join("")}`);
  const body = decodeValues(inputs.filter((one) => !one.indexed), data);
  return head && body && { name, values: inputs.map((one) => (one.indexed ? head : body).shift()) };
}
