// An address's tokens on a shard. Nodes have no such index, so this searches the newest blocks for Transfer events.

import { stringIn } from "./decode.js";
import { eventOf, isCoinTransfer, TRANSFER_TOPIC } from "./events.js";
import { int } from "./format.js";
import { CallRefused, storedLogs } from "./rpc.js";

export const TRANSFERS_MAX = 25;
const BLOCKS_MAX = 10_000, TOKENS_MAX = 20;
const BALANCE_OF = "0x70a08231", SYMBOL = "0x95d89b41", DECIMALS = "0x313ce567";
const DECIMALS_MAX = 77n, LETTERS_MAX = 24;

const quantity = (number) => `0x${number.toString(16)}`;
const numberIn = (hex) => (/^0x[0-9a-f]{64}$/.test(hex) ? BigInt(hex) : null);

export class Holdings {
  constructor(rpc, network, shard, address) {
    Object.assign(this, { rpc, network, shard, address, padded: `0x${address.slice(2).padStart(64, "0")}` });
    /** Newest first. */
    this.transfers = [];
    /** By contract: its symbol, decimals and the address's balance. A value that the contract does not report is null. */
    this.tokens = new Map();
    /** The range of blocks that was searched. */
    this.first = 0;
    this.last = -1;
    this.span = BLOCKS_MAX;
    this.isFollowing = false;
  }

  /** Search at most `span` new blocks. If the node rejects the query, use a smaller span next time, as there may be too many logs. */
  async follow() {
    const head = this.network.head(this.shard), first = Math.max(0, this.last + 1, head - this.span + 1);
    if (this.isFollowing || first > head) return;
    this.isFollowing = true;
    try {
      const request = (...topics) => storedLogs(this.rpc, this.shard, { fromBlock: quantity(first), toBlock: quantity(head), topics: [TRANSFER_TOPIC, ...topics] });
      const [out, into] = await Promise.all([request(this.padded), request(null, this.padded)]);
      await this.addTransfers([...out.logs, ...into.logs.filter((log) => log.topics[1] !== this.padded)]);
      const searched = Math.max(first, out.first ?? 0, into.first ?? 0);
      if (searched > this.last + 1) this.first = searched;
      this.last = head;
    } catch (error) {
      if (!(error instanceof CallRefused)) throw error;
      this.span = Math.ceil(this.span / 10);
    } finally {
      this.isFollowing = false;
    }
  }

  async addTransfers(logs) {
    const found = logs.filter((log) => !isCoinTransfer(log)).map((log) => ({ log, event: eventOf(log) })).filter((one) => one.event).map(({ log, event }) => {
      const [from, to, units] = event.values.map((one) => one.value);
      return { shard: this.shard, log, from, to, units, isNft: log.topics.length === 4 };
    }).sort((a, b) => int(b.log.blockNumber) - int(a.log.blockNumber) || int(b.log.logIndex) - int(a.log.logIndex));
    let room = TOKENS_MAX - this.tokens.size;
    const moved = [...new Map(found.map((one) => [one.log.address, one.isNft]))].filter(([token]) => this.tokens.has(token) || room-- > 0);
    const described = await Promise.all(moved.map(([token, isNft]) => this.describe(token, isNft)));
    moved.forEach(([token], i) => this.tokens.set(token, described[i]));
    this.transfers = [...found, ...this.transfers].slice(0, TRANSFERS_MAX);
  }

  async describe(token, isNft) {
    const request = (input) => this.rpc.shard(this.shard, "eth_call", { to: token, input }, "latest").catch(() => "0x");
    const [symbol, decimalsOutput, balance] = await Promise.all([request(SYMBOL), isNft ? "0x" : request(DECIMALS), request(BALANCE_OF + this.padded.slice(2))]);
    const decimals = numberIn(decimalsOutput);
    return { symbol: stringIn(symbol)?.slice(0, LETTERS_MAX) ?? null, decimals: decimals !== null && decimals <= DECIMALS_MAX ? Number(decimals) : 0,
      isNft, balance: numberIn(balance) };
  }
}
