// The summary of a search, and the report of a failing order, as in shardnet.testing.orders.report.
import { everyOrder, failingMessages } from "./order-cautions.js";
import { describeEstimate, estimateOrders } from "./order-count.js";
import { asError } from "./order-failures.js";
import { forcedIn } from "./order-forced.js";
import { replayOf, skippedSteps } from "./order-replays.js";
import { allSteps } from "./order-run.js";

const RECOMMENDATION = 'A random sample can miss even the serial order: use search: "states", which covers every order.';
/** The claim for each bound. */
const COVERAGE = [
  "Covered the serial order. Orders with delayed messages or other turns were at most sampled.",
  "Covered every order with at most 1 delayed message and the steps in their listed sequence. Others were at most sampled.",
  "Covered every order with at most 2 delayed messages and the steps in their listed sequence. Others were at most sampled.",
];
const SCOPES = ["the serial order", "every order with at most 1 delayed message", "every order with at most 2 delayed messages"];
const NONE_COULD_FAIL = "No message could fail, so no failure was tested: only calls, callbacks and jobs can.";

export class OrderFailed extends Error {
  name = "OrderFailed";

  constructor(exploration, order, users, notes, others = []) {
    const { lines } = order;
    const { error } = order.failure;
    const steps = allSteps(users);
    const leftOut = skippedSteps(order, users).map(({ line }) => line);
    const replay = replayOf(order, users);
    const forced = forcedIn(order).length ? `, with ${counted(forcedIn(order).length, "forced failure")}` : "";
    const heading = `Shortest failing order${exploration.isComplete ? "" : " found"}${forced}:`;
    const omission = leftOut.length ? [`Left out ${leftOut.length} of ${steps.length} steps: ${leftOut.join(", ")}.`] : [];
    const ending = [
      `Then: ${error.name}: ${error.message.trim()}`,
      ...omission,
      ...notes,
      `Repeat it with replay: ${JSON.stringify(replay)}`,
    ];
    super([exploration.summary, heading, ...numbered(order), ...ending, ...others].join("\n"), { cause: error });
    Object.assign(this, { exploration, lines, leftOut, replay });
  }
}

const counted = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;

export const errorLine = ({ failure: { error } }) => `${error.name}: ${error.message.trim().split("\n")[0]}`;

/** Return an order's lines as a report shows them. */
export function numbered({ lines, deliveries, activities }) {
  const labels = activities.map(({ isIdle }, at) => (isIdle ? "sent no transaction" : deliveries[at]?.label));
  return lines.map((line, at) => `  ${at + 1}. ${line}${labels[at] ? `  [${labels[at]}]` : ""}`);
}

/** Return an error that has ended the search, after adding the current order and the first failure among the earlier `orders`. */
export function withOrder(thrown, { order, running, users }, orders) {
  if (thrown instanceof OrderFailed || !order) return thrown;
  const lines = numbered(order);
  if (running) lines.push(`  ${lines.length + 1}. ${running.line}`);
  if (lines.length) {
    lines.unshift("explore() stopped in this order:");
    lines.push(`Repeat it with replay: ${JSON.stringify(replayOf(order, users, running && !order.recovery ? [running] : []))}`);
  }
  const failed = orders.find(({ failure }) => failure);
  if (failed) lines.push(`An earlier order failed: ${errorLine(failed)}`, `  replay: ${JSON.stringify(replayOf(failed, users))}`);
  const error = asError(thrown);
  const message = [error.message, ...lines].join("\n");
  // Test runners print the stack, which has its own copy of the message. Some errors, such as a DOMException, have no setters.
  Reflect.defineProperty(error, "stack", { value: error.stack?.replace(error.message, () => message), writable: true });
  Reflect.defineProperty(error, "message", { value: message, writable: true });
  return error;
}

/** Return the lines about further failures. `found` has an example of each, with the `count` of orders that failed like it. */
export function otherFailures(found, unnamed, users) {
  const lines = found.flatMap((order) => {
    const { location } = order.failure;
    return [
      `  ${counted(order.count, "order")}${location ? ` at ${location}` : ""}: ${errorLine(order)}`,
      `    replay: ${JSON.stringify(replayOf(order, users))}`,
    ];
  });
  return found.length ? ["Other failures:", ...lines, ...(unnamed ? [`  And ${unnamed} more.`] : [])] : [];
}

function forcedCount(orders) {
  const counts = orders.map((order) => forcedIn(order).length).filter(Boolean);
  const most = counts.reduce((a, b) => Math.max(a, b), 1);
  return `${counts.length || "None"} had ${most === 1 ? "a forced failure" : `up to ${most} forced failures`}.`;
}

/** Return a claim for each number of delays that has covered more forced failures than the next higher one. */
function coverageWithFailures(bound, failureBounds) {
  const lines = failureBounds.slice(0, bound + 1).flatMap((failures, delays) => {
    if (delays < bound && failures <= failureBounds[delays + 1]) return [];
    const budget = failures ? `With at most ${counted(failures, "forced failure")}` : "Without forced failures";
    return `${budget}, covered ${SCOPES[delays]}${delays ? " and the steps in their listed sequence" : ""}.`;
  });
  return [...lines, "Other orders were at most sampled."];
}

function coverage(delayBound, failureBounds) {
  if (delayBound === null) return [RECOMMENDATION];
  return failureBounds ? coverageWithFailures(delayBound, failureBounds) : [COVERAGE[delayBound]];
}

/** Return the outcome of a search. `failureBounds` is that of a `DelaySearch`. */
export function summarize(run, orders, ending, { seed, delayBound = null, failureBounds, cautions = [] }) {
  const skipped = orders[0].leftOut.length;
  const triesFailures = run.failuresMax > 0 && ending !== "replay";
  const hasFailures = triesFailures && run.couldFail;
  const blocked = run.blockedJobs(orders.filter((order) => !forcedIn(order).length));
  const futile = [...run.reverts.values(), ...run.idle.values()];
  const failed = orders.filter(({ failure }) => failure).length;
  const scopes = {
    complete: "all that are distinct",
    sample: delayBound === null ? `not all: raise ordersMax or change seed: ${seed}` : "limited by ordersMax",
    failure: "stopped at the first failure",
    replay: skipped ? `a replay that skips ${counted(skipped, "step")}` : "a replay",
  };
  const ordersEstimate = ending === "sample" && delayBound === null ? estimateOrders(orders.map(({ choices }) => choices)) : null;
  const summary = [
    `Ran ${counted(orders.length, "order")} (${scopes[ending]}), and ${failed || "none"} failed.${hasFailures ? ` ${forcedCount(orders)}` : ""}`,
    ...(ordersEstimate === null ? [] : [describeEstimate(ordersEstimate, orders.length)]),
    ...(ending === "sample" ? coverage(delayBound, hasFailures ? failureBounds : null) : []),
    ...(ending === "replay" ? [] : failingMessages(orders)),
    ...(triesFailures && !run.couldFail ? [NONE_COULD_FAIL] : []),
    ...[...new Set(blocked)].map((line) => `${everyOrder(orders)}, ${line}`),
    ...[...new Set(futile)].filter(Boolean).map((line) => `In every order, ${line}`),
    ...(run.gasHint ? [run.gasHint] : []),
    ...cautions,
    ...run.mistakes,
  ].join("\n");
  return { orders: orders.length, isComplete: ending === "complete", summary, ordersEstimate, delayBound };
}
