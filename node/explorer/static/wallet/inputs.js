// Parses the texts of the transfer form.

import { addressError } from "../lib/checksum.js";
import { NOBODY } from "../lib/movements.js";
import { nameOf } from "../lib/parts.js";

/** Precompiles and system contracts have addresses up to this one. */
const RESERVED_ADDRESS_MAX = 0xffffn;
const DECIMAL = /^(\d{0,78})(?:\.(\d{0,200}))?$/;

/** The form cannot send a transfer. The message is a sentence for the user, and `field` names the field to correct, if any. */
export class Invalid extends Error {
  constructor(field, sentence) {
    super(sentence);
    this.field = field;
  }
}

/** Return the units of an amount in whole coins or tokens. A comma is refused, because 1,500 means two different numbers. */
export function unitsOf(text, decimals) {
  const [, whole = "", fraction = ""] = DECIMAL.exec(text.trim()) ?? [];
  if (!whole && !fraction) throw new Invalid("amount", "Enter the amount as a number such as 25 or 1.5, without commas.");
  if (/[^0]/.test(fraction.slice(decimals))) {
    throw new Invalid(
      "amount",
      decimals ? `Enter an amount with at most ${decimals} decimals.` : "Enter a whole number: this token has no decimals.",
    );
  }
  const units = BigInt(whole + fraction.slice(0, decimals).padEnd(decimals, "0"));
  if (units === 0n) throw new Invalid("amount", "Enter an amount above 0.");
  return units;
}

/** Return the address of a field in lower case. */
export function addressOf(field, text) {
  const error = addressError(text.trim());
  if (error) throw new Invalid(field, error);
  return text.trim().toLowerCase();
}

/** Return what an address is, if nothing that is sent there comes back. Otherwise return null. */
function sinkAt(address, token) {
  const name = nameOf(address);
  if (address === NOBODY) return "the zero address";
  if (address === token) return "the token's own contract";
  if (name && name !== "Faucet") return `the system contract ${name}`;
  return BigInt(address) <= RESERVED_ADDRESS_MAX ? "an address that is reserved for the system" : null;
}

/** Return the recipient, which is the sender for an empty text. Refuse addresses from which nothing comes back. */
export function recipientOf(text, sender, token) {
  if (!text.trim()) return sender;
  const address = addressOf("recipient", text);
  const sink = sinkAt(address, token);
  if (sink) throw new Invalid("recipient", `This is ${sink}, where the amount would be lost, so enter an account's address.`);
  return address;
}
