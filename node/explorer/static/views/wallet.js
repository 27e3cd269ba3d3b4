// The Wallet page: the form that sends to any shard, the account's balances, and a development network's faucet.

import { h } from "../lib/dom.js";
import { heading } from "../lib/parts.js";
import { briefly } from "../lib/waiting.js";
import { balancesPanel } from "../wallet/balances.js";
import { faucetPanel } from "../wallet/faucet.js";
import { TransferForm } from "../wallet/form.js";
import { Portfolio } from "../wallet/portfolio.js";
import { transfersPanel } from "../wallet/transfers.js";

/** The same view, with the faucet first. */
export const faucetView = (app) => walletView(app, undefined, true);

export async function walletView(app, tokenAddress, startsWithFaucet = false) {
  const { config, network, session } = app;
  await session.loadTestAccounts();
  let portfolio = null;
  let portfolioKey = null;
  const show = () => {
    form.show(portfolio);
    balances.show(portfolio);
    faucet?.show(form.input().shard);
  };
  const transfers = transfersPanel(app);
  const form = new TransferForm(app, tokenAddress, { onSent: transfers.showNewest, onInput: show });
  const balances = balancesPanel(app);
  const faucet = network.hasFaucet ? faucetPanel(app) : null;
  const faucetOff =
    config.devnet && h("p", { class: "lead" }, "This node's faucet is turned off. Request coins from the network's operator.");
  const columns = [
    h("div", { class: "stack" }, form.element, transfers.element),
    h("div", { class: "stack" }, faucet?.element ?? faucetOff, balances.element),
  ];
  const element = h(
    "div",
    { class: "view wallet" },
    heading(config.devnet ? "Development network" : null, "Wallet"),
    h("div", { class: "columns" }, startsWithFaucet ? columns.reverse() : columns),
  );
  const update = () => {
    const key = `${session.address} ${network.reverts}`;
    if (key !== portfolioKey) portfolio = session.address ? new Portfolio(app, session.address, show) : null;
    portfolioKey = key;
    show();
    return briefly(Promise.all([portfolio?.update(), transfers.update(), faucet?.update()]));
  };
  return { title: "Wallet", element, update, firstField: startsWithFaucet ? null : form.fields.amount };
}
