// Finds the messages and jobs that can run next in an order, as shardnet.testing.orders.jobs does in Python.
// An adapter's own messages run no application, because its jobs are held. So they are delivered at once, and only the jobs are moves.
//
// An origin is the move that caused a message or job. Its `name` is USER>STEP, then .N for the Nth message or job of each move on the way,
// which is the same in all equivalent orders. Its `line` is the number of the move's report line, or 0 for a move before the order.
//
// A backlog is never changed. It has the `held` messages, the `jobs` that may run by the names of their origins, the `origins` of
// messages and jobs by their keys, the addresses of the `adapters` whose jobs are held, and the shards that the latest move has `reached`
// with an adapter's message.
import { encodeFunctionData, parseEther, toHex } from "viem";
import { adapterAbi } from "./adapter-code.js";
import { findAdapters, ifNoAdapter, standardOf } from "./adapter-directory.js";
import { carriedId, escrowOf, isPart } from "./carriers.js";
import { printable } from "./errors.js";
import { decodedHeldMessages } from "./holding.js";
import { jobFailure } from "./job-outcomes.js";
import { failureIn, pendingJobs, runGas } from "./job-records.js";
import { holdJobs, jobs as listJobs } from "./jobs.js";
import { rpc } from "./rpc.js";

/** The account that runs jobs, so that no test account's nonce or balance changes. It has no key. */
const RUNNER = "0x000000000000000000000000000000000000a0b5";
const RUNNER_WEI = parseEther("1000000");

/** Updates the backlog after each move. The network must hold its messages. */
export class Scheduler {
  constructor(clients, retries, decoding) {
    Object.assign(this, { clients, retries, decoding });
  }

  /** Hold the jobs of all adapters, and return the backlog from before the order. */
  async start() {
    const listed = (await Promise.all(this.clients.map(findAdapters))).flat();
    if (listed.length) {
      await this.#requireNoLoss();
      await this.#hold();
    }
    return this.collect({ origins: new Map(), adapters: new Set(listed.map(({ address }) => address)) }, { name: ">0", line: 0 });
  }

  /** Deliver the adapters' messages, and return the backlog. Everything new in it has the origin `move`. */
  async collect(before, move) {
    const origins = new Map(before.origins);
    function note(key) {
      if (!origins.has(key)) origins.set(key, { name: `${move.name}.${origins.size - before.origins.size + 1}`, line: move.line });
      return origins.get(key);
    }

    let held = await decodedHeldMessages(this.clients);
    const adapters = await this.#withNewAdapters(before.adapters, held);
    const reached = new Set();
    for (;;) {
      const internal = internalMessages(held, adapters);
      for (const message of held) {
        if (!internal.has(message)) note(message.id);
        else if (carriedId(message) && note(`${message.to} ${carriedId(message)}`).line === move.line) reached.add(message.destination);
      }
      if (!await this.#deliverLeading(held, internal)) break;
      held = await decodedHeldMessages(this.clients);
    }
    const jobs = new Map();
    for (const job of await this.#pending(adapters)) {
      const origin = note(`${job.adapter} ${job.id}`);
      if (await this.#mayRun(job)) jobs.set(origin.name, { ...job, origin });
    }
    return { held, jobs, origins, adapters, reached };
  }

  /** Run a job. Return the reason of its failure, or null if it succeeds. */
  async run(job) {
    const client = this.clients[job.shard];
    const call = await this.#call(job);
    const gas = await rpc(client, "eth_estimateGas", call);
    // A retry after a lost response would send a second transaction.
    const hash = await client.request({ method: "eth_sendUnsignedTransaction", params: [{ ...call, gas }] }, { retryCount: 0 });
    const { logs } = await rpc(client, "eth_getTransactionReceipt", hash);
    // The adapter logs the outcome last.
    const output = logs.length ? failureIn(logs.at(-1)) : "0x";
    return output && jobFailure(job, output, this.decoding).reason;
  }

  /** Return the pending jobs by shard, then by the adapter's address, then oldest first. */
  async #pending(adapters) {
    const sorted = [...adapters].sort((a, b) => (BigInt(a) < BigInt(b) ? -1 : 1));
    const lists = this.clients.flatMap((client, shard) => sorted.map(async (adapter) => {
      const records = await pendingJobs(client, adapter).catch(ifNoAdapter([]));
      return records.map((record) => ({ ...record, shard }));
    }));
    return (await Promise.all(lists)).flat();
  }

  /** Return whether a job is a move. A retry that fails changes nothing, so it is none. */
  async #mayRun(job) {
    if (job.isBlocked || !job.failures) return !job.isBlocked;
    return this.retries && BigInt(await rpc(this.clients[job.shard], "eth_call", await this.#call(job), "pending")) === 1n;
  }

  async #call(job) {
    const args = [job.id, await runGas(this.clients[job.shard], job)];
    return { from: RUNNER, to: job.adapter, data: encodeFunctionData({ abi: adapterAbi, functionName: "execute", args }) };
  }

  /** Return `known` and the adapters that a step has deployed and used, after holding their jobs. */
  async #withNewAdapters(known, held) {
    const adapters = new Set(known);
    for (const { source, to } of held.filter(carriedId)) {
      if (!adapters.has(to) && await standardOf(this.clients[source], to)) adapters.add(to);
    }
    if (adapters.size > known.size) await this.#hold();
    return adapters;
  }

  /** Throw if an earlier message is undelivered. The search would miss its job, and those that it blocks. */
  async #requireNoLoss() {
    const lost = (await listJobs(this.clients)).find(({ state }) => state === "undelivered");
    if (lost) throw new Error(`explore() cannot start while the message ${lost.id} is undelivered: send it again with runJob.`);
  }

  async #hold() {
    await holdJobs(this.clients);
    for (const client of this.clients) await rpc(client, "anvil_setBalance", RUNNER, toHex(RUNNER_WEI));
  }

  /** Deliver the adapters' messages that no other message of their channel precedes. Return whether there were any. */
  async #deliverLeading(held, internal) {
    const stopped = new Set();
    let hasDelivered = false;
    for (const message of held) {
      const params = [message.source, message.destination];
      if (!internal.has(message)) stopped.add(String(params));
      if (stopped.has(String(params))) continue;
      await this.clients[0].request({ method: "dev_deliverMessage", params }, { retryCount: 0 });
      hasDelivered = true;
      if (isPart(message)) await this.#requireArrival(message);
    }
    return hasDelivered;
  }

  /** Throw if a part was delivered without effect. The search would miss its job. */
  async #requireArrival({ id, destination }) {
    const { delivery } = (await rpc(this.clients[destination], "shard_getCrossShardTransaction", id)).receipts[0];
    const cause = delivery.noCode ? "no adapter is there" : delivery.error;
    if (!cause) return;
    const remedy = "deploy the adapter on all shards, and do not raise the base fee in a step";
    throw new Error(`explore() cannot deliver an adapter's message to shard ${destination} (${printable(cause)}): ${remedy}.`);
  }
}

/** Return the adapters' own messages: their calls, transfers to escrows, and refunds. */
function internalMessages(held, adapters) {
  const calls = held.filter((message) => adapters.has(message.to) && carriedId(message));
  const escrows = new Set(calls.map((call) => escrowOf(call.to, carriedId(call))));
  const coins = held.filter(({ kind, to }) => (kind === "refund" && adapters.has(to)) || (kind === "transfer" && escrows.has(to)));
  return new Set([...calls, ...coins]);
}
