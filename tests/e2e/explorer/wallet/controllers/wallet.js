// The parts of a wallet that MetaMask's controllers leave to the extension: accounts, prompts and the methods for pages.

import { configurationOf, createControllers } from "./controllers.js";
import { fetchRpc, rpcError } from "./rpc.js";

const DECLINED = 4001;
const UNAUTHORIZED = 4100;
const UNKNOWN_CHAIN = 4902;
const INVALID_PARAMS = -32602;

export class Wallet {
  /** The `kind` and `detail` of each prompt. */
  prompts = [];
  /** The user's reaction to the next prompt: a function that gets its detail, and returns whether to approve. The default approves. */
  nextReaction = null;
  #isConnected = false;
  #emit;

  /** `keys` maps addresses in lower case to private keys. `emit` sends an event of EIP-1193 to the page. */
  constructor(keys, emit) {
    this.#emit = emit;
    this.addresses = [...keys.keys()];
    this.account = this.addresses[0];
    const { networks, transactions } = createControllers({
      keys,
      selectedAccount: () => this.account,
      permittedAccounts: () => this.#accounts(),
      approveTransaction: (id) =>
        this.#prompt(
          "transaction",
          this.transactionViews().find((view) => view.id === id),
        ),
    });
    this.networks = networks;
    this.transactions = transactions;
  }

  get chainId() {
    return this.networks.getNetworkConfigurationByNetworkClientId(this.networks.state.selectedNetworkClientId).chainId;
  }

  /** Serve a request of a page at `origin`, and return its result. */
  async request({ method, params }, origin) {
    switch (method) {
      case "eth_accounts":
        return this.#accounts();
      case "eth_requestAccounts":
        return this.#connect(origin);
      case "wallet_addEthereumChain":
        return this.#addChain(params[0]);
      case "wallet_switchEthereumChain":
        return this.#switchChain(params[0]);
      case "wallet_watchAsset":
        return this.#watchAsset(params);
      case "eth_sendTransaction":
        return this.#send(params[0], origin);
      default:
        return this.networks.getSelectedNetworkClient().provider.request({ method, params: params ?? [] });
    }
  }

  selectAccount(address) {
    if (!this.addresses.includes(address)) throw rpcError(INVALID_PARAMS, `The wallet has no key for ${address}.`);
    this.account = address;
    if (this.#isConnected) this.#emit("accountsChanged", this.#accounts());
  }

  async selectChain(chainId) {
    if (chainId === this.chainId) return;
    await this.networks.setActiveNetwork(this.networks.findNetworkClientIdByChainId(chainId));
    this.#emit("chainChanged", chainId);
  }

  /** Return the wallet's activity list, oldest first. */
  transactionViews() {
    return this.transactions.state.transactions.map(({ id, hash, status, type, chainId, txParams, error }) => ({
      ...txParams,
      id,
      chainId,
      status,
      type,
      hash: hash ?? null,
      error: error?.message ?? null,
    }));
  }

  #accounts() {
    return this.#isConnected ? [this.account] : [];
  }

  async #prompt(kind, detail) {
    const react = this.nextReaction ?? (() => true);
    this.nextReaction = null;
    this.prompts.push({ kind, detail });
    if (!(await react(detail))) throw rpcError(DECLINED, "User rejected the request.");
  }

  async #connect(origin) {
    if (!this.#isConnected) {
      await this.#prompt("connect", { origin });
      this.#isConnected = true;
      this.#emit("accountsChanged", this.#accounts());
    }
    return this.#accounts();
  }

  /** Add a chain and switch to it, with one prompt. A known chain keeps its URL. */
  async #addChain(chain) {
    if (this.networks.getNetworkConfigurationByChainId(chain.chainId)) return this.#switchChain(chain);
    await this.#prompt("add", chain);
    const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "eth_chainId", params: [] });
    const response = await fetchRpc(chain.rpcUrls[0], { method: "POST", headers: { "content-type": "application/json" }, body });
    const { result } = await response.json();
    if (result !== chain.chainId) throw rpcError(INVALID_PARAMS, `The RPC URL serves chain ${result}, not ${chain.chainId}.`);
    this.networks.addNetwork(configurationOf(chain));
    await this.selectChain(chain.chainId);
  }

  async #switchChain({ chainId }) {
    if (!this.networks.getNetworkConfigurationByChainId(chainId)) throw rpcError(UNKNOWN_CHAIN, `Unrecognized chain ID "${chainId}".`);
    if (chainId === this.chainId) return;
    await this.#prompt("switch", { chainId });
    await this.selectChain(chainId);
  }

  /** Prompt for a token. EIP-747 passes an object in place of a list of parameters. */
  async #watchAsset({ type, options }) {
    if (type !== "ERC20" || !options?.address) throw rpcError(INVALID_PARAMS, "Expected the type ERC20 and options with an address.");
    await this.#prompt("asset", { ...options, chainId: this.chainId });
    return true;
  }

  async #send(call, origin) {
    if (!this.#isConnected) throw rpcError(UNAUTHORIZED, "The user has not connected an account.");
    const networkClientId = this.networks.state.selectedNetworkClientId;
    const { result } = await this.transactions.addTransaction(call, { networkClientId, origin });
    return result;
  }
}
