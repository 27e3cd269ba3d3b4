// Runs one search over states, and replays its failures on the real chains, as shardnet.testing.orders.findings does in Python.
import { printable } from "./errors.js";
import { isFailedAssert } from "./order-failures.js";
import { replayOf } from "./order-replays.js";
import { numbered } from "./order-report.js";
import { allSteps } from "./order-run.js";
import { refusal } from "./order-session.js";

const ONLY_HERE = "In every order of this search, but not on the real chains";
const ASSERT_WITH_EQUAL_TIMES =
  "Caution: a Solidity assert fails in this order of the search, but not on the real chains. It may need equal timestamps:";

/**
 * Run a search. Return the `error` that says why it could not run, or else its `report` and the `lines` of its summary.
 * `replays` are the orders that fail in the model, as they have run on the real chains.
 * `asserts` are the same for failed Solidity asserts. Those of both that fail a check or step there are `confirmed`.
 * `modelError` is the error of the assertion that fails in the first of `replays`. It may stem from another order.
 */
export async function find(closures, session, run, options, show) {
  const start = await run.save();
  const reply = await closures.search(session, options, show);
  await run.restore(start); // A step that outlasts the time limit reaches the real chains.
  const { report } = reply;
  if (!report) return { error: reply.refusal ? refusal(reply.refusal) : unrepeatable(closures.describe(reply.unrepeatable)) };
  show("explore: replaying on the real chains");
  const replays = [];
  for (const moves of report.failures) replays.push(await replay(run, moves));
  const isComplete = report.ending === "complete";
  const lines = [...report.summary.map(printable), ...(isComplete ? futileSteps(run, closures, report) : [])];
  const asserts = [];
  for (const moves of report.asserts) {
    asserts.push(await replay(run, moves));
    lines.push(assertCaution(run, asserts.at(-1), moves.length, report.readsTime && !closures.advancesClock));
  }
  const confirmed = [...replays, ...asserts].filter(({ failure }) => failure);
  return {
    report,
    lines: [...new Set(lines)],
    isComplete,
    replays,
    asserts,
    confirmed,
    mergingAdvice: mergingAdvice(run, options, report),
    modelError: closures.errors.get(report.firstAssertion),
  };
}

/** Return a list with a sentence for the error at a limit, if states with adapters could merge more. */
function mergingAdvice(run, { mergeAdapterStates }, { unmergedBecause }) {
  if (unmergedBecause) return [`States with adapters could not merge fully, because ${printable(unmergedBecause)}.`];
  if (mergeAdapterStates || ![...run.order.backlog.adapters].length) return [];
  return ["If the scenario uses an adapter, first pass mergeAdapterStates: true, which leaves far fewer states."];
}

/** Return the caution for an order in which a Solidity `assert` has failed in the model, in move `moveCount` or later. */
function assertCaution(run, order, moveCount, mayNeedEqualTimes) {
  const option = `replay: ${JSON.stringify(replayOf(order, run.users))}`;
  const at = order.lines.findIndex((line, index) => index + 1 >= moveCount && isFailedAssert(line));
  if (at < 0 && mayNeedEqualTimes) return [ASSERT_WITH_EQUAL_TIMES, ...numbered(order)].join("\n");
  if (at < 0) return `Caution: a Solidity assert fails in the search, but not on the real chains, with ${option}.`;
  const line = order.lines[at];
  return `Caution: a Solidity assert fails in line ${at + 1} of ${option}: ${line.slice(0, line.lastIndexOf(", which "))}.`;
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

/** Yield a line for each step that always reverts in the model, and then for each that never does anything there. */
function* futileSteps(run, closures, { succeededSteps, busySteps }) {
  const [succeeded, busy] = [succeededSteps, busySteps].map((steps) => steps.map(([user, step]) => closures.stepId(user, step)));
  for (const { id, line } of allSteps(run.users)) {
    if (!closures.reasons.has(id) || succeeded.includes(id)) continue;
    const scope = run.reverts.get(id) === null ? ONLY_HERE : "In every order";
    yield `${scope}, ${line}, which reverts: ${closures.reasons.get(id).join(", or ")}`;
  }
  for (const { id, line } of allSteps(run.users)) {
    if (!succeeded.includes(id) || busy.includes(id)) continue;
    yield run.idle.get(id) ? `In every order, ${run.idle.get(id)}` : `${ONLY_HERE}, ${line}, which sends no transaction`;
  }
}

function unrepeatable(subject) {
  return new Error(`${subject} had two different results in the same state: let it use no variable, cache, clock or random value.`);
}
