// The actions for your own viem clients, such as Hardhat's or a web page's. They also run in browsers.
// Their argument `clients` has one client per shard, in order.
import type { Abi, Account, Address, Chain, Client, GetContractReturnType, Hash, Hex, TransactionReceipt, Transport } from "viem";

export * from "./adapters.js";
export * from "./system.js";
export * from "./tokens.js";

/**
 * Return the viem chain of a shard. `url` is any JSON-RPC URL of a node, and `chainIdBase` is the chain id of shard 0.
 * The defaults are those of `shardnet dev` and `shardnet up`: `http://127.0.0.1:8545` and 735700.
 *
 * The URL's path is ignored. If a proxy serves the node under that path, set `keepPath: true`.
 * `explorer: true` adds the node's explorer as `blockExplorers`, to which wallets link. It also takes an explorer's URL.
 * `contracts` names the shard's well-known contracts for viem, such as `{ multicall3: { address } }`.
 */
export function shardChain(
  shard: number,
  options?: { url?: string; chainIdBase?: number; keepPath?: boolean; explorer?: boolean | string; contracts?: Chain["contracts"] },
): Chain;

/** A compiled contract, as forge, Hardhat, solc, Vyper, Remix or Ape writes it. */
export interface Artifact<abi extends Abi = Abi> {
  /** The contract's ABI. If it is `as const`, the deployed contract's functions are typed. */
  abi: abi;
  /** The creation code, as forge, Hardhat and Vyper write it. */
  bytecode?: string | { object: string };
  /** The field that holds the code in the standard JSON output of solc and Vyper. */
  evm?: object;
  /** The field that holds the code in Remix's artifacts. */
  data?: object;
  /** The creation code, as `solc --combined-json` writes it. */
  bin?: string;
  /** The field that holds the code in Ape's artifacts. */
  deploymentBytecode?: object;
}

/** The options of `deployEverywhere`, `deploy` and `create`. */
export interface DeployOptions {
  /** The constructor's arguments. Except in `create`, its `msg.sender` is the deterministic deployer, so pass an owner here. */
  args?: readonly unknown[];
  /** The CREATE2 salt. With a salt, shards that have the contract are skipped. Without one, each call creates a new contract. */
  salt?: bigint | number | Hex;
  /** The deployed libraries to link, by `NAME` or `SOURCE:NAME`. */
  libraries?: Record<string, Address | { address: Address }>;
  /** Wei for the constructor, on each shard. */
  value?: bigint;
  /** The payer. The default is each client's account. */
  account?: Account | Address;
  /** Errors of other contracts that this one may pass on. A `Network` adds those in the project's `out/` and `artifacts/`. */
  errors?: Abi;
  /** Deploy even if ownership, roles or tokens would stay with the deterministic deployer, or the constructor depends on `tx.origin`. */
  allowLoss?: boolean;
}

/** A contract at one address on all shards. */
export interface Deployed<abi extends Abi, client extends Client> {
  /** Its address on every shard. */
  address: Address;
  /** The artifact's ABI. */
  abi: abi;
  /** The contract on each shard, as viem's `getContract` returns it. `write` and `simulate` throw if the shard lacks the contract. */
  on: GetContractReturnType<abi, client, Address>[];
}

/** Deploy a contract at one address on all shards. `clients` has one client per shard, in order. */
export function deployEverywhere<const abi extends Abi, client extends Client<Transport, Chain>>(
  clients: readonly client[], artifact: Artifact<abi>, options?: DeployOptions,
): Promise<Deployed<abi, client>>;

/** Deploy a contract on one shard, and return it as viem's `getContract` does. `clients` has one client per shard, in order. */
export function deploy<const abi extends Abi, client extends Client<Transport, Chain>>(
  clients: readonly client[], artifact: Artifact<abi>, options: DeployOptions & { shard: number },
): Promise<Deployed<abi, client>["on"][number]>;

/** Like `deploy`, but with a plain transaction. The constructor sees the account as `msg.sender`, and its nonce decides the address. */
export function create<const abi extends Abi, client extends Client<Transport, Chain>>(
  clients: readonly client[], artifact: Artifact<abi>, options: Omit<DeployOptions, "salt" | "allowLoss"> & { shard: number },
): Promise<Deployed<abi, client>["on"][number]>;

/** A delivered message, or the job that a message of LayerZero, Hyperlane or ERC-7786 has caused. */
export interface Message {
  /** The message's id, which is also the hash of the transaction that delivered it. For a job, it is the job's id. */
  id: Hash;
  /**
   * A refund returns the coins of a failed call, or an unused fee. A result returns the outcome of a call and runs its callback.
   * A move carries contracts to another shard. `beacon` is a message to the beacon chain. A job is an adapter's call of `to`.
   */
  kind: "transfer" | "call" | "refund" | "result" | "move" | "beacon" | "job";
  /** The shard that sent it. */
  source: number;
  /** The shard that received it. For a message from Staking to the beacon chain, this is the number of shards. */
  destination: number;
  /** The account or contract that sent it. For a job, it is the adapter. */
  sender: Address;
  /** The recipient. For a job, it is the application. */
  to: Address;
  /** The wei that it carries. */
  amount: bigint;
  /** Whether the delivery succeeded. For a result, this is the success of the callback and not of the call. */
  success: boolean;
  /** The cause of a failure in one line, such as `SoldOut(2, 1)` or `out of gas`. Null after a success. */
  reason: string | null;
  /** The decoded revert data of a failure, if an ABI declares the error. */
  error: { name: string; args: readonly unknown[] } | null;
  /** Whether a call reached an address without code. Such a call succeeds, unless it has both an amount and data. */
  noCode: boolean;
  /** The receipt of the delivery, or of a job's latest attempt. Null for a job without one, and for a message to the beacon chain. */
  receipt: TransactionReceipt | null;
}

/** The options of `waitForMessages`. */
export interface WaitOptions {
  /** Return the ABI of the contract at an address. It decodes that contract's errors before `abi` is tried. */
  abiAt?: (address: Address) => Abi;
  /** Custom errors with which `reason` and `error` are decoded. Those of the kit's contracts are always known. */
  abi?: Abi;
  /** The timeout of the whole wait, in milliseconds. The default is one minute. */
  timeoutMs?: number;
  /** Called when the wait for each message starts, and again with its outcome. A promise that it returns is awaited. */
  onProgress?: (progress: Progress) => unknown;
}

/** The state of one message during `waitForMessages`. `message` is its outcome, or null when the wait for it starts. */
export type Progress = Pick<Message, "id" | "kind" | "source" | "destination"> & { message: Message | null };

/**
 * Wait for a transaction's messages and all that follow from them: refunds, results, and messages that deliveries send.
 * Return them with each message after the one that caused it. `clients` has one client per shard, in order.
 * Throw if the transaction itself reverted. A failed delivery throws nothing, so check `success`.
 * An adapter's message appears as its jobs. A job that has failed, cannot run yet or is undelivered has a false `success`.
 */
export function waitForMessages(clients: readonly Client[], hash: Hash, options?: WaitOptions): Promise<Message[]>;

/** A message that `shardnet dev` holds. `data` is the call data that `to` will receive: for a result, the call of `onCrossShardResult`. */
export type HeldMessage = Pick<Message, "id" | "kind" | "source" | "destination" | "sender" | "to" | "amount"> & { data: Hex };

/** The options `abi` and `abiAt`, which decode the reasons of failures. */
export type DecodeOptions = Omit<WaitOptions, "timeoutMs" | "onProgress">;

/** Hold all messages between shards from now on, including refunds and results. This needs `shardnet dev`. */
export function holdMessages(clients: readonly Client[]): Promise<void>;

/** Return the held messages by source and destination, oldest first. */
export function heldMessages(clients: readonly Client[]): Promise<HeldMessage[]>;

/**
 * Deliver the oldest held message from one shard to another, and return it. Messages that it sends are held.
 * If it runs a job that fails, `success` is false.
 */
export function deliverMessage(
  clients: readonly Client[], source: number, destination: number, options?: DecodeOptions,
): Promise<Message>;

/** A call or callback that you skip does not run, and pays nothing. One that runs out of gas pays for its whole gas limit. */
export type MessageFailure = "skip" | "out-of-gas";

/**
 * Deliver a held call or callback like `deliverMessage`, but make it fail.
 * Transfers and refunds cannot fail, so they are refused. So is a lack of gas at an address without code.
 */
export function failMessage(
  clients: readonly Client[], source: number, destination: number, failure: MessageFailure, options?: DecodeOptions,
): Promise<Message>;

/** Stop holding, and return once all messages are delivered. */
export function releaseMessages(clients: readonly Client[]): Promise<void>;

/** One action of a user, usually a transaction. It may revert. It must keep no state outside the chains, because it runs many times. */
export interface Step {
  /** Words that follow the user's name in a report, such as "withdraws". */
  name: string;
  /** Perform the action, and resolve once its transactions are sent. */
  run(): Promise<unknown>;
  /** The only shard that the step reads or changes, which spares equivalent orders. Leave it out if the step moves the clock. */
  shard?: number;
}

/** A function that throws or returns false if the state is wrong. */
export type Check = () => unknown;

/** The options of `explore`. */
export interface ExploreOptions extends DecodeOptions {
  /**
   * By default, `explore` checks every order, and throws if it cannot. It uses "states", or "delays" if its model lacks something.
   * "states" throws in that case too. "delays" and "random" may pass after a sample.
   * "delays" starts with the serial order, then delays one message, then two, and says which bound it has covered.
   */
  search?: "states" | "delays" | "random";
  /** A check that runs after each step, delivery and job. Beside it, the invariant may be null. */
  always?: Check;
  /** The maximum number of orders. If there are more, "delays" and "random" run a sample. The default is 100. */
  ordersMax?: number;
  /** The maximum number of states of each search over states. The default is 100,000. */
  statesMax?: number;
  /** A time limit for each search over states. There is none by default, so that a busy machine cannot change the result. */
  secondsMax?: number;
  /** About the most memory that a search over states may add to `shardnet dev`. The default is 1000. */
  megabytesMax?: number;
  /** Whether a second search over states takes one second per block. By default, it runs if the time matters to a contract. */
  advanceClock?: boolean;
  /** Count states as one if they differ only in the adapters' history, for as long as nothing reads that. The default is true. */
  mergeAdapterStates?: boolean;
  /** Let other moves overtake the arrival of an adapter's message. The default is true, except for "delays" and "random". */
  delayArrivals?: boolean;
  /** The seed that chooses the sample. The default is 0. */
  seed?: number;
  /** Run only this order. Copy it from the report of a failure, or from `OrderFailed.replay`. */
  replay?: string;
  /** Stop at the first failure. By default, the search continues and reports the shortest failing order. */
  failFast?: boolean;
  /** Leave out of a failing order the steps that do not matter, which takes at most 100 more runs. The default is true. */
  shrink?: boolean;
  /** Run an adapter's failed job again, at any point at which it would succeed. The default is true. */
  retries?: boolean;
  /** After a failure, leave the chains as the reported order left them, with messages held. By default, they are restored. */
  keep?: boolean;
  /** The most forced failures per order, in which a message or job lacks gas, or is skipped before protocol version 5. The default is 0. */
  failuresMax?: number;
  /**
   * Steps that run in sequence at the end of every order, before the invariant, such as a retry or a claim.
   * Their messages arrive before the next one runs, and are never forced to fail.
   */
  recover?: readonly Step[];
}

/** The result of `explore`. */
export interface Exploration {
  /** The number of orders that ran on the real chains. */
  orders: number;
  /** Whether every order was checked. If the time matters to a contract, that includes the search with one second per block. */
  isComplete: boolean;
  /** The printed summary. It names the steps and messages that never succeeded or never sent anything. */
  summary: string;
  /** If `ordersMax` ended a random search after ten orders or more, a rough estimate of the number of distinct orders. */
  ordersEstimate: number | null;
  /**
   * After an incomplete `search: "delays"`: every order ran that has the steps as listed, and at most this many delayed messages.
   * That leaves out orders with forced failures, whose coverage is in the summary.
   */
  delayBound?: number | null;
  /**
   * After a search over states: the number of distinct states that the orders pass through.
   * Like `outcomes`, it describes the first search, in which blocks have equal timestamps.
   * With `advanceClock: true`, both describe the second search instead, unless the test has failed before that search.
   */
  states?: number;
  /** After a search over states: the number of distinct states in which they end. */
  outcomes?: number;
}

/**
 * The error that `explore` throws if an order fails. Its `message` is the report, and describes the shortest failing order found.
 * Its `cause` is the error of that order.
 */
export class OrderFailed extends Error {
  /** The result of the whole search. */
  exploration: Exploration;
  /** The steps, deliveries and jobs of the reported order, in words. */
  lines: string[];
  /** The steps that this order omits because they do not matter. `replay` omits them too. */
  leftOut: string[];
  /** The value of the option `replay` that runs this order again. */
  replay: string;
}

/**
 * Run the users' steps and their messages in every distinct order. Print and return how many ran, or throw `OrderFailed`.
 * `users` maps names to steps, and each user's steps keep their order. `invariant` is checked at the end of each order.
 * This needs `shardnet dev` with automine. Afterwards, the network is as it was before, unless `keep` is set.
 * The jobs of adapters run in every order that their standard allows.
 * Only a `Network`'s `explore` adds the call trees of the failing order to its report.
 * A terminal shows the progress, from Node.js 20.16.
 */
export function explore(
  clients: readonly Client[], users: Record<string, readonly Step[]>, invariant: Check | null, options?: ExploreOptions,
): Promise<Exploration>;
