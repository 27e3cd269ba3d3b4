// Decodes revert data, and describes it in one line.
import { decodeErrorResult, size } from "viem";
import { inboxAbi, outboxAbi } from "./system.js";

/** Return the custom error in `data` as `{ name, args }`, or null if neither `abi` nor a system contract declares it. */
export function decodeError(abi, data) {
  if (!data || size(data) < 4) return null;
  try {
    const { errorName, args } = decodeErrorResult({ abi: [...abi, ...outboxAbi, ...inboxAbi], data });
    return { name: errorName, args: args ?? [] };
  } catch {
    return null; // A contract can revert with any bytes.
  }
}

/** Return an error as Solidity writes it, such as `SoldOut(2, 1)`. */
export function formatError({ name, args }) {
  return `${name}(${args.map(formatValue).join(", ")})`;
}

/** Escape control characters, so that a contract's text cannot drive a terminal. */
export function printable(text) {
  return text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (character) => `\\u{${character.codePointAt(0).toString(16)}}`);
}

function formatValue(value) {
  if (Array.isArray(value)) return `[${value.map(formatValue).join(", ")}]`;
  if (typeof value === "object") return `(${Object.values(value).map(formatValue).join(", ")})`;
  return typeof value === "string" && !/^0x[0-9a-f]*$/i.test(value) ? printable(JSON.stringify(value)) : String(value);
}
