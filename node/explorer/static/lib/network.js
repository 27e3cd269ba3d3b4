// The live state of the network: heads, supply and the newest blocks of every chain. It is polled every second while the page is visible.
//
// A poll fails only if the node's status does. Every other part is read by itself, and keeps its last value and its error if it fails.

import { cached, clearCaches } from "./cache.js";
import { OUTBOX, SENT_TOPIC, sentOf } from "./decode.js";
import { int } from "./format.js";
import { LogFeed } from "./log_search.js";
import { setShardCount } from "./parts.js";
import { reloadFor } from "./reset.js";
import { unlessPruned } from "./rpc.js";
import { briefly } from "./waiting.js";

const POLL_MS = 1000;
const PAUSE_MS_MIN = 250;
const RETRY_MS_MAX = 5000;
const BLOCKS_KEPT = 64;
const RATE_SECONDS = 30;
const CHANNELS_MAX = 12;
/** A nonce beyond every message, so that the response has only a channel's counts. */
const NONCE_MAX = "0xffffffffffffffff";
export const MESSAGES_KEPT = 50;
const MESSAGES = { filter: { address: OUTBOX, topics: [SENT_TOPIC] }, logsMax: MESSAGES_KEPT, blocksMax: 10_000 };
const BLOCKS_CACHED_MAX = 2000;
const olderBlocks = cached(BLOCKS_CACHED_MAX);

const headOf = (entry) => int((entry.latest ?? entry.finalized).number);

/** The JSON-RPC address belongs to another network than the page, as when a second network runs on remapped ports. */
export class OtherNetwork extends Error {}

export class Network {
  constructor(rpc, config) {
    this.rpc = rpc;
    this.config = config;
    this.shardCount = config.shards.length;
    setShardCount(this.shardCount);
    this.status = null;
    this.supply = null;
    this.clear();
    /** By part, the error of its last read. The parts are "supply", "channels", "beacon" and the number of each shard. */
    this.errors = new Map();
    this.reading = new Map();
    this.jumps = 0; // times that a chain grew by more blocks than are kept, as while the tab was hidden
    this.pending = null; // messages in flight, once the channels have been read
    this.uncounted = 0; // channels that could not be read
    this.closed = 0; // channels that are full
    this.reverts = 0; // times that the development chain was seen to lose blocks
    this.revertsOfNode = null; // the node's own count at the last poll, if it has development controls
    this.lastPollTime = 0;
    this.failures = 0;
    this.lastGrowth = Date.now();
    this.heights = "";
    this.listeners = new Set();
  }

  /** Run `listener` after each poll. Return a function that removes it. */
  watch(listener) {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  async start() {
    document.addEventListener("visibilitychange", () => document.hidden || this.pollSoon());
    for (;;) {
      if (!document.hidden) await this.poll();
      this.lastPollTime = Date.now();
      const pause = this.failures ? Math.min(POLL_MS * 2 ** (this.failures - 1), RETRY_MS_MAX) : POLL_MS;
      await new Promise((wake) => {
        this.wake = wake;
        setTimeout(wake, pause);
      });
    }
  }

  /** Poll soon, because something is known to have changed. */
  pollSoon() {
    setTimeout(() => this.wake?.(), Math.max(0, this.lastPollTime + PAUSE_MS_MIN - Date.now()));
  }

  async poll() {
    try {
      const supply = this.read("supply", async () => { this.supply = await this.rpc.beacon("shard_getSupply"); });
      const status = await this.rpc.beacon("shard_getNetwork");
      if (status.genesisRoot !== this.config.genesisRoot) {
        // Only a page that has seen its own network reloads, so a server that alternates between two cannot cause a tight loop.
        if (this.status && await reloadFor(this.config, status.genesisRoot)) return;
        throw new OtherNetwork();
      }
      if (this.config.devnet && await this.wasReverted(status)) this.reset();
      this.revertsOfNode = status.reverts;
      await briefly(Promise.all([supply.then(() => this.read("channels", () => this.fetchChannels())),
        this.read("beacon", () => this.fetchBeacon(int(status.beacon.head.number))),
        ...status.shards.flatMap((entry, shard) => [this.read(shard, () => this.fetchBlocks(shard, headOf(entry))), this.fetchMessages(shard, headOf(entry))])]));
      this.status = status;
      this.failures = 0;
      this.error = null;
      const heights = JSON.stringify([status.beacon.head, status.shards.map((entry) => entry.latest)]);
      // On the first poll, use the newest block's timestamp, so that a stalled network shows at once. Later, use only the local clock.
      if (heights !== this.heights) this.lastGrowth = this.heights ? Date.now() : this.newestTime();
      this.heights = heights;
    } catch (error) {
      this.failures += 1;
      this.error = error;
    }
    for (const listener of [...this.listeners]) listener();
  }

  /** Run `load` unless the last one for this part is still running, and record its outcome in `errors`. */
  read(part, load) {
    if (!this.reading.has(part)) {
      this.reading.set(part, load().then(() => this.errors.delete(part), (error) => this.errors.set(part, error)).finally(() => this.reading.delete(part)));
    }
    return this.reading.get(part);
  }

  /** Whether the chains have lost blocks since the last poll, as after evm_revert or a restart of `shardnet dev`. */
  async wasReverted(status) {
    // A view can read a block that is mined and reverted between two polls. Only the node's count reveals that revert.
    if (this.revertsOfNode && status.reverts !== this.revertsOfNode) return true;
    // The count misses restarts and forced committee changes, so also check that the known blocks are still in their chains.
    // A block that cannot be read, for example because it was pruned while the tab was hidden, is no sign of a revert.
    const isGone = async ([known], head, read) => Boolean(known && head) && known.hash !== head.hash
      && (int(known.number) >= int(head.number) || known.hash !== (await read(known.number).catch(() => known))?.hash);
    const gone = await Promise.all([isGone(this.beaconBlocks, status.beacon.head, (number) => this.rpc.beacon("beacon_getBlock", number)),
      ...status.shards.map((entry, shard) => isGone(this.blocks[shard], entry.latest, (number) => this.rpc.shard(shard, "eth_getBlockByNumber", number, false)))]);
    return gone.includes(true);
  }

  clear() {
    const { shards } = this.config;
    Object.assign(this, { blocks: shards.map(() => []), beaconBlocks: [], messages: [], messageFeeds: shards.map((_, shard) => new LogFeed(this.rpc, shard, MESSAGES)) });
  }

  reset() {
    this.clear();
    this.reverts += 1;
    clearCaches();
  }

  /** Return a shard's block with its transaction hashes, or null. */
  async block(shard, number) {
    return this.blocks[shard].find((block) => int(block.number) === number)
      ?? olderBlocks(`${shard} ${number}`, () => this.rpc.shard(shard, "eth_getBlockByNumber", `0x${number.toString(16)}`, false));
  }

  /** Return the channels whose backlog is polled: all in a small network, and those with value in flight in a large one. */
  channels(supply) {
    const shards = this.config.shards.map((entry) => `0x${entry.shard.toString(16)}`);
    const all = shards.flatMap((source) => shards.filter((destination) => destination !== source).map((destination) => [source, destination]));
    if (all.length <= CHANNELS_MAX) return all;
    if (this.errors.has("supply")) throw this.errors.get("supply");
    const held = supply.inFlight.map((flow) => [flow.source, flow.destination]);
    return held.filter((pair) => pair.every((chain) => int(chain) < this.shardCount)).slice(0, CHANNELS_MAX);
  }

  async fetchChannels() {
    const outcomes = await Promise.allSettled(this.channels(this.supply).map(([source, destination]) => this.rpc.beacon("shard_getPendingReceipts", source, destination, NONCE_MAX)));
    const views = outcomes.map(({ value }) => value);
    // A node refuses a channel if it hosts neither end.
    this.uncounted = outcomes.filter(({ status }) => status === "rejected").length;
    if (this.uncounted && this.uncounted === outcomes.length) throw outcomes[0].reason;
    this.closed = views.filter((channel) => channel?.closed).length;
    this.pending = views.reduce((sum, channel) => sum + (channel ? int(channel.sent) - int(channel.delivered) : 0), 0);
  }

  async fetchBlocks(shard, head) {
    const { blocks } = this; // A reset replaces this list, which discards a late result.
    blocks[shard] = await this.extend(blocks[shard], head, (number) => this.rpc.shard(shard, "eth_getBlockByNumber", `0x${number.toString(16)}`, false));
  }

  async fetchMessages(shard, head) {
    await this.messageFeeds[shard].follow(head);
    const found = this.messageFeeds.flatMap((feed) => feed.logs.map((log) => ({ ...sentOf(log), source: feed.shard })));
    this.messages = found.sort((a, b) => b.time - a.time || b.block - a.block).slice(0, MESSAGES_KEPT);
  }

  async fetchBeacon(head) {
    const { reverts } = this, blocks = await this.extend(this.beaconBlocks, head, (number) => this.rpc.beacon("beacon_getBlock", `0x${number.toString(16)}`));
    if (reverts === this.reverts) this.beaconBlocks = blocks;
  }

  /** Fetch the blocks that are missing up to `head`. Return the newest blocks, newest first. */
  async extend(known, head, fetchBlock) {
    const top = known.length ? int(known[0].number) : -1;
    if (head < top) known = [];
    const first = Math.max(0, head - BLOCKS_KEPT + 1, head < top ? 0 : top + 1);
    const wanted = [];
    for (let number = head; number >= first; number--) wanted.push(unlessPruned(fetchBlock(number)));
    const found = (await Promise.all(wanted)).filter(Boolean);
    const hasJumped = known.length > 0 && first > top + 1;
    if (hasJumped) this.jumps += 1;
    return [...found, ...(hasJumped ? [] : known)].slice(0, BLOCKS_KEPT);
  }

  /** Return the timestamp of the newest block of any chain in ms, but no later than now. */
  newestTime() {
    const times = [this.beaconBlocks, ...this.blocks].filter((blocks) => blocks.length).map((blocks) => int(blocks[0].timestamp) * 1000);
    return times.length ? Math.min(Date.now(), Math.max(...times)) : Date.now();
  }

  /** Return the transactions per second in the recent blocks of one shard, or of all. Return null if those could not be read. */
  rate(shard = null) {
    const shards = shard === null ? [...this.blocks.keys()] : [shard];
    if (shards.some((each) => this.errors.has(each) || !this.blocks[each].length)) return null;
    const blocks = shards.flatMap((each) => this.blocks[each]);
    const now = Date.now() / 1000;
    const recent = blocks.filter((block) => Math.abs(now - int(block.timestamp)) <= RATE_SECONDS);
    return recent.reduce((sum, block) => sum + block.transactions.length, 0) / RATE_SECONDS;
  }

  /** Whether the node's faucet is on. Before the first poll, assume so on a development network. */
  get hasFaucet() {
    return this.config.devnet && this.status?.faucet !== null;
  }

  /** Return a shard's entry in shard_getNetwork, or null before the first poll. */
  shard(shard) {
    return this.status?.shards[shard] ?? null;
  }

  /** Return the height of a shard's newest block. For a shard that the node does not host, use the beacon chain's record. */
  head(shard) {
    return headOf(this.status.shards[shard]);
  }

  /** Return a shard block's finality: `finalized` (crosslinked in a final beacon block) or `safe` (confirmed by the shard's committee). */
  finality(shard, number) {
    const finalized = this.shard(shard)?.finalized;
    return finalized && number <= int(finalized.number) ? "finalized" : "safe";
  }
}
