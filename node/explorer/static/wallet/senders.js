// The accounts that can send from the page: test accounts, for which the node signs, and browser wallets (EIP-1193).
//
// A sender has a unique `key`, a `name`, and its `address` in lower case, which is undefined until a wallet has shared it.

import { visible } from "../lib/format.js";
import { CallRefused, isUnanswered, Unreachable } from "../lib/rpc.js";
import { chainOf, remedy } from "./chains.js";

export const WALLET_KEY_PREFIX = "wallet ";
const DECLINED = 4001;
const UNKNOWN_CHAIN = 4902;
const REQUEST_PENDING = -32002;
const ERROR_CHARACTERS_MAX = 300;
const KNOWN_URL = "If the wallet already has this RPC URL under another chain ID, delete that network there first.";

/** A transaction was not sent. The message is a sentence for the user. */
export class NotSent extends Error {}

/** A request got no hash, but its transaction may have been sent. The message is a sentence for the user. */
export class MaybeSent extends Error {}

export const NO_RESPONSE = "The node did not respond, but it may have sent the transaction. Check the list below before you send again.";

/** Return a sentence for an error of a sender. `nothing` says what did not happen. */
export function sentenceOf(error, nothing = "Nothing was sent", failed = "Sending failed") {
  if (error instanceof NotSent || error instanceof MaybeSent) return error.message;
  if (error instanceof CallRefused || error instanceof Unreachable) return `${nothing} (${textOf(error)}), so try again.`;
  if (error?.code === DECLINED) return `${nothing}, because you declined.`;
  if (error?.code === REQUEST_PENDING) return `${nothing}, because the wallet has a pending request. Confirm or decline it first.`;
  return `${failed}: ${textOf(error)}`;
}

const textOf = (error) => visible(String(error?.message ?? error).slice(0, ERROR_CHARACTERS_MAX));

/** Throw if `error` reports a lack of coins, which nodes count in wei. The forms compare only with the mined balance. */
export function explainLackOfCoins(error, shard) {
  // A contract may revert with the same words.
  if (!/(?<!reverted.*)insufficient funds/i.test(textOf(error))) return;
  throw new NotSent(`Nothing was sent, because your coins on shard ${shard} do not cover this transaction and your pending ones.`);
}

export class TestAccount {
  /** `method` is the JSON-RPC method that signs and sends for the account. */
  constructor(rpc, method, address, index) {
    this.rpc = rpc;
    this.method = method;
    this.address = address.toLowerCase();
    this.key = this.address;
    this.name = `Account ${index}`;
  }

  async connect() {
    return this.address;
  }

  send(shard, call) {
    return this.rpc.shard(shard, this.method, call).catch((error) => {
      if (isUnanswered(error)) throw new MaybeSent(NO_RESPONSE);
      explainLackOfCoins(error, shard);
      throw new NotSent(`The node rejected the transaction: ${textOf(error)}`);
    });
  }
}

/**
 * Return the hash of a recent block, by which a wallet's network is recognized. A chain id is not enough: all local networks have the
 * same ones, and a fork may have that of a public chain. The forked block is not enough either, because that chain has it too.
 */
async function identifyingBlock({ rpc, config }, shard) {
  const { hash } = await rpc.shard(shard, "eth_getBlockByNumber", config.minesOnDemand ? "latest" : "finalized", false);
  if (!config.minesOnDemand || (await rpc.shard(shard, "hardhat_metadata")).forkedNetwork?.forkBlockHash !== hash) return hash;
  throw new NotSent(
    "Nothing was sent, because a fork without blocks of its own looks like the original chain to a wallet: " +
      "mine a block first, for example with the faucet.",
  );
}

export class Wallet {
  isWallet = true;

  /** `onChange` runs whenever the address changes. */
  constructor(app, { name, provider }, onChange) {
    this.app = app;
    this.provider = provider;
    this.onChange = onChange;
    this.key = WALLET_KEY_PREFIX + name;
    this.name = visible(name);
  }

  async request(method, ...params) {
    return this.provider.request({ method, params });
  }

  setAccounts(accounts) {
    const first = accounts?.[0];
    const address = typeof first === "string" && /^0x[0-9a-f]{40}$/i.test(first) ? first.toLowerCase() : undefined;
    if (address === this.address) return;
    this.address = address;
    this.onChange();
  }

  /** Follow the account that the wallet shares with this page, without a prompt. Later calls do nothing. */
  async watch() {
    if (this.isWatched) return;
    this.isWatched = true;
    this.provider.on?.("accountsChanged", (accounts) => this.setAccounts(accounts));
    const accounts = await this.request("eth_accounts").catch(() => null);
    if (!this.address) this.setAccounts(accounts);
  }

  /** Return the wallet's address. The wallet asks its user unless the page is connected already. */
  async connect() {
    this.setAccounts(await this.request("eth_requestAccounts"));
    if (!this.address) throw new NotSent("The wallet returned no account, so unlock it and try again.");
    return this.address;
  }

  async addShard(shard) {
    const entry = this.app.config.shards[shard];
    await this.request("wallet_addEthereumChain", chainOf(entry)).catch((error) => {
      if ([DECLINED, REQUEST_PENDING].includes(error?.code)) throw error;
      throw new NotSent(`The wallet did not add shard ${shard} (${textOf(error)}). ${remedy(entry) || KNOWN_URL}`);
    });
  }

  /** Switch the wallet to a shard, and add that if necessary. Throw unless the wallet is then on this network's shard. */
  async switchTo(shard) {
    const entry = this.app.config.shards[shard];
    const hash = await identifyingBlock(this.app, shard);
    const isOn = async () => Number(await this.request("eth_chainId")) === entry.chainId;
    const change = async () => (await isOn()) || this.request("wallet_switchEthereumChain", { chainId: chainOf(entry).chainId });
    await change().catch(async (error) => {
      // Some wallets wrap the code in an internal error.
      if (![error?.code, error?.data?.originalError?.code].includes(UNKNOWN_CHAIN)) throw error;
      await this.addShard(shard);
      await change();
    });
    const isSameNetwork = (await this.request("eth_getBlockByHash", hash, false))?.hash === hash;
    if (!(await isOn()))
      throw new NotSent(`Nothing was sent, because the wallet is on another chain: switch it to chain ${entry.chainId}.`);
    if (!isSameNetwork) {
      throw new NotSent(
        `Nothing was sent, because the wallet's chain ${entry.chainId} is another network: set its RPC URL to ${entry.url}.`,
      );
    }
  }

  async send(shard, call) {
    await this.switchTo(shard);
    // With `chainId`, a wallet can reject the transaction if its user has switched chains since the check.
    const { chainId } = chainOf(this.app.config.shards[shard]);
    const sent = await this.request("eth_sendTransaction", { ...call, chainId }).catch((error) => {
      if (error?.code === DECLINED) throw error;
      explainLackOfCoins(error, shard);
      // A wallet can fail after its broadcast. It may also pass on a node's timeout, which has the code of an open request.
      throw new MaybeSent(
        `The wallet reported an error (${textOf(error)}). It may have sent the transaction anyway, so check its activity before you send again.`,
      );
    });
    if (!/^0x[0-9a-f]{64}$/i.test(sent))
      throw new MaybeSent("The wallet returned no transaction hash, so check its activity before you send again.");
    return sent.toLowerCase();
  }

  /** Offer a token to the wallet's list of a shard (EIP-747). Return whether the wallet accepted it. */
  async addToken(shard, { address, symbol, decimals }) {
    await this.switchTo(shard);
    // MetaMask rejects a symbol that is longer, or that differs from the contract's, as an escaped one does. It reads a missing one itself.
    const options = { address, decimals, ...(/^[^\\]{1,11}$/.test(symbol ?? "") && { symbol }) };
    // Rabby returns nothing after it has added a token, and throws if its user declines. So only `false` means a refusal.
    return (await this.provider.request({ method: "wallet_watchAsset", params: { type: "ERC20", options } })) !== false;
  }
}
