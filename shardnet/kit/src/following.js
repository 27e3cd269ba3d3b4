// Waits for the messages that shard_getOutcome lists for a transaction, and adds the jobs of adapters and the messages of those jobs.
import { standardOf } from "./adapter-directory.js";
import { carriedId, escrowOf, isLost, isPart, partNumber } from "./carriers.js";
import { jobMessage, settledJob, undeliveredJob } from "./job-outcomes.js";
import { jobsIn, readJob } from "./job-records.js";
import { carrierOf, isMissing } from "./lost-parts.js";
import { sentIn, waitForBeacon, waitForDelivery } from "./messages.js";
import { KnownMessages } from "./outcomes.js";
import { Deadline, receiptOrNull } from "./rpc.js";

/** Maximum number of messages that one wait follows. Contracts can send each other messages without end. */
const MESSAGES_MAX = 10_000;

export function waitForMessages(clients, hash, { timeoutMs, onProgress, ...decoding } = {}) {
  return new Follower(clients, hash, new Deadline(timeoutMs), decoding, onProgress).follow();
}

/** One wait. It lists an adapter's jobs in place of the calls, transfers and refunds that carry them. */
class Follower {
  #messages = [];
  #receipts = [];
  /** The receipts and jobs that have been found, each with its shard. */
  #seen = new Set();
  /** Whether each address that was checked is an adapter. */
  #adapters = new Map();

  constructor(clients, hash, deadline, decoding, onProgress) {
    Object.assign(this, { clients, hash, deadline, decoding, onProgress, known: new KnownMessages(clients[0]) });
  }

  async follow() {
    const { hash } = this;
    const origin = await this.deadline.poll(() => this.#findOrigin(), `No shard has mined the transaction ${hash}`);
    if (origin.receipt.status !== "success") {
      throw new Error(`The transaction ${hash} reverted on shard ${origin.shard}: run \`shardnet trace ${hash}\` to see why.`);
    }
    this.#addReceipt(origin.shard, origin.receipt);
    // The list grows during the loop.
    for (const { shard, receipt } of this.#receipts) await this.#followReceipt(shard, receipt);
    return this.#messages;
  }

  async #findOrigin() {
    for (const [shard, client] of this.clients.entries()) {
      const receipt = await receiptOrNull(client, this.hash);
      if (receipt) return { shard, receipt };
    }
    return null;
  }

  async #followReceipt(shard, receipt) {
    for (const { adapter, id } of jobsIn(receipt.logs)) {
      if (await this.#isAdapter(shard, adapter)) await this.#followJob(shard, adapter, id);
    }
    const sent = await sentIn(this.known, receipt, this.deadline);
    const carriers = [];
    for (const each of sent) {
      if (carriedId(each) && this.clients[each.destination] && await this.#isAdapter(shard, each.to)) carriers.push(each);
    }
    const escrows = new Set(carriers.map((each) => `${each.to} ${escrowOf(each.to, carriedId(each))}`));
    for (const each of sent) {
      this.#checkLimits();
      const isAdaptersCoins = escrows.has(`${each.sender} ${each.to}`) || (each.kind === "refund" && this.#adapters.get(each.to));
      // The beacon chain's number follows those of the shards.
      if (each.destination === this.clients.length) {
        await this.#announce({ ...each, kind: "beacon" });
        await this.#add(await waitForBeacon(this.known, each, this.deadline));
      } else if (carriers.includes(each)) {
        await this.#announce({ ...each, kind: "job", id: carriedId(each) });
        await this.#followCarrier(each);
      } else if (!isAdaptersCoins) {
        await this.#announce(each);
        await this.#add(await this.#delivery(each));
      }
    }
    for (const each of carriers) await this.#followJob(each.destination, each.to, carriedId(each));
  }

  /** Wait for a carrier. If it loses a part of which no later copy has arrived, list the message's job as failed. */
  async #followCarrier(sent) {
    if (!isLost(await this.#delivery(sent)) || !isPart(sent)) return;
    const channel = { adapter: sent.to, source: sent.source, destination: sent.destination };
    const latest = await this.#delivery({ ...sent, id: await carrierOf(this.clients, channel, partNumber(sent)) });
    if (await isMissing(this.clients, channel, partNumber(sent)) && this.#isNew(sent.destination, sent.to, carriedId(sent))) {
      await this.#add(undeliveredJob(carriedId(sent), latest));
    }
  }

  async #followJob(shard, adapter, id) {
    const client = this.clients[shard];
    const job = this.#isNew(shard, adapter, id) && await readJob(client, adapter, id);
    if (!job) return;
    await this.#announce({ kind: "job", source: job.source, destination: shard, id });
    const settled = await this.deadline.poll(() => settledJob(client, job), `Shard ${shard} has not run the job ${id}`);
    const message = await jobMessage(this.clients, shard, settled, this.decoding);
    await this.#add(message);
    if (message.receipt) this.#addReceipt(shard, message.receipt);
  }

  async #delivery(sent) {
    const message = await waitForDelivery(this.clients, this.known, sent, this.deadline, this.decoding);
    this.#addReceipt(sent.destination, message.receipt);
    return message;
  }

  /** Report that the wait for a message starts. A job is reported once, although several messages may carry it. */
  async #announce({ kind, source, destination, id }) {
    if (this.#isNew("announced", destination, id)) await this.onProgress?.({ kind, source, destination, id, message: null });
  }

  async #add(message) {
    const { kind, source, destination, id } = message;
    this.#messages.push(message);
    await this.onProgress?.({ kind, source, destination, id, message });
  }

  #checkLimits() {
    if (this.#messages.length < MESSAGES_MAX && Date.now() <= this.deadline.end) return;
    throw new Error(`The transaction ${this.hash} keeps causing messages (${this.#messages.length} so far): check the contracts for a loop.`);
  }

  #addReceipt(shard, receipt) {
    if (this.#isNew(shard, receipt.transactionHash)) this.#receipts.push({ shard, receipt });
  }

  /** Return whether `key` is seen for the first time. */
  #isNew(...key) {
    const isNew = !this.#seen.has(String(key));
    this.#seen.add(String(key));
    return isNew;
  }

  async #isAdapter(shard, address) {
    if (!this.#adapters.has(address)) this.#adapters.set(address, await standardOf(this.clients[shard], address) !== null);
    return this.#adapters.get(address);
  }
}
