// Runs all orders, those with the fewest delayed messages first. shardnet.testing.orders.delays explains the search.
//
// A branch stands for the orders that begin with `prefix`, and then delay the moves in `asleep`. `delayed` has the origins of all moves
// that were delayed so far, and `length` is the total length of those delays. `changesTurns` is true if a step is among them.
// A branch `isDormant` until a run has shown a rival of its move.
import { commute, compareRanks, play, serialMoves } from "./order-schedules.js";
import { requireSameMoves } from "./order-tree.js";

/** The highest number of delayed messages for which coverage is proved. */
const DELAYS_MAX = 2;

const isBounded = (branch) => !branch.changesTurns && branch.delayed.size <= DELAYS_MAX;

/** Lower ranks run first. Every message gets a short delay before any gets a longer one. */
const rankOf = (branch) => [Number(!isBounded(branch)), branch.delayed.size, Number(branch.isDormant), branch.length];

const keyOf = (moves) => moves.map(({ name }) => name).join();

/** The branches that have yet to run. A run may repeat an equivalent order. */
export class DelayTree {
  /** Keyed by the names of the prefix and of the move that the branch delays. */
  #branches = new Map([["", { prefix: [], asleep: [], delayed: new Set(), length: 0, changesTurns: false, isDormant: false }]]);

  constructor(users, choose) {
    this.users = users;
    this.choose = choose;
  }

  get isDone() {
    return [...this.#branches.values()].every(({ isDormant }) => isDormant);
  }

  /** All orders with the steps in their listed sequence, and with at most this many delayed messages, have run. */
  get bound() {
    return [...this.#branches.values()].filter(isBounded).reduce((bound, { delayed }) => Math.min(bound, delayed.size - 1), DELAYS_MAX);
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
    if (asleep.length) requireSameMoves(asleep.at(-1).ready, world.ready());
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
        });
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
  const hidesMoves = (move, at) => [...move.ready.keys()].some((name) => name !== move.name && !later[at]?.ready.has(name));
  if (moves.some(hidesMoves)) return true;
  const followers = [first];
  for (const move of later) {
    if (followers.some(({ name, origin }) => move.name === name || move.origin.startsWith(`${origin}.`))) followers.push(move);
    else if (!commute(move, first)) return true;
  }
  return false;
}
