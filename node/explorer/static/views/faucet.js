// The devnet's faucet, and the buttons that add shards to a wallet.

import { addressError } from "../lib/checksum.js";
import { h } from "../lib/dom.js";
import { coins, int, visible } from "../lib/format.js";
import { blockLink, chainMark, chainName, heading, panel, transactionLink } from "../lib/parts.js";
import { Unreachable } from "../lib/rpc.js";
import { addButton, hasWallet, walletAccount, walletFacts } from "../lib/wallet.js";

const GRANTS_SHOWN = 10;
const NOT_MINED_YET = 4;

export async function faucetView(app) {
  const { config } = app;
  const { hasFaucet } = app.network, title = hasFaucet ? "Faucet" : "Wallet", grants = [];
  const element = h("div", { class: "view" },
    heading(config.devnet ? "A network for development" : null, title),
    hasFaucet ? faucet(app, grants)
      : config.devnet && h("p", { class: "lead" }, "This node's faucet is turned off. Request coins from the network's operator."),
    h("h2", { class: "section" }, "Add the shards to a wallet"),
    h("p", { class: "lead" }, "Wallets use each shard as a separate network, with the same account but another chain id and balance."),
    h("div", { class: "cards wide" }, config.shards.map((entry) => h("article", { class: "card" }, h("header", null, h("h3", null, chainName(entry.shard, false))), walletFacts(entry), addButton(entry)))));
  return { title, element, update: () => follow(app, grants) };
}

function faucet(app, grants) {
  const { config } = app;
  const statusText = h("p", { class: "said", role: "status" }), done = h("ul", { class: "lines given" });
  const address = h("input", { id: "faucet-address", name: "address", required: true, spellcheck: "false", autocapitalize: "off", placeholder: "0x…", "aria-describedby": "faucet-said" });
  statusText.id = "faucet-said";
  const choice = h("fieldset", { class: "choice" }, h("legend", null, "On shard"), config.shards.map((entry) =>
    h("label", null, h("input", { type: "radio", name: "shard", value: entry.shard, checked: entry.shard === 0 }), h("span", null, chainMark(entry.shard), `Shard ${entry.shard}`))));
  const button = h("button", { type: "submit", class: "button" }, "Give 100 coins");
  const own = h("button", { type: "button", class: "button plain", hidden: !hasWallet(), on: { click: async () => {
    try {
      address.value = (await walletAccount()) ?? address.value;
    } catch (error) {
      statusText.textContent = `The wallet gave no account: ${visible(String(error?.message ?? error))}`;
    }
  } } }, "Use the wallet's account");
  const submit = async (event) => {
    event.preventDefault();
    const wanted = address.value.trim(), fault = addressError(wanted);
    if (fault) {
      statusText.textContent = fault;
      address.focus();
      return;
    }
    const shard = Number(new FormData(form).get("shard"));
    button.disabled = true;
    statusText.textContent = "Asking the faucet…";
    try {
      const grant = await app.rpc.shard(shard, "dev_faucet", wanted);
      statusText.textContent = "";
      const place = h("span", { class: "quiet" }, "in the pool");
      const amount = h("span", null, `${coins(grant.amount)} coins`);
      grants.push({ shard, hash: grant.transactionHash, amount, place });
      done.prepend(h("li", null, amount, " on ", chainName(shard), " by ", transactionLink(shard, grant.transactionHash), " ", place));
      while (done.children.length > GRANTS_SHOWN) done.lastChild.remove();
    } catch (error) {
      statusText.textContent = error.code === NOT_MINED_YET || error instanceof Unreachable
        ? "The coins have not arrived yet. Press the button again to keep waiting for them." : `The faucet sent nothing: ${visible(error.message)}`;
    }
    button.disabled = false;
  };
  const form = h("form", { class: "faucet", on: { submit } }, h("label", { for: "faucet-address" }, "Address"), address, choice, h("p", { class: "form-end" }, button, own), statusText);
  return panel("100 coins for an address", [form, done]);
}

/** Show the block of each faucet payment once it is mined, and whether it failed there. */
async function follow(app, grants) {
  await Promise.all(grants.filter((one) => !one.done).map(async (one) => {
    const receipt = await app.rpc.shard(one.shard, "eth_getTransactionReceipt", one.hash);
    if (!receipt) return;
    one.done = true;
    const hasFailed = int(receipt.status) === 0;
    if (hasFailed) one.amount.textContent = "No coins";
    one.place.replaceChildren(hasFailed ? "failed in block " : "in block ", blockLink(one.shard, int(receipt.blockNumber)));
  }));
}
