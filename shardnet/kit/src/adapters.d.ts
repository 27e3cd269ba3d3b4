import type { Abi, Account, Address, Chain, Client, Hash, Transport } from "viem";
import type { DecodeOptions, Deployed, Message, WaitOptions } from "./actions.js";

export type Standard = "layerzero" | "hyperlane" | "erc7786";

/** A LayerZero endpoint, Hyperlane mailbox or ERC-7786 gateway at one address on all shards. */
export interface Adapter<client extends Client = Client> extends Deployed<Abi, client> {
  standard: Standard;
  /** The endpoint id, domain or chain id of each shard. */
  ids: number[];
}

export interface AdapterOptions {
  /** The address that an application has hard-coded. This needs `shardnet dev`. */
  address?: Address;
  /** The endpoint id or domain of each shard, as an application has hard-coded them. This needs `shardnet dev`. */
  ids?: readonly number[];
  /** The payer of a deployment. The default is each client's account. */
  account?: Account | Address;
}

/** Return the network's adapter for a standard. If there is none, deploy it on all shards, and give each of its pools 100 coins. */
export function adapter<client extends Client<Transport, Chain>>(
  clients: readonly client[], standard: Standard, options?: AdapterOptions,
): Promise<Adapter<client>>;

/** A call of an application that a message of LayerZero, Hyperlane or ERC-7786 has requested, and that has not succeeded yet. */
export interface Job {
  /** The standard's id of the message, such as LayerZero's guid. A compose call has an id of its own. */
  id: Hash;
  /** A blocked job waits for an earlier message. A job is undelivered if Outbox skipped or failed the delivery of its message. */
  state: "waiting" | "blocked" | "failed" | "undelivered";
  /** `lzReceive`, `lzCompose`, `handle` or `receiveMessage`. Null if undelivered. */
  functionName: string | null;
  source: number;
  destination: number;
  /** The cause of the latest failure in one line. Null for a job that is waiting or blocked. */
  reason: string | null;
  standard: Standard;
  adapter: Address;
  /** The application's address. Null if undelivered. */
  app: Address | null;
  gas: bigint;
  value: bigint;
  failures: number;
}

export interface RunJobOptions extends Omit<WaitOptions, "onProgress"> {
  /** Replaces the job's own gas, and must not be less. */
  gas?: bigint | number;
  /** The sender. The default is the client's account. */
  account?: Account | Address;
}

/** Let the adapters' messages arrive from now on, but run their jobs only on `runJob`. This needs `shardnet dev`. */
export function holdJobs(clients: readonly Client[]): Promise<void>;

/** Return the jobs that have not succeeded, by destination and adapter, oldest first. Each adapter lists at most 1,024 per shard. */
export function jobs(clients: readonly Client[], options?: DecodeOptions): Promise<Job[]>;

/** Run or retry one of `jobs()`, or send its undelivered message again. A failed job throws nothing, so check `success`. */
export function runJob(clients: readonly Client[], job: Job, options?: RunJobOptions): Promise<Message>;

/** Stop holding jobs, and return once those without an attempt have run, oldest first. */
export function releaseJobs(clients: readonly Client[]): Promise<void>;
