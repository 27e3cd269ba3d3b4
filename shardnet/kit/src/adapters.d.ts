import type { Abi, Account, Address, Chain, Client, Hash, Transport } from "viem";
import type { DecodeOptions, Deployed, Message, WaitOptions } from "./actions.js";

/** A messaging standard for which the kit has an adapter. */
export type Standard = "layerzero" | "hyperlane" | "erc7786";

/** A LayerZero endpoint, Hyperlane mailbox or ERC-7786 gateway at one address on all shards. */
export interface Adapter<client extends Client = Client> extends Deployed<Abi, client> {
  /** The standard that it implements. */
  standard: Standard;
  /** The endpoint id, domain or chain id of each shard. */
  ids: number[];
  /** True if it behaves as the standard's published contracts do. */
  strict: boolean;
  /** True if its jobs get the gas that Hyperlane's relayer would give, and otherwise absent. */
  relayerGas?: boolean;
  /** The further contracts of a strict adapter by role, such as `sendLibrary`. */
  contracts: Record<string, Deployed<Abi, client>>;
}

/** The options of `adapter`. */
export interface AdapterOptions {
  /** The address that an application has hard-coded. This needs `shardnet dev`. */
  address?: Address;
  /** The endpoint id or domain of each shard, as an application has hard-coded them. This needs `shardnet dev`. */
  ids?: readonly number[];
  /** Pass false for the basic adapter, which also accepts unpaid and wrongly configured messages. The default is true. */
  strict?: boolean;
  /** Choose a further strict mailbox, whose jobs get the gas that Hyperlane's relayer would give. The default is false. */
  relayerGas?: boolean;
  /** The gas of a strict ERC-7786 gateway's jobs from now on. This needs `shardnet dev`. */
  gas?: bigint | number;
  /** The hard-coded addresses of a strict adapter's further contracts, by role. This needs `shardnet dev`. */
  contracts?: Readonly<Record<string, Address | readonly Address[]>>;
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
  /** The function that it calls: `lzReceive`, `lzCompose`, `nativeDrop`, `handle` or `receiveMessage`. Null if undelivered. */
  functionName: string | null;
  /** The shard that sent the message. */
  source: number;
  /** The shard on which the job runs. */
  destination: number;
  /** The cause of the latest failure in one line. Null for a job that is waiting or blocked. */
  reason: string | null;
  /** The standard of its adapter. */
  standard: Standard;
  /** The adapter's address. */
  adapter: Address;
  /** The application's address. Null if undelivered. */
  app: Address | null;
  /** The gas limit of the application's call. It is 0 if undelivered. */
  gas: bigint;
  /** The wei that the application's call carries. It is 0 if undelivered. */
  value: bigint;
  /** The number of failed attempts. */
  failures: number;
}

/** The options of `runJob`. */
export interface RunJobOptions extends Omit<WaitOptions, "onProgress"> {
  /** The gas limit of the application's call. It must not be less than the job's own. */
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
