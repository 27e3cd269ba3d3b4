// Runs one order of steps and deliveries on a network that holds messages, and records it in words.
import { decodeFunctionData } from "viem";
import { formatError, printable } from "./errors.js";
import { deliverMessage, heldMessages } from "./holding.js";

const MOVES_MAX = 200;
/** Position of the flag's last digit in a hex call of `onCrossShardResult(id, success, returnData)`. */
const SUCCESS_DIGIT = 137;

/** Return the ids of a user's steps, as `USER:NUMBER`. */
export const stepIds = (user, steps) => steps.map((_, index) => `${user}:${index + 1}`);

/** Return the id and the words of each step. */
export const allSteps = (users) => [...users].flatMap(([user, own]) => stepIds(user, own).map((id, at) => ({ id, line: `${user} ${own[at].name}` })));

export class OrderRun {
  /** For each step that has run, its line if it has always reverted. Otherwise null. */
  reverts = new Map();

  /** `users` is a Map from names to steps, and `held` has the messages from before the order. */
  constructor(clients, users, held, { invariant, always, abi, abiAt }) {
    Object.assign(this, { clients, users, invariant, always, decoding: { abi, abiAt } });
    // An order is never changed. A move's `name` is a user's name or SOURCE>DESTINATION. Its `cause` is the id of the step, or of the step
    // that the message stems from. `line` is the number of the line that sent a message. order-count.js describes `choices`.
    // `deliveries` has the result of #details for each line, or undefined for a step.
    const before = held.map((message) => ({ ...message, line: 0 }));
    this.order = { moves: [], choices: [], lines: [], deliveries: [], held: before, failure: null, leftOut: [] };
  }

  /** Return the moves that can run next, with their shards. There are none once the order is complete or has failed. */
  ready() {
    if (this.order.failure) return new Map();
    const steps = [...this.users].map(([user, own]) => [user, own[this.#position(user)]]).filter(([, step]) => step);
    const deliveries = this.order.held.map(({ source, destination }) => [`${source}>${destination}`, destination]);
    const moves = [...steps.map(([user, step]) => [user, step.shard ?? null]), ...deliveries];
    // `always` sees the state between two moves, so with it even the order of moves on different shards matters.
    return new Map(this.always ? moves.map(([move]) => [move, null]) : moves);
  }

  async run(move) {
    const { moves, choices, lines, deliveries, held: before, leftOut } = this.order, ready = this.ready();
    if (moves.length === MOVES_MAX) {
      throw new Error(`A run of explore() exceeded ${MOVES_MAX} steps and message deliveries: check the contracts for a message loop.`);
    }
    const { cause, success, line, after, failure, delivery } = this.users.has(move)
      ? await this.#step(move)
      : await this.#deliver(...move.split(">").map(Number));
    const held = (await heldMessages(this.clients)).map((now) => before.find(({ id }) => id === now.id) ?? { ...now, line: lines.length + 1 });
    this.order = {
      moves: [...moves, { name: move, cause, success }],
      choices: [...choices, { options: ready.size, shard: ready.get(move), after }],
      lines: [...lines, line],
      deliveries: [...deliveries, delivery],
      held,
      failure: failure ?? await failureOf(this.always, "always", cause),
      leftOut,
    };
  }

  /** Run those of `moves` that can run, then all remaining ones, but never the steps in `leftOut`. Return the finished order. */
  async follow(moves, leftOut) {
    this.order = { ...this.order, leftOut };
    for (const move of moves) if (this.ready().has(move)) await this.run(move);
    while (this.ready().size) await this.run([...this.ready().keys()][0]);
    return this.finish();
  }

  /** Run one user after another, and deliver all messages before each step, as an ordinary test does. Return the finished order. */
  async serially(users) {
    for (let ready; (ready = [...this.ready().keys()]).length;) {
      await this.run(ready.find((move) => !this.users.has(move)) ?? users.find((user) => ready.includes(user)));
    }
    return this.finish();
  }

  /** Check the invariant, unless the order has failed already. Return the order. */
  async finish() {
    return { ...this.order, failure: this.order.failure ?? await failureOf(this.invariant, "invariant") };
  }

  async save() {
    return { id: await this.clients[0].request({ method: "evm_snapshot" }), order: this.order };
  }

  async restore({ id, order }) {
    this.order = order;
    if (await this.clients[0].request({ method: "evm_revert", params: [id] })) return;
    throw new Error("explore() cannot restore its snapshot: remove any evm_revert or network reset from the steps.");
  }

  /** Return the index of the user's next step, or -1 if none is left. */
  #position(user) {
    const { moves, leftOut } = this.order;
    return stepIds(user, this.users.get(user)).findIndex((id) => !leftOut.includes(id) && !moves.some(({ cause }) => cause === id));
  }

  async #step(user) {
    const position = this.#position(user), step = this.users.get(user)[position], cause = stepIds(user, this.users.get(user))[position];
    const after = this.order.moves.findLastIndex(({ name }) => name === user) + 1;
    const others = this.clients.filter((_, shard) => shard !== (step.shard ?? shard));
    const heights = async () => String(await Promise.all(others.map((client) => client.request({ method: "eth_blockNumber" }))));
    const before = await heights();
    let line = `${user} ${step.name}`, success = false;
    try {
      await step.run();
      success = true;
      this.reverts.set(cause, null);
    } catch (error) {
      const reason = revertReason(error);
      if (reason === null) return { cause, success, line, after, failure: asFailure(error, "step", cause) };
      line += `, which reverts: ${reason}`;
      if (!this.reverts.has(cause)) this.reverts.set(cause, line);
    }
    if (before === await heights()) return { cause, success, line, after };
    throw new Error(`The step "${user} ${step.name}" changed a shard other than ${step.shard}: correct or omit its shard argument.`);
  }

  async #deliver(source, destination) {
    const { id, kind, success, reason } = await deliverMessage(this.clients, source, destination, this.decoding);
    const held = this.order.held.find((message) => message.id === id), sender = held.line;
    const line = `shard ${destination} receives the ${kind} from ${sender ? `line ${sender}` : `shard ${source}`}${success ? "" : `, which fails: ${reason}`}`;
    const cause = sender ? this.order.moves[sender - 1].cause : null;
    return { cause, success, line, after: sender, delivery: this.#details(held, cause, success, reason) };
  }

  /**
   * `key` is equal for messages that stem from one step and call the same function of the same contract. `label` is a call's function,
   * or says that a result's call failed. `caution` names the message and its failure without line numbers, or is null after a success.
   */
  #details({ kind, source, destination, to, data }, cause, success, reason) {
    const { abi, abiAt } = this.decoding, hasCallFailed = kind === "result" && data[SUCCESS_DIGIT] === "0";
    const name = kind === "call" ? functionName(abiAt?.(to), data) ?? functionName(abi, data) : null;
    const origin = cause ? `"${allSteps(this.users).find(({ id }) => id === cause).line}"` : `shard ${source}`;
    return {
      key: JSON.stringify([cause, kind, destination, to, data.slice(0, 10), hasCallFailed]),
      label: hasCallFailed ? "the call failed" : name,
      caution: success ? null : `the ${kind}${name ? ` of ${name}` : ""} from ${origin} fails on shard ${destination}: ${reason}`,
    };
  }
}

function functionName(abi, data) {
  try {
    return decodeFunctionData({ abi, data }).functionName;
  } catch {
    return null;
  }
}

/**
 * Return the error and its `kind`, which is equal for errors of one type, from the same line of the same check or step.
 * `assertion` is like `kind`, but the same whichever step ran last. `location` is the file name and line in the test.
 */
function asFailure(thrown, place, cause) {
  const error = thrown instanceof Error ? thrown : new Error(String(thrown));
  const frames = String(error.stack).split("\n").filter((frame) => /:\d+:\d+\)?$/.test(frame) && !/[( ]node:/.test(frame));
  // The frames from this file outwards differ between a search and a rerun.
  const end = frames.findIndex((frame) => frame.includes("order-run.js"));
  const own = end < 0 ? frames : frames.slice(0, end), assertion = [place, error.name, ...own].join("\n");
  const location = own.find((frame) => !frame.includes("node_modules"))?.match(/([^/\\( ]+:\d+):\d+\)?$/)?.[1];
  return { error, kind: `${cause} ${assertion}`, assertion, location };
}

async function failureOf(check, place, cause) {
  try {
    return await check?.() === false ? { error: new Error("the check returned false"), kind: `${cause} ${place}`, assertion: place } : null;
  } catch (error) {
    return asFailure(error, place, cause);
  }
}

/** Return the reason if viem's `error` reports a revert, otherwise null. */
function revertReason(error) {
  const revert = error?.walk?.((cause) => ["ContractFunctionRevertedError", "ExecutionRevertedError"].includes(cause?.name));
  if (!revert) return null;
  return printable(revert.reason ?? (revert.data?.errorName ? formatError({ name: revert.data.errorName, args: revert.data.args ?? [] }) : revert.details ?? "no reason"));
}
