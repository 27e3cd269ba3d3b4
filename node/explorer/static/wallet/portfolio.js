// An account's coins and tokens on every shard.

import { Holdings } from "../lib/holdings.js";
import { guarded } from "../lib/panels.js";
import { readNumber, readToken } from "../lib/token_facts.js";

export const TOKENS_MAX = 20;
const NAMED_TOKENS_MAX = 5;
/** A token's balance can change without an event, so it is also read again after this time. */
const TOKEN_AGE_MS_MAX = 15_000;

/** The tokens that the user has named on this page, newest first. They are shown even if no search finds them. */
let namedTokens = [];

export function nameToken(address) {
  namedTokens = [address, ...namedTokens.filter((other) => other !== address)].slice(0, NAMED_TOKENS_MAX);
}

/** An account's assets on one shard. `coins` is null until it is read. `tokens` maps addresses to their facts and `balance`. */
class ShardAssets {
  constructor({ rpc, network }, shard, address) {
    Object.assign(this, { rpc, shard, address, coins: null, tokens: new Map() });
    this.holdings = new Holdings(rpc, network, shard, address);
  }

  async readCoins() {
    this.coins = BigInt(await this.rpc.shard(this.shard, "eth_getBalance", this.address, "latest"));
  }

  /** Return the addresses of the ERC-20 tokens that the account has recently sent or received here, and still holds. */
  get found() {
    return [...this.holdings.tokens].filter(([, { isNft, balance }]) => !isNft && balance > 0n).map(([address]) => address);
  }

  get held() {
    return [...this.tokens.values()].filter(({ balance }) => balance > 0n).map(({ address }) => address);
  }

  async readTokens(addresses) {
    const { rpc, shard } = this;
    const version = [this.holdings.version, Math.floor(Date.now() / TOKEN_AGE_MS_MAX), ...addresses].join();
    if (version === this.version) return;
    const read = async (address) => {
      const balance = await readNumber(rpc, shard, address, "balanceOf(address)", this.address);
      const facts = balance !== null && (await readToken(rpc, shard, address));
      return facts ? [[address, { ...facts, balance }]] : [];
    };
    this.tokens = new Map((await Promise.all(addresses.map(read))).flat());
    this.version = version;
  }
}

export class Portfolio {
  /** `onChange` runs after each read. Each of `shards` has a `reading` from `guarded`, so a failing shard does not hide the others. */
  constructor(app, address, onChange) {
    this.address = address;
    this.shards = app.config.shards.map(({ shard }) => new ShardAssets(app, shard, address));
    for (const assets of this.shards) {
      assets.reading = guarded(
        async () => {
          await Promise.all([assets.readCoins().then(onChange), assets.holdings.follow()]);
          await assets.readTokens(this.addresses());
          onChange();
        },
        { isQuiet: true },
      );
    }
  }

  /** Return the tokens to read. Anybody can send tokens, so new ones displace no held one, and the shards take turns. */
  addresses() {
    const found = this.shards.flatMap((assets) => assets.found.map((address, rank) => ({ address, rank })));
    const inTurns = found.sort((a, b) => a.rank - b.rank).map(({ address }) => address);
    return [...new Set([...namedTokens, ...this.shards.flatMap(({ held }) => held), ...inTurns])].slice(0, TOKENS_MAX).sort();
  }

  /** Return the facts of each known token. A shard on which the account holds it is preferred, because shards may disagree. */
  tokens() {
    return this.addresses().flatMap((address) => {
      const copies = this.shards.flatMap(({ tokens }) => tokens.get(address) ?? []);
      return copies.find(({ balance }) => balance > 0n) ?? copies.slice(0, 1);
    });
  }

  /** Return the units of a token, or of coins for null, on a shard. Return null if they are not known. */
  balance(shard, token) {
    const { coins, tokens } = this.shards[shard];
    return token === null ? coins : (tokens.get(token)?.balance ?? null);
  }

  update() {
    return Promise.all(this.shards.map(({ reading }) => reading.update()));
  }
}
