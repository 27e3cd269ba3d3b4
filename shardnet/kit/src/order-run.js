// Runs one order of steps and deliveries on a network that holds messages, and records it in words.
import { formatError, printable } from "./errors.js";
import { deliverMessage, heldMessages } from "./holding.js";

const MOVES_MAX = 200;

export class OrderRun {
  /** For each step that has run, its line if it has always reverted. Otherwise null. */
  reverts = new Map();

  /** `users` is a Map from names to steps, and `held` has the messages from before the order. */
  constructor(clients, users, held, { invariant, always, abi, abiAt }) {
    Object.assign(this, { clients, users, invariant, always, decoding: { abi, abiAt } });
    // A move is a user's name or SOURCE>DESTINATION. `line` is the number of the line that sent a message. An order is never changed.
    this.order = { moves: [], lines: [], held: held.map((message) => ({ ...message, line: 0 })), failure: null };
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
    const { moves, lines, held: before } = this.order;
    if (moves.length === MOVES_MAX) {
      throw new Error(`A run of explore() exceeded ${MOVES_MAX} steps and message deliveries: check the contracts for a message loop.`);
    }
    const { line, failure } = this.users.has(move) ? await this.#step(move) : await this.#deliver(...move.split(">").map(Number));
    const held = (await heldMessages(this.clients)).map((now) => before.find(({ id }) => id === now.id) ?? { ...now, line: lines.length + 1 });
    this.order = { moves: [...moves, move], lines: [...lines, line], held, failure: failure ?? await failureOf(this.always) };
  }

  /** Check the invariant, unless the order has failed already. Return the order. */
  async finish() {
    return { ...this.order, failure: this.order.failure ?? await failureOf(this.invariant) };
  }

  async save() {
    return { id: await this.clients[0].request({ method: "evm_snapshot" }), order: this.order };
  }

  async restore({ id, order }) {
    this.order = order;
    if (await this.clients[0].request({ method: "evm_revert", params: [id] })) return;
    throw new Error("explore() cannot restore its snapshot: remove any evm_revert or network reset from the steps.");
  }

  #position(user) {
    return this.order.moves.filter((move) => move === user).length;
  }

  async #step(user) {
    const position = this.#position(user), step = this.users.get(user)[position], key = `${user},${position}`;
    const others = this.clients.filter((_, shard) => shard !== (step.shard ?? shard));
    const heights = async () => String(await Promise.all(others.map((client) => client.request({ method: "eth_blockNumber" }))));
    const before = await heights();
    let line = `${user} ${step.name}`;
    try {
      await step.run();
      this.reverts.set(key, null);
    } catch (error) {
      const reason = revertReason(error);
      if (reason === null) return { line, failure: asError(error) };
      line += `, which reverts: ${reason}`;
      if (!this.reverts.has(key)) this.reverts.set(key, line);
    }
    if (before === await heights()) return { line };
    throw new Error(`The step "${user} ${step.name}" changed a shard other than ${step.shard}: correct or omit its shard argument.`);
  }

  async #deliver(source, destination) {
    const { id, kind, success, reason } = await deliverMessage(this.clients, source, destination, this.decoding);
    const sender = this.order.held.find((message) => message.id === id).line;
    return { line: `shard ${destination} receives the ${kind} from ${sender ? `line ${sender}` : `shard ${source}`}${success ? "" : `, which fails: ${reason}`}` };
  }
}

const asError = (thrown) => (thrown instanceof Error ? thrown : new Error(String(thrown)));

async function failureOf(check) {
  try {
    return await check?.() === false ? new Error("the check returned false") : null;
  } catch (error) {
    return asError(error);
  }
}

/** Return the reason if viem's `error` reports a revert, otherwise null. */
function revertReason(error) {
  const revert = error?.walk?.((cause) => ["ContractFunctionRevertedError", "ExecutionRevertedError"].includes(cause?.name));
  if (!revert) return null;
  return printable(revert.reason ?? (revert.data?.errorName ? formatError({ name: revert.data.errorName, args: revert.data.args ?? [] }) : revert.details ?? "no reason"));
}
