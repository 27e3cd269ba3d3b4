// Turns the report of a search over states into a result, and replays its failures, as shardnet.testing.orders.confirming does in Python.
import { printable } from "./errors.js";
import { numbered } from "./order-report.js";
import { allSteps } from "./order-run.js";
import { refusal } from "./order-session.js";
import { ClosureRunner } from "./order-states.js";

const FAILED_FIRST = "One of the first orders on the real chains failed, and the search over states did not finish:";
const REAL_ONLY =
  "An order on the real chains failed all the same, so its failure depends on time, on fees, or on state outside the chains.";
const MODEL_ONLY =
  "This order fails in the search, but passes on the real chains, where time and base fees change: " +
  'make the checks independent of those, or use search: "delays".';
const LIMITS = { time: "secondsMax", memory: "megabytesMax" };

/** Search, and append the replays that fail to `orders`. Throw if there is neither a complete pass nor a real failure. */
export async function searchStates(session, run, orders, options, show) {
  const hasFailed = orders.some(({ failure }) => failure);
  const closures = new ClosureRunner(run);
  const start = await run.save();
  const reply = await closures.search(session, options, show);
  await run.restore(start); // A step that outlasts the time limit reaches the real chains.
  const { report } = reply;
  if (!report) {
    const error = reply.refusal ? refusal(reply.refusal) : unrepeatable(closures.describe(reply.unrepeatable));
    if (!hasFailed) throw error;
    return {
      orders: orders.length,
      isComplete: false,
      summary: `${FAILED_FIRST}\n${error.message}`,
      ordersEstimate: null,
      delayBound: null,
    };
  }
  show("explore: replaying on the real chains");
  const replays = [];
  for (const moves of report.failures) replays.push(await replay(run, moves));
  const confirmed = replays.filter(({ failure }) => failure);
  const lines = report.summary.map(printable);
  if (!confirmed.length && !hasFailed) {
    if (replays.length) throw new Error([...lines, MODEL_ONLY, ...numbered(replays[0])].join("\n"));
    if (LIMITS[report.ending]) throw new Error([lines[0], tooLarge(LIMITS[report.ending])].join("\n"));
  }
  const isComplete = report.ending === "complete";
  if (isComplete && hasFailed && !replays.length) lines.push(REAL_ONLY);
  if (isComplete) lines.push(...futileSteps(run, closures, report));
  const summary = [...lines, ...(run.gasHint ? [run.gasHint] : []), ...run.mistakes].join("\n");
  const count = orders.length + replays.length;
  orders.push(...confirmed);
  return { orders: count, isComplete, summary, ordersEstimate: null, delayBound: null, states: report.states, outcomes: report.outcomes };
}

async function replay(run, moves) {
  const start = await run.save();
  for (const move of moves) {
    const name = nameOf(run, move);
    if (run.ready().has(name)) await run.run(name);
  }
  const order = await run.follow([], []);
  await run.restore(start);
  return order;
}

/** Return the name that a move of `dev` has at the present point of the order. */
function nameOf(run, move) {
  if (move.kind === "step") return [...run.steps.keys()][move.user];
  const isJob = ({ shard, adapter, number }) =>
    shard === move.shard && adapter.toLowerCase() === move.adapter && Number(number) === move.number;
  const name = move.kind === "job" ? [...run.order.backlog.jobs.values()].find(isJob)?.origin.name : `${move.source}>${move.destination}`;
  return move.failure ? `${name}>${move.failure}` : name;
}

/** Return the cautions of the real orders about steps, as far as they hold in all states. */
function futileSteps(run, closures, { succeededSteps, busySteps }) {
  const [succeeded, busy] = [succeededSteps, busySteps].map((steps) => steps.map(([user, step]) => closures.stepId(user, step)));
  const reverting = allSteps(run.users).filter(({ id }) => run.reverts.get(id) && !succeeded.includes(id) && closures.reasons.has(id));
  const lines = [
    ...reverting.map(({ id, line }) => `${line}, which reverts: ${closures.reasons.get(id).join(", or ")}`),
    ...[...run.idle].filter(([id, line]) => line && !busy.includes(id)).map(([, line]) => line),
  ];
  return new Set(lines.map((line) => `In every order, ${line}`));
}

function unrepeatable(subject) {
  return new Error(`${subject} had two different results in the same state: let it use no variable, cache, clock or random value.`);
}

function tooLarge(option) {
  const remedy = `use fewer users, steps or forced failures, raise ${option}, or sample it with search: "delays"`;
  return `The scenario is too large, so nothing is proven: ${remedy}.`;
}
