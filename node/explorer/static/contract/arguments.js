// Parses typed arguments, and encodes them for a call. Arrays and tuples are written as cast takes them: `[(1, "a, b"), (2, c)]`.

import { addressError } from "../lib/checksum.js";
import { arrayOf, staticSize } from "../lib/values.js";

const COIN_DECIMALS = 18;
const DECIMAL = /^(-?)(\d{1,100})(?:\.(\d{1,100}))?(?:e(\d{1,2}))?$/i;
const TOKEN = /\s*("(?:[^"\\]|\\.)*"|[[\](),]|[^[\](),"]*[^[\](),"\s])\s*/gy;

/** A typed text does not fit its type. The message is a sentence for the user. */
export class BadInput extends Error {}

function reject(sentence) {
  throw new BadInput(sentence);
}

/** Return a parameter's type as a signature writes it, such as `(uint8,string)[]`. */
export const typeOf = ({ type, components }) => (components ? `(${components.map(typeOf).join(",")})${type.slice("tuple".length)}` : type);

/** Return an example of the text that a parameter takes. */
export function exampleOf(parameter) {
  const { type, components } = parameter, array = arrayOf(parameter);
  if (array) return `[${exampleOf(array.element)}${array.length === 1 ? "" : ", …"}]`;
  if (components) return `(${components.map(exampleOf).join(", ")})`;
  if (type === "bool") return "true or false";
  if (type === "string") return "text";
  return type.includes("int") ? "number" : "0x…";
}

/** Return a decimal number times 10^`shift`, or null if the text is not a number or the result is not whole. */
function scaled(text, shift) {
  const [, sign, whole, fraction = "", exponent = 0] = DECIMAL.exec(text) ?? [];
  if (!whole) return null;
  const number = BigInt(sign + whole + fraction) * 10n ** BigInt(shift + Number(exponent)), unit = 10n ** BigInt(fraction.length);
  return number % unit ? null : number / unit;
}

/** Return an amount of coins in wei. An empty text is zero. */
export function weiOf(text) {
  const wei = scaled(text.trim() || "0", COIN_DECIMALS);
  return wei !== null && BigInt.asUintN(256, wei) === wei ? wei : reject(`Enter coins as a number such as 1.5, with at most ${COIN_DECIMALS} decimals.`);
}

const word = (number) => BigInt.asUintN(256, BigInt(number)).toString(16).padStart(64, "0");
const padded = (digits) => digits.padEnd(64 * Math.ceil(digits.length / 64), "0");
const withLength = (digits) => word(digits.length / 2) + padded(digits);

function integer(type, bits, text) {
  const number = /^0x[0-9a-f]+$/i.test(text) ? BigInt(text) : scaled(text, 0), isSigned = type.startsWith("int");
  if (number === null) reject("Enter a whole number, such as 12, 0xff or 1.5e18.");
  if ((isSigned ? BigInt.asIntN(bits, number) : BigInt.asUintN(bits, number)) === number) return word(number);
  return reject(`Enter a number from ${isSigned ? `-2^${bits - 1} to 2^${bits - 1}` : `0 to 2^${bits}`} - 1, the range of ${type}.`);
}

function hexDigits(text, size) {
  if (/^0x[0-9a-f]*$/i.test(text) && (size ? text.length === 2 + 2 * size : text.length % 2 === 0)) return text.slice(2).toLowerCase();
  return reject(`Enter 0x and ${size ? 2 * size : "an even number of"} hexadecimal digits.`);
}

function scalar(type, text) {
  const [, base, width] = /^(u?int|bytes|address|bool|function|string)(\d{0,3})$/.exec(type) ?? reject("The explorer cannot encode this type, so use another client.");
  if (base === "string") return withLength(Array.from(new TextEncoder().encode(text), (byte) => byte.toString(16).padStart(2, "0")).join(""));
  if (base === "address") return addressError(text) ? reject(addressError(text)) : word(text.toLowerCase());
  if (base === "bool") return /^(true|false)$/i.test(text) ? word(/^t/i.test(text)) : reject("Enter true or false.");
  if (type === "bytes") return withLength(hexDigits(text));
  return base.endsWith("int") ? integer(type, Number(width || 256), text) : padded(hexDigits(text, Number(width || 24)));
}

/** Join the encodings of `parameters`: static values and offsets first, then the dynamic values. */
export function joined(parameters, encodings) {
  const isDynamic = parameters.map((parameter) => staticSize(parameter) === null);
  const headDigits = encodings.reduce((sum, digits, i) => sum + (isDynamic[i] ? 64 : digits.length), 0);
  let head = "", tail = "";
  encodings.forEach((digits, i) => {
    head += isDynamic[i] ? word((headDigits + tail.length) / 2) : digits;
    if (isDynamic[i]) tail += digits;
  });
  return head + tail;
}

function unquoted(token) {
  try {
    return token.startsWith('"') ? JSON.parse(token) : token;
  } catch {
    return reject('Inside quotes, write a backslash as \\\\ and a quote as \\".');
  }
}

/** Encode the value at the end of `tokens`, which are in reverse order, and remove it. `malformed` throws for wrong punctuation. */
function take(parameter, tokens, malformed) {
  const array = arrayOf(parameter), first = tokens.pop();
  if (!array && !parameter.components) return first === undefined || "[](),".includes(first) ? malformed() : scalar(parameter.type, unquoted(first));
  const [open, close] = array ? "[]" : "()", length = array ? array.length : parameter.components.length, members = [], encodings = [];
  const wrongCount = () => reject(`Enter exactly ${length} ${length === 1 ? "value" : "values"} between ${open} and ${close}.`);
  if (first !== open) malformed();
  while (tokens.at(-1) !== close) {
    if (members.length && tokens.pop() !== ",") malformed();
    if (members.length === length) wrongCount();
    members.push(array ? array.element : parameter.components[members.length]);
    encodings.push(take(members.at(-1), tokens, malformed));
  }
  tokens.pop();
  if (length !== null && members.length !== length) wrongCount();
  return (length === null ? word(members.length) : "") + joined(members, encodings);
}

/** Return the encoding of one argument as hexadecimal digits, or throw `BadInput`. A string is taken exactly as it was typed. */
export function encodeArgument(parameter, text) {
  if (!arrayOf(parameter) && !parameter.components) return scalar(parameter.type, parameter.type === "string" ? text : text.trim());
  const hint = typeOf(parameter).includes("string") ? ", with quotes around a text that is empty or has commas or brackets" : "";
  const malformed = () => reject(`Write it as ${exampleOf(parameter)}${hint}.`);
  const matches = [...text.matchAll(TOKEN)], tokens = matches.map((match) => match[1]).reverse();
  if (matches.reduce((sum, [match]) => sum + match.length, 0) !== text.length) malformed();
  const digits = take(parameter, tokens, malformed);
  return tokens.length ? malformed() : digits;
}
