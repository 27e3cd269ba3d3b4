// Chooses the orders of the random search, as shardnet.testing.orders.tree does in Python.
// A move is a user's step, a delivery or a job. Moves on different shards commute, and sleep sets skip orders that differ only in such moves.
// Each order is drawn at random from those that have not run yet. So a small budget gives a sample, and a large one gives every order.
import { hexToNumber, keccak256, slice, stringToHex } from "viem";
import { weighted } from "./order-forced.js";

/** Return a function that picks one of several moves at random. A seed always picks the same ones. */
export function chooser(seed) {
  let draws = 0;
  return (choices) => choices[hexToNumber(slice(keccak256(stringToHex(`${seed} ${draws++}`)), 0, 4)) % choices.length];
}

/** Throw unless the same moves are ready as after the same beginning of an earlier order. */
export function requireSameMoves(earlier, ready) {
  if (String([...earlier]) === String([...ready])) return;
  throw new Error("The steps sent different messages when explore() repeated them: make each step depend only on chain state.");
}

/** The orders that continue one sequence of moves. Maps of moves give each move's shard, or null if it commutes with nothing. */
export class OrderTree {
  ready = null;
  children = new Map();
  isDone = false;

  /**
   * `asleep` has the moves that need not run next, because other branches cover the orders that would follow.
   * `conflicts` has, for each move that is asleep or has a child, the moves on other shards with which it does not commute.
   */
  constructor(asleep = new Map(), conflicts = new Map()) {
    this.asleep = asleep;
    this.conflicts = conflicts;
  }

  /** Run moves until a new order is complete, and return true. Return false if no order was left. */
  async runNext(world, choose) {
    const ready = world.ready();
    if (this.ready) requireSameMoves(this.ready, ready);
    this.ready = ready;
    let isFound = !ready.size;
    for (let choices; !isFound && (choices = this.#choices()).length;) {
      const move = choose(weighted(choices));
      // Only sleeping moves lead to a dead end, and none can follow a new node's first choice unless it sleeps already.
      const saved = choices.length > 1 && (this.asleep.size || this.children.size) ? await world.save() : null;
      this.conflicts.set(move, await world.run(move) ?? []);
      isFound = await this.#child(move).runNext(world, choose);
      if (!isFound && saved) await world.restore(saved);
    }
    this.isDone = !this.#choices().length;
    return isFound;
  }

  #choices() {
    return [...this.ready.keys()].filter((move) => !this.asleep.has(move) && !this.children.get(move)?.isDone);
  }

  #child(move) {
    if (!this.children.has(move)) {
      const covered = [...this.asleep, ...[...this.ready].filter(([other]) => this.children.has(other))], own = this.ready.get(move);
      const commutes = (other) => !this.conflicts.get(move).includes(other) && !this.conflicts.get(other).includes(move);
      const asleep = covered.filter(([other, shard]) => own !== null && shard !== null && shard !== own && commutes(other));
      this.children.set(move, new OrderTree(new Map(asleep), new Map(asleep.map(([other]) => [other, this.conflicts.get(other)]))));
    }
    return this.children.get(move);
  }
}
