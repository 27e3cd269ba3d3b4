// Decodes Outbox events and strings that contracts return.

import { bytesOf, sizeOf, visible } from "./format.js";

export const OUTBOX = "0x0000000000000000000000000000000000005a01";
export const SENT_TOPIC = "0xd3515fae33a66c6cd35cb5a753f16f9215ed22bdfab8f1f454759d4f4214feb0";
/** The place of a message's data in the hex data of a Sent event: after eight fields and the length. */
const DATA_AT = 2 + 9 * 64;
const CHARACTER_BYTES_MAX = 4;
const KINDS = ["Coin transfer", "Call", "Call", "Call with a callback", "Result"];

export const kindName = (kind) => KINDS[kind] ?? `Type ${kind}`;

export const word = (hex, index) => hex.slice(2 + index * 64, 66 + index * 64);

export const addressIn = (text) => `0x${text.slice(24)}`;

/** Decode Outbox's Sent event. Return null for other logs, including imitations by other contracts. */
export function sentOf(log) {
  if (log.address !== OUTBOX || log.topics[0] !== SENT_TOPIC) return null;
  return {
    id: log.topics[1], destination: Number(BigInt(log.topics[2])), nonce: Number(BigInt(log.topics[3])),
    kind: Number(BigInt(`0x${word(log.data, 0)}`)), sender: addressIn(word(log.data, 1)), to: addressIn(word(log.data, 2)),
    amount: BigInt(`0x${word(log.data, 3)}`), fee: BigInt(`0x${word(log.data, 5)}`), data: `0x${log.data.slice(DATA_AT, DATA_AT + 2 * Number(`0x${word(log.data, 8)}`))}`,
    block: Number(BigInt(log.blockNumber)), time: Number(BigInt(log.blockTimestamp)), transactionHash: log.transactionHash,
  };
}

/**
 * Decode a string that a call returned, either ABI-encoded or as 32 bytes like in old tokens. Return null if it is neither, or blank.
 * A text of over `charactersMax` characters is cut, and ends with an ellipsis.
 */
export function stringIn(hex, charactersMax) {
  const size = sizeOf(hex);
  if (size === 32) return textIn(bytesOf(hex), charactersMax);
  if (size < 64 || BigInt(`0x${word(hex, 0)}`) !== 32n) return null;
  const length = Number(BigInt(`0x${word(hex, 1)}`)), kept = Math.min(length, CHARACTER_BYTES_MAX * (charactersMax + 1));
  return length <= size - 64 ? textIn(bytesOf(`0x${hex.slice(130, 130 + 2 * kept)}`), charactersMax) : null;
}

function textIn(bytes, charactersMax) {
  const end = bytes.indexOf(0);
  const characters = [...visible(new TextDecoder().decode(Uint8Array.from(end < 0 ? bytes : bytes.slice(0, end))))];
  const text = characters.slice(0, charactersMax).join("") + (characters.length > charactersMax ? "…" : "");
  return text.trim() && !text.includes("\ufffd") ? text : null;
}
