// Runs one order of steps, deliveries and jobs on a network that holds messages, and records it in words.
import { decodeFunctionData } from "viem";
import { deliverMessage, failMessage } from "./holding.js";
import { runsAndWaits, watchStep } from "./order-activity.js";
import { asFailure, revertReason } from "./order-failures.js";
import { failureOf, forcedIn, OUT_OF_GAS, plain, SKIP, weighted } from "./order-forced.js";
import { lackingGas, possibleFailures } from "./order-forcing.js";
import { gasHint } from "./order-gas.js";
import { isArrival, jobsFrom, Scheduler } from "./order-jobs.js";
import { brokenPromise, hasPendingRequest, ignoredVerdict, ownDelivery, unfinishedWork } from "./order-mistakes.js";
import { recordRequests } from "./order-requests.js";

const MOVES_MAX = 200;
/** Position of the flag's last digit in a hex call of `onCrossShardResult(id, success, returnData)`. */
const SUCCESS_DIGIT = 137;
/** Takes the place of a user's name for the steps of `recover`. No user has it. */
const RECOVERY = ",recovery";
const FORCED = { [SKIP]: "which is skipped (forced failure)", [OUT_OF_GAS]: "which runs out of gas (forced failure)" };

/** Return the ids of a user's steps, as `USER:NUMBER`. */
export const stepIds = (user, steps) => steps.map((_, index) => `${user}:${index + 1}`);

/** Return the id and the words of each step. */
export const allSteps = (users) =>
  [...users].flatMap(([user, own]) => stepIds(user, own).map((id, at) => ({ id, line: wordsOf(user, own[at]) })));

const wordsOf = (user, step) => `${user === RECOVERY ? "recovery:" : user} ${step.name}`;

/** Return the move of each line. */
const allMoves = ({ moves, recovery }) => [...moves, ...(recovery ?? [])];

export class OrderRun {
  /** For each step that has run, its line if it has always reverted. Otherwise null. */
  reverts = new Map();
  /** Like `reverts`, for the steps that have always sent nothing. */
  idle = new Map();
  /** A sentence for each way in which the test checks less than it seems to. */
  mistakes = new Set();
  /** The `name` and `line` of a move that has begun, but is not yet part of `order`. */
  running = null;
  /** Whether any message or job could have been forced to fail. */
  couldFail = false;

  /** `users` is a Map from names to steps. Call `start` before any other method. */
  constructor(clients, users, { invariant, always, abi, abiAt, retries = true, delayArrivals = false, failuresMax = 0, recover = [] }) {
    Object.assign(this, { clients, users, invariant, always, failuresMax, decoding: { abi, abiAt } });
    // The recovery has only one order, so its steps need not promise a shard.
    this.steps = new Map([...users, [RECOVERY, recover.map((step) => ({ name: step.name, run: () => step.run() }))]]);
    this.scheduler = new Scheduler(clients, { retries, delayArrivals }, this.decoding, (subject, mistake) => this.note(subject, mistake));
  }

  /** `allowsSkips` makes a skip one of the failures that can be forced. */
  async start(allowsSkips) {
    this.allowsSkips = allowsSkips;
    // An order is never changed. A move's `name` is a user's name, SOURCE>DESTINATION, or the name of a job's origin. Its `cause` is the id
    // of the step, or of the step that the message stems from. order-count.js describes `choices`, and order-jobs.js the `backlog`.
    // `deliveries` has details as those of #details for each line, or undefined for a step. order-activity.js describes `activities`.
    // `forcible` has the moves that can force a failure next. Once the recovery has begun, `recovery` has its steps and deliveries.
    // They have lines too, but are not among `moves`: no search chooses them.
    const backlog = await this.scheduler.start();
    const order = {
      moves: [],
      choices: [],
      lines: [],
      deliveries: [],
      activities: [],
      backlog,
      failure: null,
      leftOut: [],
      recovery: null,
    };
    this.order = await this.#withForcible(order);
  }

  /** Return the moves that can run next, with their shards. There are none once the order is complete or has failed. */
  ready() {
    if (this.order.failure) return new Map();
    const { held, jobs } = this.order.backlog;
    const recovering = held.length || jobs.size ? [] : [RECOVERY];
    const actors = this.order.recovery ? recovering : [...this.users.keys()];
    const steps = actors.map((user) => [user, this.steps.get(user)[this.#position(user)]]).filter(([, step]) => step);
    const deliveries = held.map(({ source, destination }) => [`${source}>${destination}`, destination]);
    const moves = [
      ...steps.map(([user, step]) => [user, step.shard ?? null]),
      ...deliveries,
      ...[...jobs].map(([name, job]) => [name, job.shard]),
      // Plain moves come first, so whoever takes the first ready move forces no failure.
      ...this.order.forcible,
    ];
    // `always` sees the state between two moves, so with it even the order of moves on different shards matters.
    return new Map(this.always ? moves.map(([move]) => [move, null]) : moves);
  }

  /** Return USER>STEP for a ready move, followed by .N for the Nth message of each move on the way. */
  originOf(move) {
    if (this.steps.has(move)) return `${move}>${this.#position(move) + 1}`;
    const { jobs, origins } = this.order.backlog;
    return jobs.has(move) ? move : origins.get(this.#headOf(move).id).name;
  }

  /** Return the users who have a message in flight. */
  waitingUsers() {
    const { jobs, held, origins } = this.order.backlog;
    const names = [...jobs.keys(), ...held.flatMap(({ id }) => origins.get(id)?.name ?? [])];
    return new Set(names.map((name) => name.split(">")[0]));
  }

  hasBlockedJobs() {
    return this.order.backlog.blocked.size > 0;
  }

  /** Return a line for each job that was still blocked at the end of all `orders`. */
  blockedJobs(orders) {
    if (!orders.length) return [];
    const { backlog } = orders[0];
    const moves = allMoves(orders[0]);
    const stuck = [...backlog.blocked].filter(([name]) => orders.every((order) => order.backlog.blocked.has(name) && !order.failure));
    return stuck.map(([, job]) => {
      const origin = this.#describe(moves[job.origin.line - 1]?.cause, job.source);
      return `the job of ${job.functionName} from ${origin} never runs, because an earlier message blocks it`;
    });
  }

  /** Run a move. Return the users with a step on a shard to which it has sent a job. Such a step could notice the arrival. */
  async run(move) {
    const { moves, choices, lines, deliveries, activities, backlog: before, leftOut, recovery } = this.order;
    const ready = this.ready();
    if (lines.length === MOVES_MAX) {
      throw new Error(`A run of explore() exceeded ${MOVES_MAX} steps and message deliveries: check the contracts for a message loop.`);
    }
    this.running = { name: move, line: this.#lineOf(plain(move)) };
    const { cause, success, line, origin, failure, delivery, activity } = await this.#perform(move);
    const backlog = await this.scheduler.collect(before, { name: origin.name, line: lines.length + 1 }, ready.get(move));
    const done = { name: move, cause, success };
    const draws = weighted([...ready.keys()]);
    const choice = { options: draws.length / draws.filter((name) => name === move).length, shard: ready.get(move), after: origin.line };
    this.order = await this.#withForcible({
      moves: recovery ? moves : [...moves, done],
      choices: recovery ? choices : [...choices, choice],
      recovery: recovery && [...recovery, done],
      lines: [...lines, line],
      deliveries: [...deliveries, delivery],
      activities: [...activities, activity],
      backlog,
      failure: null,
      leftOut,
    });
    this.running = null;
    this.order = { ...this.order, failure: failure ?? (await this.check("always", cause)) };
    return [...this.users.keys()].filter((user) => this.users.get(user).some(({ shard }) => backlog.reached.has(shard)));
  }

  leaveOut(leftOut) {
    this.order = { ...this.order, leftOut };
  }

  /** Run those of `moves` that can run, then all remaining ones, but never the steps in `leftOut`. Return the finished order. */
  async follow(moves, leftOut) {
    this.leaveOut(leftOut);
    for (const move of moves) if (this.ready().has(move)) await this.run(move);
    while (this.ready().size) await this.run([...this.ready().keys()][0]);
    return this.finish();
  }

  /** Run one user after another, and deliver all messages before each step, as an ordinary test does. Return the finished order. */
  async serially(users) {
    while (this.ready().size) {
      const ready = [...this.ready().keys()];
      await this.run(ready.find((move) => !this.users.has(move)) ?? users.find((user) => ready.includes(user)));
    }
    return this.finish();
  }

  /** Recover and check the invariant, unless the order has failed already. Return the order. */
  async finish() {
    this.order = { ...this.order, recovery: [] };
    while (this.ready().size) await this.run([...this.ready().keys()][0]);
    return { ...this.order, failure: this.order.failure ?? (await this.check("invariant")) };
  }

  async save() {
    return { id: await this.clients[0].request({ method: "evm_snapshot" }), order: this.order };
  }

  async restore({ id, order }) {
    if (!(await this.clients[0].request({ method: "evm_revert", params: [id] }))) {
      throw new Error("explore() cannot restore its snapshot: remove any evm_revert or network reset from the steps.");
    }
    this.order = order;
    this.running = null;
  }

  async #withForcible(order) {
    const hasBudget = !order.recovery && forcedIn(order).length < this.failuresMax;
    const forcible = hasBudget ? await possibleFailures(this.clients, order.backlog, this.allowsSkips) : [];
    this.couldFail ||= forcible.length > 0;
    return { ...order, forcible };
  }

  note(subject, mistake) {
    if (mistake) this.mistakes.add(`${subject} ${mistake}.`);
  }

  /** Run `always` or the `invariant`, and return its failure or null. */
  async check(place, cause) {
    const check = this[place];
    if (!check) return null;
    const requests = [];
    let result;
    try {
      result = await recordRequests(this.clients, requests, check);
    } catch (error) {
      return asFailure(error, place, cause);
    }
    const subject = place === "always" ? "The check `always`" : "The invariant";
    this.note(subject, unfinishedWork(result, requests) ?? ignoredVerdict(result));
    if (place === "always") this.note(subject, ownDelivery(requests));
    return result === false ? { error: new Error("the check returned false"), kind: `${cause} ${place}`, assertion: place } : null;
  }

  #headOf(channel) {
    return this.order.backlog.held.find(({ source, destination }) => `${source}>${destination}` === channel);
  }

  /** Return the report line of a ready move, without an outcome. */
  #lineOf(move) {
    if (this.steps.has(move)) return wordsOf(move, this.steps.get(move)[this.#position(move)]);
    const { jobs, origins } = this.order.backlog;
    const job = jobs.get(move);
    if (job) return `shard ${job.shard} ${job.failures ? "retries" : "runs"} the job from ${placeOf(job.origin, job.source)}`;
    const held = this.#headOf(move);
    const kind = isArrival(this.order.backlog, held) ? "adapter's message" : held.kind;
    return `shard ${held.destination} receives the ${kind} from ${placeOf(origins.get(held.id), held.source)}`;
  }

  /** Return the index of the user's next step, or -1 if none is left. */
  #position(user) {
    const { leftOut } = this.order;
    const moves = allMoves(this.order);
    return stepIds(user, this.steps.get(user)).findIndex((id) => !leftOut.includes(id) && !moves.some(({ cause }) => cause === id));
  }

  #perform(move) {
    if (this.steps.has(move)) return this.#step(move);
    const job = this.order.backlog.jobs.get(plain(move));
    return job ? this.#runJob(job, failureOf(move)) : this.#deliver(...plain(move).split(">").map(Number), failureOf(move));
  }

  async #step(user) {
    const position = this.#position(user),
      step = this.steps.get(user)[position],
      cause = stepIds(user, this.steps.get(user))[position];
    // There may be nothing to recover, so such a step gets no cautions.
    const { reverts, idle } = user === RECOVERY ? { reverts: new Map(), idle: new Map() } : this;
    const origin = { name: this.originOf(user), line: allMoves(this.order).findLastIndex(({ name }) => name === user) + 1 };
    const finish = await watchStep(this.clients, (step.shard ?? null) === null);
    let { line } = this.running;
    let success = false;
    let hasWaited = true;
    let hasPendingWork = false;
    const subject = `The step "${line}"`;
    const requests = [];
    try {
      hasWaited = await runsAndWaits(async () => {
        const result = await recordRequests(this.clients, requests, () => step.run());
        hasPendingWork = hasPendingRequest(requests);
        this.note(subject, unfinishedWork(result, requests));
      });
      success = true;
      reverts.set(cause, null);
    } catch (error) {
      const reason = revertReason(error, this.decoding.abi);
      idle.set(cause, null);
      if (reason === null) return { cause, success, line, origin, failure: asFailure(error, "step", cause), activity: await finish(false) };
      line += `, which reverts: ${reason}`;
      if (!reverts.has(cause)) reverts.set(cause, line);
    }
    this.note(subject, ownDelivery(requests));
    // With `always`, no order is skipped.
    if (Number.isInteger(step.shard) && !this.always) this.note(subject, brokenPromise(requests, step.shard, this.order.backlog.adapters));
    const activity = await finish(success);
    // A step that did not wait for its transaction may still see it mined, or the one that it sent in an earlier order.
    // Without a recorded request, a new block may also come from a command that the step ran synchronously.
    activity.isIdle ||= !hasWaited && (hasPendingWork || Boolean(idle.get(cause)));
    if (!activity.isIdle && activity.blocks.some(([before, after], shard) => before !== after && shard !== (step.shard ?? shard))) {
      throw new Error(`The step "${user} ${step.name}" changed a shard other than ${step.shard}: correct or omit its shard argument.`);
    }
    if (!activity.isIdle) idle.set(cause, null);
    else if (!idle.has(cause)) idle.set(cause, `${line}, which sends no transaction: check that the step returns or awaits it`);
    return { cause, success, line, origin, activity };
  }

  async #deliver(source, destination, failure) {
    const { clients, decoding } = this;
    const { id, success, reason } = await (failure
      ? failMessage(clients, source, destination, failure, decoding)
      : deliverMessage(clients, source, destination, decoding));
    const held = this.order.backlog.held.find((message) => message.id === id);
    const origin = this.order.backlog.origins.get(id);
    const cause = this.#cause(origin);
    const line = failure ? `${this.running.line}, ${FORCED[failure]}` : withReason(this.running.line, reason);
    return { cause, success, line, origin, delivery: this.#details(held, cause, success, reason), activity: origin.line ? {} : { id } };
  }

  async #runJob(job, failure) {
    const { origin, shard, source, functionName: name } = job;
    const siblings = jobsFrom(this.order.backlog, origin.line);
    const label = siblings.length > 1 ? `${name}, job ${siblings.indexOf(origin.name) + 1} of ${siblings.length}` : name;
    const run = () => this.scheduler.run(job);
    const reason = await (failure ? lackingGas(this.clients[shard], job, run) : run());
    // The adapter may end a job before it calls the application, for example if a security module rejects it.
    const isForced = failure && reason?.startsWith("JobOutOfGas(");
    if (!isForced) this.gasHint ??= await gasHint(this.clients[shard], job.adapter, reason);
    const success = reason === null;
    const cause = this.#cause(origin);
    const line = isForced ? `${this.running.line}, ${FORCED[failure]}` : withReason(this.running.line, reason);
    const caution = success ? null : `the job of ${name} from ${this.#describe(cause, source)} fails on shard ${shard}: ${reason}`;
    return { cause, success, line, origin, delivery: { key: origin.name, label, caution }, activity: origin.line ? {} : { id: job.id } };
  }

  #cause({ line }) {
    return line ? allMoves(this.order)[line - 1].cause : null;
  }

  #describe(cause, source) {
    return cause ? `"${allSteps(this.steps).find(({ id }) => id === cause).line}"` : `shard ${source}`;
  }

  /**
   * `key` is equal for messages that stem from one step and call the same function of the same contract. `label` is a call's function,
   * or says that a result's call failed. `caution` names the message and its failure without line numbers, or is null after a success.
   */
  #details(held, cause, success, reason) {
    const { kind, source, destination, to, data } = held;
    const { abi, abiAt } = this.decoding,
      hasCallFailed = kind === "result" && data[SUCCESS_DIGIT] === "0";
    const name =
      kind === "call" && !isArrival(this.order.backlog, held) ? (functionName(abiAt?.(to), data) ?? functionName(abi, data)) : null;
    const origin = this.#describe(cause, source);
    return {
      key: JSON.stringify([cause, kind, destination, to, data.slice(0, 10), hasCallFailed]),
      label: hasCallFailed ? "the call failed" : name,
      caution: success ? null : `the ${kind}${name ? ` of ${name}` : ""} from ${origin} fails on shard ${destination}: ${reason}`,
    };
  }
}

const placeOf = ({ line }, source) => (line ? `line ${line}` : `shard ${source}`);

const withReason = (line, reason) => (reason === null ? line : `${line}, which fails: ${reason}`);

function functionName(abi, data) {
  try {
    return decodeFunctionData({ abi, data }).functionName;
  } catch {
    return null;
  }
}
