// The accounts that can send from the contract page: the test accounts of `shardnet dev`, and browser wallets (EIP-1193).

import { withChecksum } from "../lib/checksum.js";
import { h } from "../lib/dom.js";
import { short, visible } from "../lib/format.js";
import { orNull, Unreachable } from "../lib/rpc.js";
import { chainOf, remedy, wallets } from "../lib/wallet.js";
import { withDraft } from "./drafts.js";

const ACCOUNTS_MAX = 100;
const DECLINED = 4001, UNKNOWN_CHAIN = 4902;

/** A transaction was not sent, or its fate is unknown. The message is a sentence for the user. */
export class NotSent extends Error {}

const testAccount = (rpc, address, index) => ({
  key: address, address, label: `Account ${index} (${short(withChecksum(address), 6, 4)})`,
  connect: async () => address,
  send: (shard, call) => rpc.shard(shard, "eth_sendTransaction", call).catch((error) => {
    throw error instanceof Unreachable ? new NotSent("The node did not respond, so check the account's transactions before you send again.") : error;
  }),
});

/**
 * Return the hash of a recent block, by which a wallet's network is recognized. A chain id is not enough: all local networks have the
 * same ones, and a fork may have that of a public chain. The forked block is not enough either, because that chain has it too.
 */
async function identifyingBlock({ rpc, config }, shard) {
  const { hash } = await rpc.shard(shard, "eth_getBlockByNumber", config.minesOnDemand ? "latest" : "finalized", false);
  if (!config.minesOnDemand || (await rpc.shard(shard, "hardhat_metadata")).forkedNetwork?.forkBlockHash !== hash) return hash;
  throw new NotSent("Nothing was sent, because a fork without blocks of its own looks like the original chain to a wallet: "
    + "mine a block first, for example with the faucet.");
}

function walletSender({ rpc, config }, { name, provider }) {
  const request = (method, ...params) => provider.request({ method, params });
  const isOn = async (shard) => Number(await request("eth_chainId")) === config.shards[shard].chainId;
  const switchTo = async (shard) => await isOn(shard) || request("wallet_switchEthereumChain", { chainId: chainOf(config.shards[shard]).chainId });
  const add = async (shard, error) => {
    // Some wallets wrap the code in an internal error.
    if (![error?.code, error?.data?.originalError?.code].includes(UNKNOWN_CHAIN)) throw error;
    await request("wallet_addEthereumChain", chainOf(config.shards[shard])).catch((refusal) => {
      const advice = refusal?.code !== DECLINED && remedy(config.shards[shard]);
      throw advice ? new NotSent(`The wallet did not add shard ${shard}. ${advice}`) : refusal;
    });
    await switchTo(shard);
  };
  const sender = {
    key: `wallet ${name}`, address: undefined, label: `Wallet: ${visible(name)}`, isWallet: true,
    async connect() {
      const [address] = await request("eth_requestAccounts") ?? [];
      if (typeof address !== "string") throw new NotSent("The wallet gave no account, so unlock it and try again.");
      sender.address = address;
      return address;
    },
    async send(shard, call) {
      const entry = config.shards[shard], hash = await identifyingBlock({ rpc, config }, shard);
      await switchTo(shard).catch((error) => add(shard, error));
      const isSameNetwork = (await request("eth_getBlockByHash", hash, false))?.hash === hash;
      if (!await isOn(shard)) throw new NotSent(`Nothing was sent, because the wallet is on another chain: switch it to chain ${entry.chainId}.`);
      if (!isSameNetwork) {
        throw new NotSent(`Nothing was sent, because the wallet's chain ${entry.chainId} is another network: `
          + `set its RPC URL to ${entry.url}.`);
      }
      // With `chainId`, the wallet rejects the transaction if its user has switched chains since the check.
      const sent = await request("eth_sendTransaction", { ...call, chainId: chainOf(entry).chainId });
      if (!/^0x[0-9a-f]{64}$/i.test(sent)) throw new NotSent("The wallet returned no transaction hash, so check its activity before you send again.");
      return sent.toLowerCase();
    },
  };
  return sender;
}

/** Return a sentence for an error of a sender's `connect` or `send`. */
export function sentenceOf(error) {
  if (error instanceof NotSent) return error.message;
  return error?.code === DECLINED ? "Nothing was sent, because you declined." : `Sending failed: ${visible(String(error?.message ?? error))}`;
}

/** Return the `element` that selects a sender, and `current`, which returns that sender or undefined. */
export async function senderChoice(app) {
  const { rpc, config } = app;
  const accounts = config.minesOnDemand ? await orNull(rpc.shard(0, "eth_accounts")) ?? [] : [];
  const senders = [...accounts.slice(0, ACCOUNTS_MAX).map((address, i) => testAccount(rpc, address, i)), ...wallets().map((wallet) => walletSender(app, wallet))];
  const field = withDraft(h("select", { id: "sender" }, senders.map(({ key, label }) => h("option", { value: key }, label))), "sender");
  const element = senders.length ? h("label", { class: "sender" }, "From", field) : h("span", { class: "quiet" }, "No wallet was found in this browser.");
  return { element, current: () => senders[field.selectedIndex] };
}
