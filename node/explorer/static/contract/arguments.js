// Parses typed arguments, and encodes them for a call. The notations are those of cast and of shardnet/cli/develop/abi_arguments.py.

import { addressError } from "../lib/checksum.js";
import { arrayOf, staticSize, typeOf } from "../lib/values.js";
import { isList, memberOf, reject, splitList, trimmed, trimmedEnd } from "./lists.js";

export { BadInput } from "./lists.js";

const COIN_DECIMALS = 18;
const UNIT_DECIMALS = { ether: COIN_DECIMALS, gwei: 9, nanoether: 9, nano: 9, wei: 0 };
const DECIMAL = /^(\d{1,100})(?:\.(\d{1,100}))?(?:e([+-]?\d{1,2}))?$/i;
const NUMBER = /^([+-]?)(?:(0[xX][\da-fA-F]{1,80}(?![\da-fA-F])|0[oO][0-7]{1,100}|0[bB][01]{1,256})|([\d.]+(?:[eE][+-]?\d+)?))[ \t]*(ether|gwei|nanoether|nano|wei)?$/;
const DIGIT_SEPARATOR = /([\da-fA-Fx])_(?=[\da-fA-Fgw])/g;

/** Return an example of the text that a parameter takes. */
export function exampleOf(parameter) {
  const { type, components } = parameter, array = arrayOf(parameter);
  if (array) return `[${exampleOf(array.element)}${array.length === 1 ? "" : ", …"}]`;
  if (components) return `(${components.map(exampleOf).join(", ")})`;
  if (type === "bool") return "true or false";
  if (type === "string") return "text";
  return type.includes("int") ? "number" : "0x…";
}

/** Return an unsigned decimal number times 10^`shift`, or null if the text is not a number or the result is not whole. */
function scaled(text, shift) {
  const [, whole, fraction = "", exponent = 0] = DECIMAL.exec(text) ?? [];
  if (!whole) return null;
  const power = BigInt(shift + Number(exponent) - fraction.length);
  const number = BigInt(whole + fraction) * 10n ** (power > 0n ? power : 0n), unit = 10n ** (power < 0n ? -power : 0n);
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
  const [, sign, prefixed, decimal = "", unit = "wei"] = NUMBER.exec(text.replace(DIGIT_SEPARATOR, "$1")) ?? [];
  const size = prefixed ? BigInt(prefixed) * 10n ** BigInt(UNIT_DECIMALS[unit]) : scaled(decimal, UNIT_DECIMALS[unit]);
  if (size === null) reject("Enter a whole number, such as 12, 0xff, 1e18 or 1.5ether.");
  const number = sign === "-" ? -size : size, isSigned = type.startsWith("int");
  if ((isSigned ? BigInt.asIntN(bits, number) : BigInt.asUintN(bits, number)) === number) return word(number);
  return reject(`Enter a number from ${isSigned ? `-2^${bits - 1} to 2^${bits - 1}` : `0 to 2^${bits}`} - 1, the range of ${type}.`);
}

function hexDigits(text, size) {
  const digits = text.replace(/^0x/, "");
  if (text && /^[0-9a-f]*$/i.test(digits) && (size ? digits.length === 2 * size : digits.length % 2 === 0)) return digits.toLowerCase();
  return reject(`Enter 0x and ${size ? 2 * size : "an even number of"} hexadecimal digits.`);
}

function address(text) {
  const prefixed = `0x${text.replace(/^0x/, "")}`;
  return addressError(prefixed) ? reject(addressError(prefixed)) : word(prefixed.toLowerCase());
}

function scalar(type, text) {
  const [, base, width] = /^(u?int|bytes|address|bool|function|string)(\d{0,3})$/.exec(type) ?? reject("The explorer cannot encode this type, so use another client.");
  if (/\p{Surrogate}/u.test(text)) reject("This is not valid Unicode, so check its escapes.");
  if (base === "string") return withLength(Array.from(new TextEncoder().encode(text), (byte) => byte.toString(16).padStart(2, "0")).join(""));
  if (base === "address") return address(text);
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

/** Encode the text of a scalar, or the members that `splitList` returns. */
function encoded(parameter, texts) {
  if (!isList(parameter)) return scalar(parameter.type, texts);
  const members = texts.map((_, i) => memberOf(parameter, i));
  return (arrayOf(parameter)?.length === null ? word(texts.length) : "") + joined(members, texts.map((one, i) => encoded(members[i], one)));
}

function unquoted(text) {
  if (text !== trimmedEnd(text)) reject("Remove the space at the end, or put the text in quotes to keep it.");
  return /^("[^"]*"|'[^']*')$/.test(text) ? text.slice(1, -1) : text;
}

/** Return the encoding of one argument as hexadecimal digits, or throw `BadInput`. */
export function encodeArgument(parameter, text) {
  if (!isList(parameter)) return scalar(parameter.type, parameter.type === "string" ? unquoted(text) : trimmed(text));
  const hint = typeOf(parameter).includes("string") ? ", with quotes around a text that is empty or has commas or brackets" : "";
  return encoded(parameter, splitList(parameter, text, () => reject(`Write it as ${exampleOf(parameter)}${hint}.`)));
}
