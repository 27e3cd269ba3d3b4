// Runs the steps of several users and their messages in the orders that a network could choose, and reports those that fail.
import { holdMessages } from "./holding.js";
import { describeTrees } from "./order-activity.js";
import { searchStates } from "./order-confirming.js";
import { forcedIn } from "./order-forced.js";
import { progressLine } from "./order-progress.js";
import { failuresIn, runReplay } from "./order-replays.js";
import { OrderFailed, otherFailures, summarize, withOrder } from "./order-report.js";
import { OrderRun } from "./order-run.js";
import { DelaySearch, RandomSearch } from "./order-search.js";
import { beginSession, endSession } from "./order-session.js";
import { Shrinker } from "./order-shrink.js";

export { OrderFailed };

/** Number of orders that run on the real chains before a search over states, to find mistakes in the test. */
const FIRST_ORDERS_MAX = 4;
/** Maximum number of failed assertions that a report names. */
const ASSERTIONS_MAX = 4;
const NONE_PASSED = "No order passed, so no step was left out. The bug may not depend on the order.";
const FORCED_IN_TREES = "The call trees blame a low fee or gas limit for a forced failure. Raising those does not prevent it.";
const NOT_REPEATED =
  "The order did not fail when it ran again, so it has no call trees: keep no state outside the chains in steps and checks.";

const OPTIONS = [
  "search",
  "always",
  "ordersMax",
  "seed",
  "replay",
  "failFast",
  "shrink",
  "retries",
  "keep",
  "abi",
  "abiAt",
  "failuresMax",
  "recover",
  "delayArrivals",
  "secondsMax",
  "megabytesMax",
  "advanceClock",
  "mergeAdapterStates",
];
/** The options that a `Network` adds. `hasStrayCheck` is true if it got a function in place of the options. */
const NETWORK_OPTIONS = ["trace", "explorer", "hasStrayCheck"];

export async function explore(clients, users, invariant, options = {}) {
  const { search = "random", ordersMax = 100, seed = 0, replay, failFast = false, shrink = true, keep = false, trace, explorer } = options;
  validate(clients, users, ordersMax);
  validateOptions(search, invariant, options.always);
  validateStateOptions(search, options);
  validateFailures(options);
  validateLimits(options);
  const isStrict = search !== "random";
  const request = (method, ...params) => clients[0].request({ method, params });
  if (!(await request("dev_getAutomine")) || (await request("dev_getIntervalMining"))) {
    throw new Error("explore() cannot run with manual or interval mining: use shardnet dev with automine and without --block-time.");
  }
  const snapshot = await request("evm_snapshot");
  const isReplay = replay !== undefined;
  const searchesStates = search === "states" && !isReplay;
  const progress = progressLine();
  const failuresMax = isReplay ? failuresIn(String(replay)) : (options.failuresMax ?? 0);
  const run = new OrderRun(clients, new Map(Object.entries(users)), { ...options, invariant, failuresMax });
  const orders = [];
  let isKept = false;
  let session = null;
  let exploration;
  async function cleanUp() {
    progress.close();
    await endSession(clients[0], session);
    if (!isKept) await request("evm_revert", snapshot);
    await request("anvil_setLoggingEnabled", true);
  }

  try {
    await holdMessages(clients);
    // A search would bury its report under thousands of transactions, so only a replay prints them.
    await request("anvil_setLoggingEnabled", isReplay);
    const { id, neverSkips } = await beginSession(clients[0], snapshot, searchesStates);
    session = id;
    await run.start(isReplay || !neverSkips);
    for (const mistake of missingParts(run, options)) run.mistakes.add(mistake);
    if (isReplay) {
      const { order, cautions } = await runReplay(run, replay);
      orders.push(order);
      exploration = summarize(run, orders, "replay", { cautions });
    } else {
      const budget = searchesStates ? Math.min(ordersMax, FIRST_ORDERS_MAX) : ordersMax;
      exploration = await searchOrders(run, orders, { ordersMax: budget, seed, failFast, isStrict }, progress.show);
      if (searchesStates && !run.mistakes.size && !(failFast && byAssertion(orders).length)) {
        exploration = await searchStates(session, run, orders, options, progress.show);
      }
    }
    const groups = byAssertion(orders);
    if (groups.length) {
      const { examples, shrunk } = await shrinkEach(groups, shrink && !isReplay ? new Shrinker(run, progress.show) : null, orders);
      const [first, ...rest] = shrunk.map((order, at) => ({ ...(order ?? examples[at]), count: groups[at].length })).sort(bySize);
      const others = otherFailures(rest, groups.length - shrunk.length, run.users);
      progress.show("explore: tracing the failing order");
      const again = isReplay || !(trace || keep) ? first : await runAgain(run, first);
      if (!again) others.push(NOT_REPEATED);
      if (again && trace && forcedIn(again).length) others.push(FORCED_IN_TREES);
      if (again && trace) others.push(...(await describeTrees(clients, again, trace)));
      isKept = Boolean(again && keep);
      if (isKept) others.push(kept(explorer));
      throw new OrderFailed(exploration, first, run.users, shrunk[0] ? [] : [NONE_PASSED], others);
    }
  } catch (error) {
    // If the network has stopped, the cleanup fails too. That must not hide the order.
    await cleanUp().catch(() => {});
    throw withOrder(error, run, orders);
  }
  await cleanUp();
  if (isStrict && run.mistakes.size) throw new Error(["explore() cannot check what this test describes.", ...run.mistakes].join("\n"));
  console.log(exploration.summary);
  return exploration;
}

/** Run a search on the real chains, append its orders to `orders`, and return its outcome. */
async function searchOrders(run, orders, { ordersMax, seed, failFast, isStrict }, show) {
  const stepCounts = new Map([...run.users].map(([user, own]) => [user, own.length]));
  const chosen = isStrict ? new DelaySearch(stepCounts, ordersMax, seed) : new RandomSearch(ordersMax, seed);
  const ending = await runSearch(run, chosen, orders, { ordersMax, failFast, isStrict }, show);
  const failureBounds = chosen.failureBounds?.(run.failuresMax);
  const exploration = summarize(run, orders, ending, { seed, delayBound: chosen.isDone ? null : chosen.bound, failureBounds });
  if (isStrict && onlyReverts(run, orders)) {
    run.mistakes.add(`Every step reverts, so no message was tested: check the setup and the fees.\n  1. ${orders[0].lines[0]}`);
  }
  return exploration;
}

/** Return the `examples` of the first groups without needless failures, and each of them `shrunk`. A null `shrinker` changes nothing. */
async function shrinkEach(groups, shrinker, orders) {
  const examples = [];
  for (const [order] of groups.slice(0, ASSERTIONS_MAX)) examples.push(shrinker ? await shrinker.unforce(order) : order);
  const shrunk = [];
  for (const order of examples) shrunk.push(shrinker ? await shrinker.shrink(order, orders) : order);
  return { examples, shrunk };
}

/** Return whether each order consists of steps that revert. The summary of the random search names them one by one. */
function onlyReverts({ reverts }, orders) {
  return reverts.size > 0 && [...reverts.values()].every(Boolean) && orders.every(({ moves }) => moves.length === reverts.size);
}

function* missingParts(run, options) {
  if (typeof options === "function" || options.hasStrayCheck) yield "The function after the invariant never runs: pass it as { always }.";
  for (const name of Object.keys(options)) {
    if (![...OPTIONS, ...NETWORK_OPTIONS].includes(name))
      yield `The option ${name} is unknown, and has no effect: use ${OPTIONS.join(", ")}.`;
  }
  if (!run.users.size && !run.ready().size) {
    yield "There are no steps and no messages, so there is nothing to order: give a list of steps for each user.";
  }
  for (const [user, own] of run.users) if (!own.length) yield `The user ${user} has no steps: add some, or remove the user.`;
}

/** Run a failing order, and leave the chains in its state. Return null unless it fails again after the same moves. */
async function runAgain(run, { moves, leftOut }) {
  const again = await run
    .follow(
      moves.map(({ name }) => name),
      leftOut,
    )
    .catch(() => null);
  return again?.failure && JSON.stringify(again.moves) === JSON.stringify(moves) ? again : null;
}

function kept(explorer) {
  const remedy = explorer
    ? `The explorer is at ${explorer} while the network runs. To outlast the test, start shardnet dev, and use connect().`
    : "Look at them in the explorer.";
  return `The chains stay in this state, and messages stay held. ${remedy}`;
}

const bySize = (a, b) => forcedIn(a).length - forcedIn(b).length || a.moves.length - b.moves.length;

/** Group the failing orders by the assertion that failed. Smaller orders come first, within a group and among the groups. */
function byAssertion(orders) {
  const groups = new Map();
  for (const order of orders.filter(({ failure }) => failure).sort(bySize)) {
    if (!groups.has(order.failure.assertion)) groups.set(order.failure.assertion, []);
    groups.get(order.failure.assertion).push(order);
  }
  return [...groups.values()];
}

function validateOptions(search, invariant, always) {
  if (!["random", "delays", "states"].includes(search)) {
    throw new RangeError(`\`search\` is unknown: use "states", "delays" or "random", not "${search}".`);
  }
  const remedy = "pass the function itself, without calling it";
  for (const [name, check] of Object.entries({ invariant, always })) {
    if ((check ?? null) !== null && typeof check !== "function") throw new TypeError(`\`${name}\` is not a function: ${remedy}.`);
  }
  // Only null omits the invariant on purpose. A check that was called by mistake gives undefined.
  if (invariant === undefined || !(invariant || always))
    throw new TypeError(`The invariant is missing, so nothing was checked: ${remedy}.`);
}

function validateStateOptions(search, { advanceClock, mergeAdapterStates }) {
  for (const [name, isOn] of Object.entries({ advanceClock, mergeAdapterStates })) {
    if (isOn && search !== "states") {
      throw new RangeError(`\`${name}\` works only with search: "states": use that search, or remove the option.`);
    }
  }
}

const areSteps = (steps) => Array.isArray(steps) && steps.every((step) => typeof step?.run === "function" && step.name);

function validateFailures({ failuresMax = 0, recover = [] }) {
  if (!Number.isInteger(failuresMax) || failuresMax < 0) {
    throw new RangeError("`failuresMax` must be a whole number from 0: give the most forced failures per order, such as 1.");
  }
  if (!areSteps(recover))
    throw new TypeError('`recover` has the wrong type: give a list of steps, as in [{ name: "settles", run: settle }].');
}

function validateLimits({ secondsMax = 1, megabytesMax = 1 }) {
  for (const [name, limit] of Object.entries({ secondsMax, megabytesMax })) {
    if (!(Number.isFinite(limit) && limit > 0)) throw new RangeError(`\`${name}\` is ${limit}: give a finite number above 0.`);
  }
}

function validate(clients, users, ordersMax) {
  if (!(ordersMax >= 1)) throw new RangeError("ordersMax must be at least 1.");
  for (const [user, steps] of Object.entries(users)) {
    if (!areSteps(steps)) {
      throw new TypeError('`users` has the wrong type: give a list of steps for each user, as in { alice: [{ name: "pays", run: pay }] }.');
    }
    if (!/^[^,>]+$/.test(user)) throw new RangeError(`The user name "${user}" is empty or contains "," or ">": choose another name.`);
    const wrong = steps.find(({ shard }) => !Number.isInteger(shard ?? 0) || !clients[shard ?? 0]);
    if (wrong)
      throw new RangeError(`The step "${wrong.name}" of ${user} names the unknown shard ${wrong.shard}: use 0 to ${clients.length - 1}.`);
  }
}

/** Append distinct orders to `orders`, and restore the network after each. Return why the search ended. */
async function runSearch(run, search, orders, { ordersMax, failFast, isStrict }, show) {
  let failed = 0;
  while (!search.isDone) {
    if (failFast && failed) return "failure";
    // A mistake will fail the test, so more orders would only cost time.
    if (search.isSpent || (isStrict && run.mistakes.size && orders.length && !failed)) return "sample";
    show(`explore: ran ${orders.length} of at most ${ordersMax} orders, ${failed} failed`);
    const start = await run.save();
    if (await search.runNext(run)) {
      orders.push(await run.finish());
      if (orders.at(-1).failure) failed++;
    }
    await run.restore(start);
  }
  return "complete";
}
