// Finds what a search has left untested, as shardnet.testing.orders.cautions does in Python.
import { failureOf, forcedIn } from "./order-forced.js";

/** Return the opening of a caution that ignores forced failures and their consequences. */
export const everyOrder = (orders) => `In every order${orders.some((order) => forcedIn(order).length) ? " without a forced failure" : ""}`;

/** Return a line for each message that never succeeded, up to each order's first forced failure. */
export function failingMessages(orders) {
  const seen = new Map();
  for (const [number, { moves, deliveries }] of orders.entries()) {
    const end = moves.findIndex(({ name }) => failureOf(name));
    for (const { key, caution } of deliveries.slice(0, end < 0 ? undefined : end).filter(Boolean)) {
      if (!seen.has(key)) seen.set(key, []);
      seen.get(key).push({ number, caution });
    }
  }
  const unforced = [...orders.keys()].filter((number) => !forcedIn(orders[number]).length);
  const lines = [...seen.values()].filter((found) => found.every(({ caution }) => caution)).map((found) => {
    const numbers = new Set(found.map(({ number }) => number));
    const isEverywhere = unforced.length > 0 && unforced.every((number) => numbers.has(number));
    return `${everyOrder(orders)}${isEverywhere ? "" : " that sends it"}, ${found[0].caution}`;
  });
  return [...new Set(lines)];
}
