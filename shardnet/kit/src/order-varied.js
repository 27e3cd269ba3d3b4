// Draws orders with other turns, and with longer and more delays, as shardnet.testing.orders.varied does in Python.
// A step often reverts until its user's earlier messages have arrived. So most steps here wait for those, while other users act.
import { variants } from "./order-forced.js";
import { play, serialMoves } from "./order-schedules.js";

/** Successive orders use these percentages of delayed messages, and of hasty steps, which do not wait for their user's messages. */
const MIXES = [
  [50, 0],
  [100, 100],
  [10, 0],
  [100, 0],
  [25, 25],
  [60, 100],
];
/** Successive orders fail this share of the messages that can fail. Low shares let a failure reach the last messages. */
const FAILURE_PERCENTS = [20, 5, 40, 10, 0];
/** A delay ends at one of several times between two steps, so that delayed messages also overtake each other. */
const TICKS_PER_TURN = 4;

const range = (length) => [...Array(length).keys()];

/** Run the drawn order with this number, and return it. Each move gets a time, and the earliest ready one runs. */
export async function runVaried(world, stepCounts, choose, number) {
  const turns = drawTurns(stepCounts, choose);
  const [delayedPercent, hastyPercent] = MIXES[number % MIXES.length];
  const hasty = turns.filter(() => choose(range(100)) < hastyPercent);
  const times = new Map(turns.map((step, at) => [step, at * TICKS_PER_TURN]));
  const delays = range((turns.length + 1) * TICKS_PER_TURN).map((ticks) => ticks + 1);
  const order = [];
  let now = 0;
  while (world.ready().size) {
    const moves = serialMoves(world, [...stepCounts.keys()]).map((name) => ({ name, origin: world.originOf(name) }));
    for (const { origin } of moves) {
      if (!times.has(origin)) times.set(origin, choose(range(100)) < delayedPercent ? now + choose(delays) : -1);
    }
    const waiting = world.waitingUsers();
    const due = moves.filter(({ name, origin }) => !waiting.has(name) || hasty.includes(origin));
    const move = due.reduce((a, b) => (times.get(a.origin) <= times.get(b.origin) ? a : b));
    now = Math.max(now, times.get(move.origin));
    const failing = variants(move.name, world.ready());
    const fails = failing.length > 0 && choose(range(100)) < FAILURE_PERCENTS[number % FAILURE_PERCENTS.length];
    order.push(await play(world, fails ? choose(failing) : move.name));
  }
  return order;
}

/** Return the origins of all steps in a drawn sequence: one user after another, in rounds, or mixed. */
function drawTurns(stepCounts, choose) {
  const style = choose(["users", "rounds", "mixed", "mixed"]);
  const taken = new Map([...stepCounts.keys()].map((name) => [name, 0]));
  const turns = [];
  let user = null;
  for (;;) {
    let left = [...stepCounts].flatMap(([name, count]) => Array(count - taken.get(name)).fill(name));
    if (!left.length) return turns;
    if (style === "rounds") {
      const fewest = Math.min(...left.map((name) => taken.get(name)));
      left = left.filter((name) => taken.get(name) === fewest);
    }
    if (style !== "users" || !left.includes(user)) user = choose(left);
    taken.set(user, taken.get(user) + 1);
    turns.push(`${user}>${taken.get(user)}`);
  }
}
