// Runs all orders, those with the fewest delayed messages first. shardnet.testing.orders.delays explains the search.
//
// A branch stands for the orders that begin with `prefix`, and then delay the moves in `asleep`. `delayed` has the origins of all moves
// that were delayed so far, and `length` is the total length of those delays. `changesTurns` is true if a step is among them.
// A branch `isDormant` until a run has shown a rival of its move. If it forces a failure after the prefix, `failing` has that move's
// `name` and `ready`. `failures` counts all its forced failures.
import { failureOf, plain, variants } from "./order-forced.js";
import { commute, compareRanks, play, serialMoves } from "./order-schedules.js";
import { requireSameMoves } from "./order-tree.js";

/** The highest number of delayed messages for which coverage is proved. */
export const DELAYS_MAX = 2;

const isBounded = (branch) => !branch.changesTurns && branch.delayed.size <= DELAYS_MAX;

/** Lower ranks run first. A failure counts like a delay, but goes first. Short delays go before longer ones. */
const rankOf = (branch) => [
  Number(!isBounded(branch)),
  branch.delayed.size + branch.failures,
  branch.delayed.size,
  Number(branch.isDormant),
  branch.length,
];

const keyOf = (moves) => moves.map(({ name }) => name).join();

/** The branches that have yet to run. A run may repeat an equivalent order. */
export class DelayTree {
  /** Keyed by the names of the prefix and of the move that the branch delays or forces. */
  #branches = new Map([
    ["", { prefix: [], asleep: [], delayed: new Set(), length: 0, changesTurns: false, isDormant: false, failures: 0 }],
  ]);

  constructor(users, choose) {
    this.users = users;
    this.choose = choose;
  }

  get isDone() {
    return [...this.#branches.values()].every(({ isDormant }) => isDormant);
  }

  /** All orders with the steps in their listed sequence, at most this many delayed messages and no forced failure have run. */
  get bound() {
    const waiting = [...this.#branches.values()].filter((branch) => isBounded(branch) && !branch.failures);
    return waiting.reduce((bound, { delayed }) => Math.min(bound, delayed.size - 1), DELAYS_MAX);
  }

  /** Return up to how many forced failures all orders have run that have the steps as listed, and at most `delays` delays. */
  failureBound(delays, failuresMax) {
    const waiting = [...this.#branches.values()].filter((branch) => isBounded(branch) && branch.delayed.size <= delays);
    return waiting.reduce((bound, { failures }) => Math.min(bound, failures - 1), failuresMax);
  }

  /** Run the next branch to the end of an order, and return that order. */
  async runNext(world) {
    const branch = this.#take();
    const order = [];
    for (const move of branch.prefix) {
      requireSameMoves(move.ready, world.ready());
      order.push(await play(world, move.name));
    }
    let { asleep } = branch;
    if (branch.failing) {
      requireSameMoves(branch.failing.ready, world.ready());
      order.push(await play(world, branch.failing.name));
      asleep = asleep.filter((each) => commute(each, order.at(-1)));
    } else if (asleep.length) requireSameMoves(asleep.at(-1).ready, world.ready());
    for (;;) {
      const awake = serialMoves(world, this.users).filter((name) => asleep.every((each) => each.name !== name));
      if (!awake.length) break;
      const move = await play(world, awake[0]);
      if (awake.length > 1) {
        this.#branches.set(keyOf([...order, move]), {
          prefix: [...order],
          asleep: [...asleep, move],
          delayed: new Set([...branch.delayed, move.origin]),
          length: branch.length + 1,
          changesTurns: branch.changesTurns || this.users.includes(move.name),
          isDormant: true,
          failures: branch.failures,
        });
      }
      for (const name of variants(move.name, move.ready)) {
        const failing = { name, ready: move.ready };
        const failures = branch.failures + 1;
        this.#branches.set(keyOf([...order, failing]), { ...branch, prefix: [...order], asleep, isDormant: false, failing, failures });
      }
      order.push(move);
      asleep = asleep.filter((each) => commute(each, move));
    }
    // Any moves that are left have met no rival. They may still be the rivals of earlier moves.
    while (world.ready().size) order.push(await play(world, serialMoves(world, this.users)[0]));
    for (const at of order.keys()) {
      const other = this.#branches.get(keyOf(order.slice(0, at + 1)));
      // A job that stayed blocked might be a rival in another order.
      if (other?.isDormant) other.isDormant = !(world.hasBlockedJobs() || hasRival(order.slice(at)));
    }
    return order;
  }

  #take() {
    const open = [...this.#branches].filter(([, branch]) => isBounded(branch) || !branch.isDormant);
    const ranks = open.map(([, branch]) => rankOf(branch));
    const lowest = ranks.reduce((a, b) => (compareRanks(a, b) <= 0 ? a : b));
    const [key, branch] = this.choose(open.filter((_, at) => compareRanks(ranks[at], lowest) === 0));
    this.#branches.delete(key);
    return branch;
  }
}

/** Return whether the end of an order has a move that might run before its first one, and does not commute with it. */
function hasRival(moves) {
  const [first, ...later] = moves;
  // A failure or a cancelled job hides moves, about which nothing is known.
  const hidesMoves = (move, at) =>
    [...move.ready.keys()].some((name) => name !== plain(move.name) && !failureOf(name) && !later[at]?.ready.has(name));
  if (moves.some(hidesMoves)) return true;
  const followers = [first];
  for (const move of later) {
    if (followers.some(({ name, origin }) => plain(move.name) === plain(name) || move.origin.startsWith(`${origin}.`)))
      followers.push(move);
    else if (!commute(move, first)) return true;
  }
  return false;
}
