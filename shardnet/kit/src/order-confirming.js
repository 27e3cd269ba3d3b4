// Runs the searches over states of one test, and decides its result, as shardnet.testing.orders.confirming does in Python.
import { find } from "./order-findings.js";
import { numbered } from "./order-report.js";
import { ClosureRunner } from "./order-states.js";

const FAILED_FIRST = "One of the first orders on the real chains failed, and the search over states did not finish:";
const REAL_ONLY =
  "An order on the real chains failed all the same, so its failure depends on time, on fees, or on state outside the chains.";
const REAL_ONLY_WITH_TIME =
  "An order on the real chains failed all the same. The likely cause is that a contract reads the time, which advances there. " +
  "Otherwise, the failure depends on fees or on state outside the chains.";
const MODEL_ONLY =
  "This order fails in the search, but passes on the real chains, where time and base fees change: " +
  'make the checks independent of those, or use search: "delays".';
const NEEDS_EQUAL_TIMES =
  "Caution: this order fails only if blocks have equal timestamps, as when transactions share a block on a real network:";
const REAL_RISK =
  "This is a real risk, but it does not fail the test, because the order cannot be replayed with equal timestamps on shardnet dev.";
const NEEDS_EXACT_SECONDS = "Caution: this order fails with exactly one second per block, but passes on the real chains:";
const CLOCK_UNCOVERED =
  "Caution: not every order was searched with an advancing clock, so a bug that needs time to pass may remain. " +
  "To search them all, pass advanceClock: true.";
const CLOCK_UNDECIDED =
  "This order fails in the search, but passes on the real chains, so it may need equal timestamps. " +
  "To find out, pass advanceClock: true, which completes the search with one second per block.";
const LIMITS = { time: "secondsMax", memory: "megabytesMax" };

/** Search, and append the replays that fail to `orders`. Throw if there is neither a complete pass nor a real failure. */
export async function searchStates(session, run, orders, options, show) {
  const hasFailed = orders.some(({ failure }) => failure);
  async function search(advancesClock) {
    const found = await find(new ClosureRunner(run, { advancesClock }), session, run, options, show);
    if (found.error || !hasStoppedTooEarly(found, options)) return found;
    return find(new ClosureRunner(run, { advancesClock }), session, run, { ...options, failFast: false }, show);
  }
  const unestimated = { ordersEstimate: null, delayBound: null };
  const first = await search(false);
  if (first.error) {
    if (!hasFailed) throw first.error;
    return { orders: orders.length, isComplete: false, summary: `${FAILED_FIRST}\n${first.error.message}`, ...unestimated };
  }
  const searches = [first];
  let { lines } = first;
  if (hasFailed || first.confirmed.length) {
    if (first.isComplete && !first.replays.length) lines.push(first.report.readsTime ? REAL_ONLY_WITH_TIME : REAL_ONLY);
  } else if (!LIMITS[first.report.ending] && (options.advanceClock || first.report.readsTime)) {
    const second = await search(true);
    lines = judgeBoth(first, second, options.advanceClock);
    if (!second.error) searches.push(second);
  } else {
    requirePass(first, lines);
  }
  const count = orders.length + searches.flatMap(({ replays, asserts }) => [...replays, ...asserts]).length;
  orders.push(...searches.at(-1).confirmed);
  const summary = [...lines, ...(run.gasHint ? [run.gasHint] : []), ...run.mistakes].join("\n");
  const { isComplete, report } = options.advanceClock ? searches.at(-1) : first;
  return { orders: count, isComplete, summary, ...unestimated, states: report.states, outcomes: report.outcomes };
}

/** Return whether `failFast` has stopped at a failure that may become a mere caution. A real failure could lie behind it. */
function hasStoppedTooEarly({ report, confirmed }, { advanceClock }) {
  return report.ending === "failure" && !confirmed.length && Boolean(advanceClock || report.readsTime);
}

/** Return the summary of both searches, of which the first has no real failure. Throw if they prove too little. */
function judgeBoth(first, second, isRequested) {
  if (second.error) {
    if (isRequested) throw second.error;
    requirePass(first, first.lines);
    return [...first.lines, `Caution: the search with one second per block did not finish. ${second.error.message}`];
  }
  const lines = [...first.lines, ...second.lines.filter((line) => !first.lines.includes(line))];
  if (second.confirmed.length) return lines;
  if (isRequested) requirePass(second, lines);
  if (second.isComplete && !second.replays.length) {
    return first.replays.length ? [...lines, NEEDS_EQUAL_TIMES, ...modelFailure(first), REAL_RISK] : lines;
  }
  if (first.replays.length && !second.replays.length) {
    throw new Error([...lines, CLOCK_UNDECIDED, ...modelFailure(first)].join("\n"));
  }
  requirePass(first, lines);
  if (second.replays.length) lines.push(NEEDS_EXACT_SECONDS, ...modelFailure(second));
  return second.isComplete ? lines : [...lines, CLOCK_UNCOVERED];
}

/** Return the lines of the smallest order that fails in the model, and its error. */
function modelFailure({ replays, modelError }) {
  return [...numbered(replays[0]), `Then, in this or a similar order: ${modelError}`];
}

/** Throw if a search without a real failure has a failure in its model, or has reached a limit. */
function requirePass(found, lines) {
  if (found.replays.length) throw new Error([...lines, MODEL_ONLY, ...numbered(found.replays[0])].join("\n"));
  const option = LIMITS[found.report.ending];
  if (!option) return;
  const remedy = `use fewer users, steps or forced failures, raise ${option}, or sample it with search: "delays"`;
  throw new Error([found.lines[0], `The scenario is too large, so nothing is proven: ${remedy}.`, ...found.mergingAdvice].join("\n"));
}
