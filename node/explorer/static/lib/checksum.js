// EIP-55 address checksums, which reveal typing errors.

import { keccak } from "./keccak.js";

const CACHED_MAX = 2000;

const cache = new Map();

/** Return an address with its EIP-55 checksum. */
export function withChecksum(address) {
  const digits = address.slice(2).toLowerCase();
  let written = cache.get(digits);
  if (!written) {
    const digest = keccak(digits);
    written = `0x${[...digits].map((digit, i) => (parseInt(digest[i], 16) >= 8 ? digit.toUpperCase() : digit)).join("")}`;
    if (cache.size >= CACHED_MAX) cache.delete(cache.keys().next().value);
    cache.set(digits, written);
  }
  return written;
}

/** Return an address or a hash with the prefix 0x, which users may leave out. Return any other text unchanged. */
export const withPrefix = (text) => text.replace(/^(?:0x)?([0-9a-f]{40}|[0-9a-f]{64})$/i, "0x$1");

/** Return a sentence that says why a text is not a valid address, or null. An address in only one letter case has no checksum. */
export function addressError(text) {
  if (!/^0x[0-9a-f]{40}$/i.test(text)) return "An address has 40 hexadecimal digits, with or without 0x.";
  const digits = text.slice(2);
  if (digits === digits.toLowerCase() || digits === digits.toUpperCase() || text === withChecksum(text)) return null;
  return "This address has a wrong checksum (EIP-55). Check it for typing errors, or write it in lower case.";
}
