// Finds what a search has left untested, as shardnet.testing.orders.cautions does in Python.

/** Return a line for each message that never succeeded. */
export function failingMessages(orders) {
  const seen = new Map();
  for (const [number, { deliveries }] of orders.entries()) {
    for (const { key, caution } of deliveries.filter(Boolean)) {
      if (!seen.has(key)) seen.set(key, []);
      seen.get(key).push({ number, caution });
    }
  }
  const lines = [...seen.values()].filter((found) => found.every(({ caution }) => caution)).map((found) => {
    const isEverywhere = new Set(found.map(({ number }) => number)).size === orders.length;
    return `In every order${isEverywhere ? "" : " that sends it"}, ${found[0].caution}`;
  });
  return [...new Set(lines)];
}
