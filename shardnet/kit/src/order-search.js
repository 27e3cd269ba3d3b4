// The two searches of `explore`, which spend its budget of orders, as in shardnet.testing.orders.search.
//
// `runNext` leaves the world at the end of a new order and returns true, or returns false if its run has found none. The caller checks
// the order, restores the world, and continues until `isDone` or `isSpent`.
import { DELAYS_MAX, DelayTree } from "./order-delays.js";
import { fingerprint } from "./order-schedules.js";
import { chooser, OrderTree } from "./order-tree.js";
import { runVaried } from "./order-varied.js";

/** Runs that only repeat an order have their own budget: `ordersMax`, but at least this many. */
const REPEATS_MIN = 10;
/** Drawing ends once this many draws, and a third of all, were repeats. The tree finds the rest of so few orders faster. */
const VARIED_REPEATS_MIN = 3;

/** Draws each move evenly. */
export class RandomSearch {
  bound = null;
  isSpent = false;
  #tree = new OrderTree();

  constructor(ordersMax, seed) {
    this.ordersLeft = Number(ordersMax);
    this.choose = chooser(seed);
  }

  get isDone() {
    return this.#tree.isDone && !this.isSpent;
  }

  async runNext(world) {
    const isFound = await this.#tree.runNext(world, this.choose);
    // Only finding one more order proves that the budget was too small.
    this.isSpent = isFound && this.ordersLeft <= 0;
    if (isFound) this.ordersLeft--;
    return isFound && !this.isSpent;
  }
}

/** Spends half of the budget on the fewest delays, and the rest on varied orders, for as long as those are new. */
export class DelaySearch {
  #seen = new Set();
  #repeats = 0;
  #variedRuns = 0;
  #variedRepeats = 0;

  /** `stepCounts` is a Map from each user to the number of that user's steps. */
  constructor(stepCounts, ordersMax, seed) {
    this.stepCounts = stepCounts;
    this.ordersMax = ordersMax;
    this.repeatsMax = Math.max(Number(ordersMax), REPEATS_MIN);
    this.choose = chooser(seed);
    this.tree = new DelayTree([...stepCounts.keys()], this.choose);
  }

  get bound() {
    return this.tree.bound;
  }

  /** Return, for each number of delayed messages from 0, the number of forced failures up to which all orders have run. */
  failureBounds(failuresMax) {
    return Array.from({ length: DELAYS_MAX + 1 }, (_, delays) => this.tree.failureBound(delays, failuresMax));
  }

  get isDone() {
    return this.tree.isDone;
  }

  get isSpent() {
    return this.#seen.size + 1 > this.ordersMax || this.#repeats >= this.repeatsMax;
  }

  async runNext(world) {
    const isHalfSpent = 2 * this.#seen.size >= this.ordersMax || 2 * this.#repeats >= this.repeatsMax;
    // The serial order with each single failure may take more than half.
    const mayVary = isHalfSpent && this.tree.failureBound(0, 1) >= 1;
    const isVaried = mayVary && this.#variedRepeats < Math.max(VARIED_REPEATS_MIN, this.#variedRuns / 3);
    const order = fingerprint(
      await (isVaried ? runVaried(world, this.stepCounts, this.choose, this.#variedRuns) : this.tree.runNext(world)),
    );
    const isRepeat = this.#seen.has(order);
    this.#seen.add(order);
    if (isRepeat) this.#repeats++;
    if (isVaried) this.#variedRuns++;
    if (isVaried && isRepeat) this.#variedRepeats++;
    return !isRepeat;
  }
}
