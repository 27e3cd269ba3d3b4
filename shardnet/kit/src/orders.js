// Runs the steps of several users and their messages in the orders that a network could choose, and reports those that fail.
import { holdMessages } from "./holding.js";
import { describeTrees } from "./order-activity.js";
import { failingMessages } from "./order-cautions.js";
import { describeEstimate, estimateOrders } from "./order-count.js";
import { progressLine } from "./order-progress.js";
import { OrderRun, allSteps } from "./order-run.js";
import { Shrinker } from "./order-shrink.js";
import { OrderTree, chooser } from "./order-tree.js";

/** Maximum number of distinct failures that a report names. */
const FAILURES_MAX = 4;
const NONE_PASSED = "No order passed, so no step was left out. The bug may not depend on the order.";
const NOT_REPEATED = "The order did not fail when it ran again, so it has no call trees: keep no state outside the chains in steps and checks.";

export class OrderFailed extends Error {
  name = "OrderFailed";

  constructor(exploration, order, users, notes, others = []) {
    const { lines, deliveries, activities, failure: { error } } = order, steps = allSteps(users);
    const leftOut = skippedSteps(order, users).map(({ line }) => line), replay = replayOf(order, users);
    const heading = exploration.isComplete ? "Shortest failing order:" : "Shortest failing order found:";
    const labels = activities.map(({ isIdle }, at) => (isIdle ? "sent no transaction" : deliveries[at]?.label));
    const numbered = lines.map((line, at) => `  ${at + 1}. ${line}${labels[at] ? `  [${labels[at]}]` : ""}`);
    const omission = leftOut.length ? [`Left out ${leftOut.length} of ${steps.length} steps: ${leftOut.join(", ")}.`] : [];
    const ending = [`Then: ${error.name}: ${error.message.trim()}`, ...omission, ...notes, `Repeat it with replay: ${JSON.stringify(replay)}`];
    super([exploration.summary, heading, ...numbered, ...ending, ...others].join("\n"), { cause: error });
    Object.assign(this, { exploration, lines, leftOut, replay });
  }
}

export async function explore(clients, users, invariant, {
  ordersMax = 100, seed = 0, replay, failFast = false, shrink = true, keep = false, trace, explorer, ...options
} = {}) {
  validate(clients, users, invariant, ordersMax);
  const request = (method, ...params) => clients[0].request({ method, params });
  if (!await request("dev_getAutomine") || await request("dev_getIntervalMining")) {
    throw new Error("explore() cannot run with manual or interval mining: use shardnet dev with automine and without --block-time.");
  }
  const snapshot = await request("evm_snapshot"), isReplay = replay !== undefined;
  const progress = progressLine();
  let isKept = false;
  try {
    await holdMessages(clients);
    // A search would bury its report under thousands of transactions, so only a replay prints them.
    await request("anvil_setLoggingEnabled", isReplay);
    const run = new OrderRun(clients, new Map(Object.entries(users)), { ...options, invariant });
    await run.start();
    const [orders, ending] = isReplay
      ? [[await run.follow(...parseReplay(run.users, replay))], "replay"]
      : await search(run, { ordersMax, seed, failFast }, progress.show);
    const exploration = summarize(orders, ending, seed, [...run.reverts.values(), ...run.idle.values()]);
    const groups = byAssertion(orders);
    if (!groups.length) {
      progress.show("");
      console.log(exploration.summary);
      return exploration;
    }
    const shrinker = new Shrinker(run, progress.show);
    const shrunk = [];
    for (const [order] of groups.slice(0, FAILURES_MAX)) shrunk.push(shrink && !isReplay ? await shrinker.shrink(order, orders) : order);
    const [first, ...rest] = shrunk.map((order, at) => ({ ...(order ?? groups[at][0]), count: groups[at].length })).sort(byLength);
    const others = otherFailures(rest, groups.length - shrunk.length, run.users);
    progress.show("explore: tracing the failing order");
    const again = isReplay || !(trace || keep) ? first : await runAgain(run, first);
    if (!again) others.push(NOT_REPEATED);
    if (again && trace) others.push(...await describeTrees(clients, again, trace));
    isKept = Boolean(again && keep);
    if (isKept) others.push(kept(explorer));
    throw new OrderFailed(exploration, first, run.users, shrunk[0] ? [] : [NONE_PASSED], others);
  } finally {
    progress.close();
    if (!isKept) await request("evm_revert", snapshot);
    await request("anvil_setLoggingEnabled", true);
  }
}

/** Run a failing order, and leave the chains in its state. Return null unless it fails again after the same moves. */
async function runAgain(run, { moves, leftOut }) {
  const again = await run.follow(moves.map(({ name }) => name), leftOut).catch(() => null);
  return again?.failure && JSON.stringify(again.moves) === JSON.stringify(moves) ? again : null;
}

function kept(explorer) {
  const remedy = explorer
    ? `The explorer is at ${explorer} while the network runs. To outlast the test, start shardnet dev, and use connect().`
    : "Look at them in the explorer.";
  return `The chains stay in this state, and messages stay held. ${remedy}`;
}

const counted = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;

const byLength = (a, b) => a.moves.length - b.moves.length;

const skippedSteps = ({ leftOut }, users) => allSteps(users).filter(({ id }) => leftOut.includes(id));

const replayOf = (order, users) => [...order.moves.map(({ name }) => name), ...skippedSteps(order, users).map(({ id }) => `skip>${id}`)].join(",");

/** Group the failing orders by the assertion that failed. Shorter orders come first, within a group and among the groups. */
function byAssertion(orders) {
  const groups = new Map();
  for (const order of orders.filter(({ failure }) => failure).sort(byLength)) {
    if (!groups.has(order.failure.assertion)) groups.set(order.failure.assertion, []);
    groups.get(order.failure.assertion).push(order);
  }
  return [...groups.values()];
}

/** Return the lines about further failures. `found` has an example of each, with the `count` of orders that failed like it. */
function otherFailures(found, unnamed, users) {
  const lines = found.flatMap((order) => {
    const { error, location } = order.failure, text = `${error.name}: ${error.message.trim().split("\n")[0]}`;
    return [`  ${counted(order.count, "order")}${location ? ` at ${location}` : ""}: ${text}`, `    replay: ${JSON.stringify(replayOf(order, users))}`];
  });
  return found.length ? ["Other failures:", ...lines, ...(unnamed ? [`  And ${unnamed} more.`] : [])] : [];
}

function summarize(orders, ending, seed, futileSteps) {
  const skipped = orders[0].leftOut.length, failed = orders.filter(({ failure }) => failure).length;
  const scopes = {
    complete: "all that are distinct",
    sample: `not all: raise ordersMax or change seed: ${seed}`,
    failure: "stopped at the first failure",
    replay: skipped ? `a replay that skips ${counted(skipped, "step")}` : "a replay",
  };
  const ordersEstimate = ending === "sample" ? estimateOrders(orders.map(({ choices }) => choices)) : null;
  const summary = [
    `Ran ${counted(orders.length, "order")} (${scopes[ending]}), and ${failed || "none"} failed.`,
    ...(ordersEstimate === null ? [] : [describeEstimate(ordersEstimate, orders.length)]),
    ...(ending === "replay" ? [] : failingMessages(orders)),
    ...[...new Set(futileSteps)].filter(Boolean).map((line) => `In every order, ${line}`),
  ].join("\n");
  return { orders: orders.length, isComplete: ending === "complete", summary, ordersEstimate };
}

function validate(clients, users, invariant, ordersMax) {
  if (!(ordersMax >= 1)) throw new RangeError("ordersMax must be at least 1.");
  if (typeof invariant !== "function") throw new TypeError("Pass the invariant as a function, after the users.");
  for (const [user, steps] of Object.entries(users)) {
    if (!Array.isArray(steps) || !steps.every((step) => typeof step?.run === "function" && step.name)) {
      throw new TypeError('`users` has the wrong type: give a list of steps for each user, as in { alice: [{ name: "pays", run: pay }] }.');
    }
    if (!/^[^,>]+$/.test(user)) throw new RangeError(`The user name "${user}" is empty or contains "," or ">": choose another name.`);
    const wrong = steps.find(({ shard }) => !Number.isInteger(shard ?? 0) || !clients[shard ?? 0]);
    if (wrong) throw new RangeError(`The step "${wrong.name}" of ${user} names the unknown shard ${wrong.shard}: use 0 to ${clients.length - 1}.`);
  }
}

/** Return at most `ordersMax` orders, and why the search ended. The network is restored after each order. */
async function search(run, { ordersMax, seed, failFast }, show) {
  const tree = new OrderTree(), choose = chooser(seed), orders = [];
  let failed = 0;
  while (!tree.isDone) {
    if (failFast && failed) return [orders, "failure"];
    show(`explore: ran ${orders.length} of at most ${ordersMax} orders, ${failed} failed`);
    const start = await run.save(), isFound = await tree.runNext(run, choose);
    // Only finding one more order proves that the budget was too small.
    const isSurplus = isFound && orders.length >= ordersMax;
    if (isFound && !isSurplus) {
      orders.push(await run.finish());
      if (orders.at(-1).failure) failed++;
    }
    await run.restore(start);
    if (isSurplus) return [orders, "sample"];
  }
  return [orders, "complete"];
}

/** Return the moves in `replay`, and the ids of the steps that it leaves out as `skip>USER:NUMBER`. */
function parseReplay(users, replay) {
  const words = replay.split(",").filter(Boolean);
  const leftOut = allSteps(users).map(({ id }) => id).filter((id) => words.includes(`skip>${id}`));
  const moves = words.filter((word) => !leftOut.some((id) => word === `skip>${id}`));
  // A job is named USER>STEP.N, and has no user if it stems from before the order.
  const userOfJob = (move) => move.match(/^([^>]*)>\d+(\.\d+)+$/)?.[1];
  const wrong = moves.find((move) => !/^\d+>\d+$/.test(move) && userOfJob(move) !== "" && !users.has(userOfJob(move) ?? move));
  if (wrong === undefined) return [moves, leftOut];
  const unknown = wrong.startsWith("skip>") ? `step "${wrong.slice("skip>".length)}"` : `user "${userOfJob(wrong) ?? wrong}"`;
  throw new RangeError(`\`replay\` names the unknown ${unknown}: copy \`replay\` from a failed explore() with the same \`users\`.`);
}
