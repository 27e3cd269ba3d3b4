// Runs steps and checks for the search over states, which is in `shardnet dev`, as shardnet.testing.orders.states does in Python.
import { asFailure, isFailedAssert, revertReason } from "./order-failures.js";
import { unfinishedWork } from "./order-mistakes.js";
import { errorLine } from "./order-report.js";
import { recordRequests } from "./order-requests.js";
import { allSteps, stepIds } from "./order-run.js";
import { rpc } from "./rpc.js";

/** Default time limit of a search over states. */
const SECONDS_MAX = 120;
/** Default limit of the memory that a search over states adds to `dev`. */
const MEGABYTES_MAX = 1000;
/** Number of states after which the search with one second per block stops, unless the test has asked for that search. */
const CLOCK_STATES_MAX = 2000;
/** Maximum number of reasons that are named for a step that always reverts. */
const REASONS_MAX = 3;
const PROGRESS_MS = 200;

/** Runs the tasks of one search. */
export class ClosureRunner {
  /** The first distinct reasons for which each step has reverted, by its id. */
  reasons = new Map();
  /** The first error of each assertion that has failed, by the assertion's number. */
  errors = new Map();
  #assertions = new Map();

  constructor(run, { advancesClock }) {
    this.advancesClock = advancesClock;
    this.run = run;
    this.users = [...run.steps];
  }

  /** Return the last reply of `dev`, which has a `report`, a `refusal`, or the closure that is `unrepeatable`. */
  async search(session, options, show) {
    const [client] = this.run.clients;
    let reply = await rpc(client, "dev_searchStates", session, this.#plan(options));
    let shown = 0;
    while (!(reply.report || reply.refusal || reply.unrepeatable)) {
      if ("states" in reply && performance.now() - shown >= PROGRESS_MS) {
        shown = performance.now();
        show(`explore: states searched: ${reply.states.toLocaleString("en")}, outcomes failed: ${reply.failed.toLocaleString("en")}`);
      }
      const answer = reply.task ? [reply.task.number, await this.#verdict(reply.task)] : [];
      reply = await rpc(client, "dev_continueSearch", session, ...answer);
    }
    return reply;
  }

  stepId(user, step) {
    return stepIds(...this.users[user])[step];
  }

  /** Return the subject of a sentence about a closure. */
  describe({ kind, user, step }) {
    if (kind === "step") return `The step "${allSteps([this.users[user]])[step].line}"`;
    return kind === "always" ? "The check `always`" : "The invariant";
  }

  #plan(options) {
    const { retries = true, delayArrivals = false, failFast = false, secondsMax = SECONDS_MAX, megabytesMax = MEGABYTES_MAX } = options;
    const counts = this.users.map(([, own]) => own.length);
    return {
      steps: counts.slice(0, -1),
      recoverySteps: counts.at(-1),
      hasAlways: Boolean(this.run.always),
      hasInvariant: Boolean(this.run.invariant),
      adapters: [...this.run.order.backlog.adapters].map((address) => address.toLowerCase()),
      failuresMax: this.run.failuresMax,
      retries: Boolean(retries),
      delayArrivals: Boolean(delayArrivals),
      failFast: Boolean(failFast),
      secondsMax,
      megabytesMax,
      advanceClock: Boolean(this.advancesClock),
      statesMax: this.advancesClock && !options.advanceClock ? CLOCK_STATES_MAX : null,
      mergeAdapterStates: Boolean(options.mergeAdapterStates),
    };
  }

  async #verdict(task) {
    if (task.kind !== "step") return this.#verdictOf(await this.run.check(task.kind));
    const [, steps] = this.users[task.user];
    const requests = [];
    try {
      const result = await recordRequests(this.run.clients, requests, () => steps[task.step].run());
      this.run.note(this.describe(task), unfinishedWork(result, requests));
      return {};
    } catch (error) {
      const reason = revertReason(error, this.run.decoding.abi);
      if (reason === null) return this.#verdictOf(asFailure(error, "step"));
      const id = this.stepId(task.user, task.step);
      this.reasons.set(id, [...new Set([...(this.reasons.get(id) ?? []), reason])].slice(0, REASONS_MAX));
      return { reverted: true, asserted: isFailedAssert(reason) };
    }
  }

  #verdictOf(failure) {
    if (!failure) return {};
    if (!this.#assertions.has(failure.assertion)) this.#assertions.set(failure.assertion, this.#assertions.size);
    const number = this.#assertions.get(failure.assertion);
    if (!this.errors.has(number)) this.errors.set(number, errorLine({ failure }));
    return { failure: number };
  }
}
