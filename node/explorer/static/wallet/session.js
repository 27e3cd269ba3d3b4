// The one sender that all views use. The user's choice is stored in the browser.

import { orNull } from "../lib/rpc.js";
import { browserStorage } from "../lib/storage.js";
import { wallets, watchWallets } from "./discovery.js";
import { TestAccount, WALLET_KEY_PREFIX, Wallet } from "./senders.js";

const CHOICE_KEY = "shardnet sender";
const TEST_ACCOUNTS_MAX = 100;

export class Session {
  /** `onChange` runs whenever the senders, the choice or a wallet's account have changed. */
  constructor(app, onChange) {
    this.app = app;
    this.onChange = onChange;
    this.testAccounts = [];
    this.chosenKey = browserStorage.get(CHOICE_KEY);
    this.byName = new Map();
    watchWallets(onChange);
  }

  get wallets() {
    return wallets().map((found) => {
      const isKnown = this.byName.get(found.name)?.provider === found.provider;
      if (!isKnown) this.byName.set(found.name, new Wallet(this.app, found, this.onChange));
      return this.byName.get(found.name);
    });
  }

  get senders() {
    return [...this.wallets, ...this.testAccounts];
  }

  /**
   * The chosen sender. Without a choice, it is the only wallet, or else the first test account.
   * It is undefined among several wallets, and while the chosen wallet has not announced itself.
   */
  get current() {
    const { wallets, testAccounts, senders, chosenKey } = this;
    const isOpen = wallets.length > 1 || chosenKey?.startsWith(WALLET_KEY_PREFIX);
    return senders.find(({ key }) => key === chosenKey) ?? (isOpen ? undefined : (wallets[0] ?? testAccounts[0]));
  }

  get address() {
    return this.current?.address;
  }

  choose(key) {
    this.chosenKey = key;
    browserStorage.set(CHOICE_KEY, key);
    this.onChange();
  }

  /** Return the address of a sender, which becomes the choice once its user has agreed. */
  async connect(sender) {
    const address = await sender.connect();
    if (sender.isWallet) this.choose(sender.key);
    return address;
  }

  /** Read the accounts for which the node signs. */
  async loadTestAccounts() {
    this.testAccounts = this.app.config.minesOnDemand ? await unlockedAccounts(this.app) : publicAccounts(this.app);
  }
}

/** Return the accounts of `shardnet dev`, which may have any mnemonic, and may be impersonated. */
async function unlockedAccounts({ rpc }) {
  const addresses = (await orNull(rpc.shard(0, "eth_accounts"))) ?? [];
  return addresses.slice(0, TEST_ACCOUNTS_MAX).map((address, index) => new TestAccount(rpc, "eth_sendTransaction", address, index));
}

/** Return the public test accounts that a network's node offers. There are none on a private network, or if its faucet is off. */
function publicAccounts({ rpc, network }) {
  const offered = network.status.testAccounts ?? [];
  return offered.map(({ address, index }) => new TestAccount(rpc, "dev_sendTestTransaction", address, Number(index)));
}
