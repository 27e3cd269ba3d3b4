import type { Address, Chain, Client, Transport } from "viem";
import type { DeployOptions, Deployed } from "./actions.js";
import type { nftAbi, tokenAbi } from "./token-abis.js";

export * from "./token-abis.js";

/** The options that `deployToken` and `deployNft` share. */
export interface AssetOptions extends Pick<DeployOptions, "account" | "salt"> {
  /** The token's name, of at most 32 bytes. The default is "Pebble". */
  name?: string;
  /** The token's symbol, of at most 8 bytes. The default is "PBL". */
  symbol?: string;
  /** The shard on which the tokens are created. The default is 0. */
  home?: number;
}

/** The options of `deployToken`. */
export interface TokenOptions extends AssetOptions {
  /** The whole supply, in units of 10^-18 tokens. The default is a million tokens. */
  supply?: bigint;
  /** The account or contract that gets the supply on the home shard. The default is the payer. */
  holder?: Address | { address: Address };
}

/** The options of `deployNft`. */
export interface NftOptions extends AssetOptions {
  /** The only account or contract that can call `mint`. The default is the payer. */
  minter?: Address | { address: Address };
}

/** The standard ERC-20 token on all shards, with typed functions. */
export type Token<client extends Client> = Deployed<typeof tokenAbi, client>;
/** The standard ERC-721 token on all shards, with typed functions. */
export type Nft<client extends Client> = Deployed<typeof nftAbi, client>;

/** Deploy the standard ERC-20 token at one address on all shards. `clients` has one client per shard, in order. */
export function deployToken<client extends Client<Transport, Chain>>(
  clients: readonly client[], options?: TokenOptions,
): Promise<Token<client>>;

/** Deploy the standard ERC-721 token at one address on all shards. `clients` has one client per shard, in order. */
export function deployNft<client extends Client<Transport, Chain>>(clients: readonly client[], options?: NftOptions): Promise<Nft<client>>;
