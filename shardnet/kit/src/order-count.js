// Estimates the number of distinct orders from a sample, as shardnet.testing.orders.count does in Python.
// Knuth's estimate of a tree's leaves is the product of the options along a random path. Here it would count equivalent orders many times.
// So each factor is divided by the number of moves that could have run last. Over all equivalent orders, these shares add up to one.

/** With fewer orders, an estimate is often wrong by more than a factor of ten. */
const SAMPLE_MIN = 10;
/** Keeps the sum of a sample's weights finite. */
const WEIGHT_MAX = 1e290;
const SPELLED_OUT_MAX = 1e6;

const exponent = (number) => String(BigInt(Math.floor(number))).length - 1;
const rounded = (number) => Math.round(number / 10 ** exponent(number)) * 10 ** exponent(number);

/**
 * Return the number of distinct orders to one significant digit, from an incomplete search. Return null if too few orders ran.
 * Each order lists its choices: in `options` the inverse of the chance to draw the move, its `shard` or null, and in `after` the number
 * of the move that sent this message or was this user's previous step.
 */
export function estimateOrders(sample) {
  if (sample.length < SAMPLE_MIN) return null;
  let total = 0, count = 0;
  for (const order of sample) {
    total += weight(order);
    count++;
    // The search avoids earlier orders, so later ones are rare and weigh too much. That begins near the square root of all orders.
    if (count >= 2 * SAMPLE_MIN && count * count >= total / count) break;
  }
  const unit = 10 ** exponent(sample.length);
  return Math.max(rounded(total / count), (Math.floor(sample.length / unit) + 1) * unit);
}

/** Return a sentence with the range of an estimate's usual error, a factor of three. A large one shows as a power of ten. */
export function describeEstimate(estimate, sampleSize) {
  if (estimate > SPELLED_OUT_MAX) return `There are roughly 10^${exponent(3 * estimate)} distinct orders.`;
  const range = [Math.max(rounded(estimate / 3), sampleSize), rounded(estimate * 3)];
  return `There are roughly ${range.map((number) => number.toLocaleString("en-US")).join(" to ")} distinct orders.`;
}

function weight(order) {
  // `last` has the moves on which no later move depends.
  let product = 1, last = [];
  for (const [at, { options, shard, after }] of order.entries()) {
    last = last.filter((move) => move.number !== after && shard !== null && move.shard !== null && move.shard !== shard);
    last.push({ number: at + 1, shard });
    product = Math.min(product * options / last.length, WEIGHT_MAX);
  }
  return product;
}
