// The entry point for tests and scripts on Node.js 20.10 or later. It starts a network, or connects to a running one.
import type {
  Abi, Account, Chain, Client, Hash, Hex, HttpTransport, PublicActions, TestActions, TestRpcSchema, WalletActions,
} from "viem";
import type {
  Adapter, AdapterOptions, Artifact, Check, DecodeOptions, DeployOptions, Deployed, Exploration, ExploreOptions, HeldMessage, Job, Message,
  MessageFailure, RunJobOptions, Standard, Step, WaitOptions,
} from "./actions.js";
import type { Nft, NftOptions, Token, TokenOptions } from "./tokens.js";

export * from "./actions.js";

/** A running network, as `startNetwork` and `connect` return it. */
export interface Network {
  /** The node's JSON-RPC URL. Shard N is at its path `/shard/N`. */
  url: string;
  /** The explorer's URL. It is null after `connect`. */
  explorer: string | null;
  /** The funded test accounts, or those passed to `connect`. The first is the default sender. */
  accounts: Account[];
  /** One viem client per shard, in order. */
  shards: ShardClient[];
  /** Create a contract on one shard with a plain transaction. Its constructor sees the account as `msg.sender`. */
  create<const abi extends Abi>(
    artifact: Artifact<abi>, options: Omit<DeployOptions, "salt" | "allowLoss"> & { shard: number },
  ): Promise<Deployed<abi, ShardClient>["on"][number]>;
  /** Deploy the standard ERC-20 token at one address on all shards. By default, the first account gets a million tokens on shard 0. */
  deployToken(options?: TokenOptions): Promise<Token<ShardClient>>;
  /** Deploy the standard ERC-721 token at one address on all shards. By default, the first account mints on shard 0. */
  deployNft(options?: NftOptions): Promise<Nft<ShardClient>>;
  /** Deploy a contract on one shard through the deterministic deployer, and return it as viem's `getContract` does. */
  deploy<const abi extends Abi>(
    artifact: Artifact<abi>, options: DeployOptions & { shard: number },
  ): Promise<Deployed<abi, ShardClient>["on"][number]>;
  /** Deploy a contract at one address on all shards. `waitForMessages` knows its errors, and those in `out/` and `artifacts/`. */
  deployEverywhere<const abi extends Abi>(artifact: Artifact<abi>, options?: DeployOptions): Promise<Deployed<abi, ShardClient>>;
  /**
   * Run a forge script of the project in the working directory on one shard, and return its contracts by name.
   * `script` is a path, a contract's name or `PATH:NAME`. The project's broadcast records are not changed.
   */
  runScript(script: string, options: ScriptOptions): Promise<ScriptRun>;
  /** Wait for a transaction's messages and all that follow from them. A failed delivery throws nothing, so check `success`. */
  waitForMessages(hash: Hash, options?: WaitOptions): Promise<Message[]>;
  /**
   * Return a transaction's call tree over all shards, or the whole tree that contains a message or job. This does not wait for messages.
   * It runs `shardnet trace`, which takes names and source lines from the build folders in the working directory.
   */
  trace(subject: Hash | { id: Hash }, options?: TraceOptions): Promise<CallTree>;
  /** Hold all messages between shards from now on, including refunds and results. This needs `shardnet dev`. */
  holdMessages(): Promise<void>;
  /** Return the held messages by source and destination, oldest first. */
  heldMessages(): Promise<HeldMessage[]>;
  /** Deliver the oldest held message from one shard to another, and return it. Messages that it sends are held. */
  deliverMessage(source: number, destination: number, options?: DecodeOptions): Promise<Message>;
  /** Deliver a held call or callback like `deliverMessage`, but make it fail. */
  failMessage(source: number, destination: number, failure: MessageFailure, options?: DecodeOptions): Promise<Message>;
  /** Stop holding, and return once all messages are delivered. */
  releaseMessages(): Promise<void>;
  /** Return the network's adapter for a standard. If there is none, deploy it on all shards, and give each of its pools 100 coins. */
  adapter(standard: Standard, options?: AdapterOptions): Promise<Adapter<ShardClient>>;
  /** Let the adapters' messages arrive from now on, but run their jobs only on `runJob`. This needs `shardnet dev`. */
  holdJobs(): Promise<void>;
  /** Return the jobs that have not succeeded, by destination and adapter, oldest first. */
  jobs(options?: DecodeOptions): Promise<Job[]>;
  /** Run or retry one of `jobs()`, or send its undelivered message again. A failed job throws nothing, so check `success`. */
  runJob(job: Job, options?: RunJobOptions): Promise<Message>;
  /** Stop holding jobs, and return once those without an attempt have run, oldest first. */
  releaseJobs(): Promise<void>;
  /**
   * Run the users' steps and their messages in every distinct order, and check `invariant` after each. This needs `shardnet dev`.
   * If an order fails, throw `OrderFailed`, whose report ends with that order's call trees.
   */
  explore(users: Record<string, readonly Step[]>, invariant: Check | null, options?: ExploreOptions): Promise<Exploration>;
  /** Snapshot all shards, the messages between them and the clock, and return the id. This needs `shardnet dev` or a single node. */
  snapshot(): Promise<Hex>;
  /** Return to a snapshot. This deletes it and all later ones. Throw if it was already deleted. */
  revert(id: Hex): Promise<void>;
  /** Stop the network if `startNetwork` started it. It also stops when this process ends. */
  stop(): Promise<void>;
}

/** The options of `startNetwork`. */
export interface StartOptions {
  /** The number of shards. The default is 2. */
  shards?: number;
  /** The chains that shards start from, each as `[SHARD=]URL[@BLOCK]`. With a block, their state is cached on disk. */
  fork?: string | readonly string[];
  /** The adapters to start with, each as `STANDARD[@ADDRESS][=ID,ID][:OPTION]`, such as `"layerzero=30101,30110"`. */
  adapters?: string | readonly string[];
  /** Further options of `shardnet dev`, such as `["--no-settle"]`. */
  args?: readonly string[];
  /** Set this to false to print transactions, revert reasons and `console.log`. */
  quiet?: boolean;
  /** The path of the program. The default is the variable SHARDNET_COMMAND, or `shardnet` on the PATH. */
  command?: string;
}

/** The options of `Network.runScript`. */
export interface ScriptOptions {
  /** The shard that gets the script's transactions. */
  shard: number;
  /** The chain id that the script expects, and sees as `block.chainid`. Its contracts see the shard's own. */
  chainId: number | bigint;
  /** The script's function, such as `"run(address,uint256)"`. The default is `"run()"`. */
  signature?: string;
  /** The function's arguments. */
  args?: readonly unknown[];
  /** Further environment variables. A contract counts as its address. */
  env?: Record<string, string | number | bigint | boolean | { address: Hex }>;
  /** The sender, unless the script names another. The default is the first account. Any but a test account needs `shardnet dev`. */
  account?: Account | Hex;
  /** The timeout for compiling, simulating and sending, in milliseconds. The default is five minutes. */
  timeoutMs?: number;
  /** Go on even if a salted contract would leave assets with the deterministic deployer, or its constructor depends on `tx.origin`. */
  allowLoss?: boolean;
}

/**
 * The contracts that a script has created. A name may start with its source, as in `src/Token.sol:Token`.
 * If `Token` is behind a proxy, the name stands for the proxy with the token's ABI, and `Token_Implementation` for the implementation.
 */
export interface ScriptRun {
  /** The contracts' names, in the order of creation. A contract without an artifact is named `Unknown`. */
  names: string[];
  /** The hashes of the script's transactions, in order. */
  transactions: Hash[];
  /** Forge's output, with the script's logs and return values. */
  output: string;
  /** Return the only contract of this name. Throw if there is none, or more than one. */
  get<abi extends Abi = Abi>(name: string): Deployed<abi, ShardClient>["on"][number];
  /** Return all contracts of this name, in the order of creation. */
  all<abi extends Abi = Abi>(name: string): Deployed<abi, ShardClient>["on"][number][];
}

/** A viem client of one shard, with the public, wallet and test actions. It sends from the network's first account by default. */
export type ShardClient = Client<
  HttpTransport, Chain, Account, TestRpcSchema<"anvil">,
  { mode: "anvil" } & TestActions & PublicActions<HttpTransport, Chain, Account> & WalletActions<Chain, Account>
>;

/** A transaction, message, call, event, job or remark. Its other fields are those that `shardnet trace --json` prints. */
export interface TreeNode {
  /** The kind of node, such as `transaction`, `message`, `call`, `event`, `job` or `remark`. */
  type: string;
  /** The nodes directly below it in the tree. */
  children: TreeNode[];
  /** The fields of its type, such as a message's `source` and `destination`. */
  [field: string]: unknown;
}

/** The calls, events and messages of a transaction on all shards. As a string, it is `text`. */
export interface CallTree {
  /** The tree as `shardnet trace` prints it, without the totals. */
  text: string;
  /** The tree as data, which is never folded. */
  root: TreeNode;
}

/** The options of `Network.trace`. */
export interface TraceOptions {
  /** Also show the inner work of adapters, and the calls to Inbox that authenticate a sender. */
  full?: boolean;
  /** With `full`, still hide the calls to Inbox that authenticate a sender. */
  foldInbox?: boolean;
}

/** Start `shardnet dev` on a free port, and return the network when it is ready. */
export function startNetwork(options?: StartOptions): Promise<Network>;

/**
 * Return the running network at `url`, of `shardnet dev` or `shardnet up`. The default is `http://127.0.0.1:8545`.
 * The default `accounts` are the ten test accounts. `command` is the program that prints call trees and runs scripts.
 */
export function connect(url?: string, options?: { accounts?: Account[] } & Pick<StartOptions, "command">): Promise<Network>;

/**
 * Read the JSON file that a compiler or framework wrote for one contract, such as `out/Counter.sol/Counter.json`.
 * Throw if a source has changed since forge or Hardhat built it. If that is only suspected, emit a `StaleBuildWarning`.
 */
export function readArtifact<abi extends Abi = Abi>(path: string | URL): Artifact<abi>;
