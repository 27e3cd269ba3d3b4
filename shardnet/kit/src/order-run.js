// Runs one order of steps, deliveries and jobs on a network that holds messages, and records it in words.
import { decodeFunctionData } from "viem";
import { deliverMessage } from "./holding.js";
import { runsAndWaits, watchStep } from "./order-activity.js";
import { asFailure, revertReason } from "./order-failures.js";
import { gasHint } from "./order-gas.js";
import { jobsFrom, Scheduler } from "./order-jobs.js";
import { brokenPromise, hasPendingRequest, ignoredVerdict, ownDelivery, unfinishedWork } from "./order-mistakes.js";
import { recordRequests } from "./order-requests.js";

const MOVES_MAX = 200;
/** Position of the flag's last digit in a hex call of `onCrossShardResult(id, success, returnData)`. */
const SUCCESS_DIGIT = 137;

/** Return the ids of a user's steps, as `USER:NUMBER`. */
export const stepIds = (user, steps) => steps.map((_, index) => `${user}:${index + 1}`);

/** Return the id and the words of each step. */
export const allSteps = (users) =>
  [...users].flatMap(([user, own]) => stepIds(user, own).map((id, at) => ({ id, line: `${user} ${own[at].name}` })));

export class OrderRun {
  /** For each step that has run, its line if it has always reverted. Otherwise null. */
  reverts = new Map();
  /** Like `reverts`, for the steps that have always sent nothing. */
  idle = new Map();
  /** A sentence for each way in which the test checks less than it seems to. */
  mistakes = new Set();
  /** The `name` and `line` of a move that has begun, but is not yet part of `order`. */
  running = null;

  /** `users` is a Map from names to steps. Call `start` before any other method. */
  constructor(clients, users, { invariant, always, abi, abiAt, retries = true }) {
    Object.assign(this, { clients, users, invariant, always, decoding: { abi, abiAt } });
    this.scheduler = new Scheduler(clients, retries, this.decoding, (subject, mistake) => this.#note(subject, mistake));
  }

  async start() {
    // An order is never changed. A move's `name` is a user's name, SOURCE>DESTINATION, or the name of a job's origin. Its `cause` is the id
    // of the step, or of the step that the message stems from. order-count.js describes `choices`, and order-jobs.js the `backlog`.
    // `deliveries` has details as those of #details for each line, or undefined for a step. order-activity.js describes `activities`.
    const backlog = await this.scheduler.start();
    this.order = { moves: [], choices: [], lines: [], deliveries: [], activities: [], backlog, failure: null, leftOut: [] };
  }

  /** Return the moves that can run next, with their shards. There are none once the order is complete or has failed. */
  ready() {
    if (this.order.failure) return new Map();
    const steps = [...this.users].map(([user, own]) => [user, own[this.#position(user)]]).filter(([, step]) => step);
    const { held, jobs } = this.order.backlog;
    const deliveries = held.map(({ source, destination }) => [`${source}>${destination}`, destination]);
    const moves = [
      ...steps.map(([user, step]) => [user, step.shard ?? null]),
      ...deliveries,
      ...[...jobs].map(([name, job]) => [name, job.shard]),
    ];
    // `always` sees the state between two moves, so with it even the order of moves on different shards matters.
    return new Map(this.always ? moves.map(([move]) => [move, null]) : moves);
  }

  /** Return USER>STEP for a ready move, followed by .N for the Nth message of each move on the way. */
  originOf(move) {
    if (this.users.has(move)) return `${move}>${this.#position(move) + 1}`;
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
    const [{ backlog, moves }] = orders;
    const stuck = [...backlog.blocked].filter(([name]) => orders.every((order) => order.backlog.blocked.has(name) && !order.failure));
    return stuck.map(([, job]) => {
      const origin = this.#describe(moves[job.origin.line - 1]?.cause, job.source);
      return `the job of ${job.functionName} from ${origin} never runs, because an earlier message blocks it`;
    });
  }

  /** Run a move. Return the users with a step on a shard to which it has sent a job. Such a step could notice the arrival. */
  async run(move) {
    const { moves, choices, lines, deliveries, activities, backlog: before, leftOut } = this.order;
    const ready = this.ready();
    if (moves.length === MOVES_MAX) {
      throw new Error(`A run of explore() exceeded ${MOVES_MAX} steps and message deliveries: check the contracts for a message loop.`);
    }
    this.running = { name: move, line: this.#lineOf(move) };
    const { cause, success, line, origin, failure, delivery, activity } = await this.#perform(move);
    const backlog = await this.scheduler.collect(before, { name: origin.name, line: lines.length + 1 }, ready.get(move));
    this.order = {
      moves: [...moves, { name: move, cause, success }],
      choices: [...choices, { options: ready.size, shard: ready.get(move), after: origin.line }],
      lines: [...lines, line],
      deliveries: [...deliveries, delivery],
      activities: [...activities, activity],
      backlog,
      failure: null,
      leftOut,
    };
    this.running = null;
    this.order = { ...this.order, failure: failure ?? (await this.#check(this.always, "always", cause)) };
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

  /** Check the invariant, unless the order has failed already. Return the order. */
  async finish() {
    return { ...this.order, failure: this.order.failure ?? (await this.#check(this.invariant, "invariant")) };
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

  #note(subject, mistake) {
    if (mistake) this.mistakes.add(`${subject} ${mistake}.`);
  }

  async #check(check, place, cause) {
    if (!check) return null;
    const requests = [];
    let result;
    try {
      result = await recordRequests(this.clients, requests, check);
    } catch (error) {
      return asFailure(error, place, cause);
    }
    const subject = place === "always" ? "The check `always`" : "The invariant";
    this.#note(subject, unfinishedWork(result, requests) ?? ignoredVerdict(result));
    if (place === "always") this.#note(subject, ownDelivery(requests));
    return result === false ? { error: new Error("the check returned false"), kind: `${cause} ${place}`, assertion: place } : null;
  }

  #headOf(channel) {
    return this.order.backlog.held.find(({ source, destination }) => `${source}>${destination}` === channel);
  }

  /** Return the report line of a ready move, without an outcome. */
  #lineOf(move) {
    if (this.users.has(move)) return `${move} ${this.users.get(move)[this.#position(move)].name}`;
    const { jobs, origins } = this.order.backlog;
    const job = jobs.get(move);
    if (job) return `shard ${job.shard} ${job.failures ? "retries" : "runs"} the job from ${placeOf(job.origin, job.source)}`;
    const { id, kind, source, destination } = this.#headOf(move);
    return `shard ${destination} receives the ${kind} from ${placeOf(origins.get(id), source)}`;
  }

  /** Return the index of the user's next step, or -1 if none is left. */
  #position(user) {
    const { moves, leftOut } = this.order;
    return stepIds(user, this.users.get(user)).findIndex((id) => !leftOut.includes(id) && !moves.some(({ cause }) => cause === id));
  }

  #perform(move) {
    if (this.users.has(move)) return this.#step(move);
    const job = this.order.backlog.jobs.get(move);
    return job ? this.#runJob(job) : this.#deliver(...move.split(">").map(Number));
  }

  async #step(user) {
    const position = this.#position(user),
      step = this.users.get(user)[position],
      cause = stepIds(user, this.users.get(user))[position];
    const origin = { name: this.originOf(user), line: this.order.moves.findLastIndex(({ name }) => name === user) + 1 };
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
        this.#note(subject, unfinishedWork(result, requests));
      });
      success = true;
      this.reverts.set(cause, null);
    } catch (error) {
      const reason = revertReason(error, this.decoding.abi);
      this.idle.set(cause, null);
      if (reason === null) return { cause, success, line, origin, failure: asFailure(error, "step", cause), activity: await finish(false) };
      line += `, which reverts: ${reason}`;
      if (!this.reverts.has(cause)) this.reverts.set(cause, line);
    }
    this.#note(subject, ownDelivery(requests));
    // With `always`, no order is skipped.
    if (Number.isInteger(step.shard) && !this.always) this.#note(subject, brokenPromise(requests, step.shard, this.order.backlog.adapters));
    const activity = await finish(success);
    // A step that did not wait for its transaction may still see it mined, or the one that it sent in an earlier order.
    // Without a recorded request, a new block may also come from a command that the step ran synchronously.
    activity.isIdle ||= !hasWaited && (hasPendingWork || Boolean(this.idle.get(cause)));
    if (!activity.isIdle && activity.blocks.some(([before, after], shard) => before !== after && shard !== (step.shard ?? shard))) {
      throw new Error(`The step "${user} ${step.name}" changed a shard other than ${step.shard}: correct or omit its shard argument.`);
    }
    if (!activity.isIdle) this.idle.set(cause, null);
    else if (!this.idle.has(cause)) this.idle.set(cause, `${line}, which sends no transaction: check that the step returns or awaits it`);
    return { cause, success, line, origin, activity };
  }

  async #deliver(source, destination) {
    const { id, success, reason } = await deliverMessage(this.clients, source, destination, this.decoding);
    const held = this.order.backlog.held.find((message) => message.id === id);
    const origin = this.order.backlog.origins.get(id);
    const cause = this.#cause(origin);
    const line = withReason(this.running.line, reason);
    return { cause, success, line, origin, delivery: this.#details(held, cause, success, reason), activity: origin.line ? {} : { id } };
  }

  async #runJob(job) {
    const { origin, shard, source, functionName: name } = job;
    const siblings = jobsFrom(this.order.backlog, origin.line);
    const label = siblings.length > 1 ? `${name}, job ${siblings.indexOf(origin.name) + 1} of ${siblings.length}` : name;
    const reason = await this.scheduler.run(job);
    this.gasHint ??= await gasHint(this.clients[shard], job.adapter, reason);
    const success = reason === null;
    const cause = this.#cause(origin);
    const line = withReason(this.running.line, reason);
    const caution = success ? null : `the job of ${name} from ${this.#describe(cause, source)} fails on shard ${shard}: ${reason}`;
    return { cause, success, line, origin, delivery: { key: origin.name, label, caution }, activity: origin.line ? {} : { id: job.id } };
  }

  #cause({ line }) {
    return line ? this.order.moves[line - 1].cause : null;
  }

  #describe(cause, source) {
    return cause ? `"${allSteps(this.users).find(({ id }) => id === cause).line}"` : `shard ${source}`;
  }

  /**
   * `key` is equal for messages that stem from one step and call the same function of the same contract. `label` is a call's function,
   * or says that a result's call failed. `caution` names the message and its failure without line numbers, or is null after a success.
   */
  #details({ kind, source, destination, to, data }, cause, success, reason) {
    const { abi, abiAt } = this.decoding,
      hasCallFailed = kind === "result" && data[SUCCESS_DIGIT] === "0";
    const name = kind === "call" ? (functionName(abiAt?.(to), data) ?? functionName(abi, data)) : null;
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
