// An address's tokens on a shard. Nodes have no such index, so this searches the newest blocks for Transfer events.

import { eventOf, isCoinTransfer, TRANSFER_TOPIC } from "./events.js";
import { int } from "./format.js";
import { LogFeed } from "./log_search.js";
import { readNumber, readToken } from "./token_facts.js";

export const TRANSFERS_MAX = 25;
const BLOCKS_MAX = 10_000, LOGS_MAX = 1000, TOKENS_MAX = 20;

const isTokenTransfer = (log) => !isCoinTransfer(log) && Boolean(eventOf(log));
const isNftTransfer = (log) => log.topics.length === 4;
const placeOf = (log) => `${log?.blockNumber} ${log?.logIndex}`;

export class Holdings {
  constructor(rpc, network, shard, address) {
    Object.assign(this, { rpc, network, shard, address, padded: `0x${address.slice(2).padStart(64, "0")}` });
    /** Newest first. */
    this.transfers = [];
    /** By contract: its symbol, decimals and the address's balance. A value that the contract does not report is null. */
    this.tokens = new Map();
    const feed = (...topics) => new LogFeed(rpc, shard, { filter: { topics: [TRANSFER_TOPIC, ...topics] }, logsMax: LOGS_MAX, blocksMax: BLOCKS_MAX, keep: isTokenTransfer });
    this.feeds = [feed(this.padded), feed(null, this.padded)];
    /** Changes with `transfers` and `tokens`. */
    this.version = "";
  }

  /** The search of both directions as one `LogFeed`: the blocks that both cover, and the trouble of either. */
  get search() {
    const [out, into] = this.feeds, shorter = out.first >= into.first ? out : into;
    return { ...shorter, last: Math.min(out.last, into.last), failure: out.failure ?? into.failure };
  }

  /** Search the new blocks, and read the balance of each token that has moved. */
  async follow() {
    await Promise.all(this.feeds.map((feed) => feed.follow(this.network.head(this.shard))));
    const version = this.feeds.map(({ logs }) => `${logs.length} ${placeOf(logs[0])}`).join();
    if (version === this.version) return;
    const [out, into] = this.feeds;
    const found = [...out.logs, ...into.logs.filter((log) => log.topics[1] !== this.padded)]
      .sort((a, b) => int(b.blockNumber) - int(a.blockNumber) || int(b.logIndex) - int(a.logIndex));
    const newest = [...new Set(found.map((log) => log.address))].slice(0, TOKENS_MAX).map((token) => found.find((log) => log.address === token));
    this.tokens = new Map(await Promise.all(newest.map(async (log) => {
      const known = this.tokens.get(log.address), movedAt = placeOf(log);
      return [log.address, known?.movedAt === movedAt ? known : { ...await this.describe(log.address, isNftTransfer(log)), movedAt }];
    })));
    this.transfers = found.slice(0, TRANSFERS_MAX).map((log) => {
      const [from, to, units] = eventOf(log).values.map((one) => one.value);
      return { shard: this.shard, log, from, to, units, isNft: isNftTransfer(log) };
    });
    this.version = version;
  }

  async describe(token, isNft) {
    const { rpc, shard, address } = this;
    const [facts, balance] = await Promise.all([readToken(rpc, shard, token), readNumber(rpc, shard, token, "balanceOf(address)", address)]);
    return { ...facts, isNft, balance };
  }
}
