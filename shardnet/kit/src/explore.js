// Sends a scenario to `shardnet dev`, runs the tasks of its search, and returns or throws its result.
// The search is in shardnet.dev.exploring, and shardnet.client.api.explore declares the records.
import { createClient, http } from "viem";
import { progressLine } from "./explore-progress.js";
import { asError, Tasks } from "./explore-tasks.js";
import { nodeError, rpc } from "./rpc.js";

const VERSION = 1;
const PROGRESS_MS = 200;
const UNCHECKABLE = "explore() cannot check what this test describes.";

export class OrderFailed extends Error {
  name = "OrderFailed";

  constructor(exploration, { report, lines, leftOut, replay }, cause) {
    super(report, cause && { cause });
    Object.assign(this, { exploration, lines, leftOut, replay });
  }
}

export async function explore(clients, users, invariant, options = {}) {
  // A `Network` adds `trace` and `explorer`.
  const { always, recover = [], abi, abiAt, trace, explorer, ...others } = options;
  checkTypes(users, recover, { invariant, always });
  if (typeof options === "function") {
    throw new Error(`${UNCHECKABLE}\nThe function after the invariant never runs: pass it as { always }.`);
  }
  const [client] = clients;
  const tasks = new Tasks(clients, [...Object.values(users), recover], { invariant, always }, { abi, abiAt, trace });
  const id = await begin(client, {
    version: VERSION,
    language: "javascript",
    users: Object.entries(users).map(([name, steps]) => ({ name, steps: steps.map(listed) })),
    recover: recover.map(listed),
    hasAlways: Boolean(always),
    hasInvariant: Boolean(invariant),
    options: Object.fromEntries(Object.entries(others).map(([name, value]) => [name, asJson(value)])),
    explorer,
  });
  guard(client, id).catch(() => {});
  let result;
  try {
    result = await serve(client, id, tasks);
  } catch (error) {
    // If the network has stopped, this fails too, which must not hide the error.
    const ended = await rpc(client, "dev_endExploring", id).catch(() => null);
    throw withNote(asError(error), ended?.note);
  }
  return conclude(result, tasks.errors.get(result.cause));
}

const areSteps = (steps) => Array.isArray(steps) && steps.every((step) => typeof step?.run === "function" && step.name);

function checkTypes(users, recover, checks) {
  if (!Object.values(users).every(areSteps)) {
    throw new TypeError('`users` has the wrong type: give a list of steps for each user, as in { alice: [{ name: "pays", run: pay }] }.');
  }
  if (!areSteps(recover)) {
    throw new TypeError('`recover` has the wrong type: give a list of steps, as in [{ name: "settles", run: settle }].');
  }
  const remedy = "pass the function itself, without calling it";
  for (const [name, check] of Object.entries(checks)) {
    if ((check ?? null) !== null && typeof check !== "function") throw new TypeError(`\`${name}\` is not a function: ${remedy}.`);
  }
  // Only null omits the invariant on purpose. A check that was called by mistake gives undefined.
  if (checks.invariant === undefined || !(checks.invariant || checks.always)) {
    throw new TypeError(`The invariant is missing, so nothing was checked: ${remedy}.`);
  }
}

const listed = ({ name, shard }) => ({ name: String(name), shard: asJson(shard) });

/** Return a value that JSON can hold. Anything else becomes its text, which `dev` can parse or reject. */
function asJson(value = null) {
  return value === null || typeof value === "boolean" || Number.isFinite(value) ? value : String(value);
}

/** Begin a session, and return its id. */
async function begin(client, scenario) {
  try {
    return await client.request({ method: "dev_beginExploring", params: [scenario] }, { retryCount: 0 });
  } catch (cause) {
    const code = nodeError(cause)?.code;
    if (code !== -32601 && code !== -32602) throw cause;
    throw new Error("explore() needs shardnet dev, in a release that is at least as new as this kit: start that.", { cause });
  }
}

/** Keep a request open until the session ends, so that `dev` notices the death of this process. A user's client might batch it. */
async function guard({ transport, chain }, id) {
  const url = transport?.type === "http" ? transport.url : chain.rpcUrls.default.http[0];
  const client = createClient({ transport: http(url, { retryCount: 0, timeout: 0 }) });
  let lasts = true;
  while (lasts) lasts = await rpc(client, "dev_guardExploring", id);
}

/** Run tasks until the search has a result. */
async function serve(client, id, tasks) {
  const progress = progressLine();
  let answer = [];
  let shown = -Infinity;
  try {
    for (;;) {
      const reply = await rpc(client, "dev_continueExploring", id, ...answer);
      if (reply.result) return reply.result;
      if (performance.now() - shown >= PROGRESS_MS) {
        shown = performance.now();
        progress.show(reply.progress);
      }
      answer = reply.task ? [reply.number, await tasks.answer(reply.number, reply.task)] : [];
    }
  } finally {
    progress.close();
  }
}

function conclude({ coverage, failed, problem, isBadOption, note, cautions }, cause) {
  if (!coverage) throw withNote(new (isBadOption ? RangeError : Error)(problem ?? "Another explore() has replaced this one."), note);
  const { states, outcomes, ...always } = coverage;
  const exploration = states === null ? always : coverage;
  if (failed) throw new OrderFailed(exploration, failed, cause);
  console.log(exploration.summary);
  for (const caution of cautions) console.warn(`Caution: ${caution}`);
  return exploration;
}

/** Return an error that has ended the search, after adding the order that was running. */
function withNote(error, note) {
  if (!note) return error;
  const message = `${error.message}\n${note}`;
  // Test runners print the stack, which has its own copy of the message. Some errors, such as a DOMException, have no setters.
  Reflect.defineProperty(error, "stack", { value: error.stack?.replace(error.message, () => message), writable: true });
  Reflect.defineProperty(error, "message", { value: message, writable: true });
  return error;
}
