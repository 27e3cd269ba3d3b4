// Converts the ABI of a verified contract to the form of lib/catalog.js.

import { grouped } from "./catalog.js";
import { visible } from "./format.js";
import { keccak } from "./keccak.js";
import { typeOf } from "./values.js";

const KEY_DIGITS = new Map([
  ["function", 8],
  ["error", 8],
  ["event", 64],
]);
const NESTING_MAX = 16;
/** A source can declare thousands of events with one signature, and each would be tried for every log. */
const KEY_ENTRIES_MAX = 4;

let conversions = 0;

/** Return the text before the name of a verified contract, as in `shardnet trace`. */
export const namePrefix = ({ match, isBorrowed }) => `${isBorrowed ? "similar:" : ""}${match === "exact" ? "verified" : "unproven"}:`;

/** Whether arrays and tuples nest few enough levels. A stranger's deeper types could make decoding block the page. */
function isShallow(parameters, depth = 0) {
  return parameters.every(({ type, components = [] }) => {
    const reached = depth + type.split("[").length - 1;
    return reached <= NESTING_MAX && isShallow(components, reached + 1);
  });
}

/** Return the ABI in a response of `getabi`. It also has its `match`, `codeHash`, JSON `text`, and the `lender` if it `isBorrowed`. */
export function verifiedAbi({ result: text, contract: { name, match, codeHash, similarMatch } }) {
  conversions += 1;
  const id = `verified ${conversions}`;
  const entries = grouped(JSON.parse(text).flatMap(keyed));
  for (const list of entries.values()) list.splice(KEY_ENTRIES_MAX);
  return {
    id,
    name: visible(name),
    origin: "verified",
    entries,
    match,
    codeHash,
    text,
    isBorrowed: Boolean(similarMatch),
    lender: similarMatch,
  };
}

function keyed({ type, name, inputs = [], outputs = [], stateMutability, anonymous }) {
  if (!KEY_DIGITS.has(type) || anonymous || !isShallow([...inputs, ...outputs])) return [];
  const hash = keccak(`${name}(${inputs.map(typeOf).join()})`);
  return [[`${type} 0x${hash.slice(0, KEY_DIGITS.get(type))}`, { name, inputs, outputs, mutability: stateMutability }]];
}
