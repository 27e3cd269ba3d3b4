// Reads the messages that a transaction has caused from shard_getOutcome.
import { getAddress, isAddressEqual } from "viem";
import { nodeError, rpc } from "./rpc.js";
import { OUTBOX } from "./system.js";

const METHOD_UNKNOWN = -32601;
const KINDS = { 0: "transfer", 1: "call", 2: "call", 3: "call", 4: "result", 6: "move" };

/** Return the name of a message's numeric kind. */
export const kindOf = (kind, sender) => (kind === 0 && isAddressEqual(sender, OUTBOX) ? "refund" : KINDS[kind]);

const hasRun = (message) => message?.status === "success" || message?.status === "failed";

/** A cache of the messages in outcomes. It makes another request only for a part that is missing or has not run yet. */
export class KnownMessages {
  #messages = new Map();
  /** The messages that each transaction or delivery has sent, by its hash and their ids. */
  #children = new Map();

  constructor(client) {
    this.client = client;
  }

  /** Return the messages of a transaction or delivery that has sent some. Return null if the node does not report them yet. */
  async sentBy(hash) {
    if (!this.#children.has(hash)) await this.#request(hash);
    return this.#children.has(hash) ? [...this.#children.get(hash).values()].map(parse) : null;
  }

  /** Return a message as the node reports it if it has run, and otherwise null. Throw if it is held. */
  async onceRun(id) {
    if (!hasRun(this.#messages.get(id))) await this.#request(id);
    const message = this.#messages.get(id);
    if (message?.status === "held") {
      throw new Error(`The message ${id} is held: call deliverMessage or releaseMessages first, or in a step of explore, do not wait.`);
    }
    return hasRun(message) ? message : null;
  }

  async #request(hash) {
    const outcome = await rpc(this.client, "shard_getOutcome", hash, false).catch((cause) => {
      if (nodeError(cause)?.code !== METHOD_UNKNOWN) throw cause;
      throw new Error("The node lacks the method shard_getOutcome: upgrade it to this kit's release.", { cause });
    });
    for (const message of outcome?.messages ?? []) {
      if (!hasRun(this.#messages.get(message.id))) this.#messages.set(message.id, message);
      // An outcome that starts at a message lacks that message's siblings.
      if (message.id === hash) continue;
      if (!this.#children.has(message.parent)) this.#children.set(message.parent, new Map());
      this.#children.get(message.parent).set(message.id, message);
    }
  }
}

function parse({ id, kind, source, destination, sender, to, amount, data }) {
  return {
    id,
    kind: kindOf(Number(kind), sender),
    source: Number(source),
    destination: Number(destination),
    sender: getAddress(sender),
    to: getAddress(to),
    amount: BigInt(amount),
    data,
  };
}
