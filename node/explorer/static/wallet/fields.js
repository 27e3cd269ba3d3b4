// The fields of the transfer form.

import { addressError, withPrefix } from "../lib/checksum.js";
import { h, slot } from "../lib/dom.js";
import { amount, hueOf } from "../lib/parts.js";
import { wholeTokens } from "../lib/token_facts.js";
import { shortAddress } from "./choosing.js";
import { nameToken } from "./portfolio.js";

const COINS = "coins";
const OTHER = "other";
const DIGITS_SHOWN = 6;

const textField = (name, placeholder, attributes) =>
  h("input", { id: `transfer-${name}`, name, placeholder, spellcheck: "false", autocapitalize: "off", ...attributes });

const labelFor = (field, text) => h("label", { for: field.id }, text);

export class TransferFields {
  /** `tokenAddress` is the token to start with, if any. `onMax` runs when the user asks for the largest amount. */
  constructor({ config }, tokenAddress, onMax) {
    const shardList = (name) =>
      h(
        "select",
        { id: `transfer-${name}`, name },
        config.shards.map(({ shard }) => h("option", { value: shard }, `Shard ${shard}`)),
      );
    this.assets = slot(h("select", { id: "transfer-asset", name: "asset" }));
    this.asset = this.assets.element;
    this.token = textField("token", "0x…", { class: "mono" });
    this.shard = shardList("shard");
    this.toShard = shardList("toShard");
    this.amount = textField("amount", "0", { inputmode: "decimal" });
    this.recipient = textField("recipient", "", { class: "mono" });
    this.toShard.value = String(1 % config.shards.length);
    /** A token's address, `COINS` or `OTHER`. */
    this.choice = tokenAddress ?? COINS;
    /** Until the user picks a shard for the asset, the source is one on which the account has it. */
    this.isRouteChosen = false;
    this.balances = [slot(h("span", { class: "hint" })), slot(h("span", { class: "hint" }))];
    this.tokenRow = h("div", { class: "field" }, labelFor(this.token, "Token address"), this.token);
    const max = h("button", { type: "button", class: "button plain", on: { click: onMax } }, "Max");
    const hasShards = config.shards.length > 1;
    this.element = [
      h("div", { class: "field" }, labelFor(this.asset, "Asset"), this.asset),
      this.tokenRow,
      this.route(hasShards),
      h("div", { class: "field" }, labelFor(this.amount, "Amount"), h("div", { class: "amount-row" }, this.amount, max)),
      h("div", { class: "field" }, labelFor(this.recipient, ["Recipient ", hasShards && h("small", null, "optional")]), this.recipient),
    ];
    this.asset.addEventListener("input", () => {
      this.choice = this.asset.value;
      this.isRouteChosen = false;
    });
  }

  route(hasShards) {
    const choose = () => {
      this.isRouteChosen = true;
    };
    const swap = () => {
      [this.shard.value, this.toShard.value] = [this.toShard.value, this.shard.value];
      this.shard.dispatchEvent(new Event("input", { bubbles: true }));
    };
    const end = (field, text, balance) =>
      h("div", { class: "field route-end", on: { input: choose } }, labelFor(field, text), field, balance.element);
    const button = h(
      "button",
      { type: "button", class: "button plain swap", "aria-label": "Swap the shards", disabled: !hasShards, on: { click: swap } },
      "⇄",
    );
    return h("div", { class: "route" }, end(this.shard, "From", this.balances[0]), button, end(this.toShard, "To", this.balances[1]));
  }

  /** Return the input of `planTransfer`, without the sender. */
  read() {
    return {
      shard: Number(this.shard.value),
      toShard: Number(this.toShard.value),
      tokenText: this.choice === COINS ? null : this.choice === OTHER ? withPrefix(this.token.value.trim()) : this.choice,
      amountText: this.amount.value,
      recipientText: withPrefix(this.recipient.value.trim()),
    };
  }

  enterAmount(text) {
    this.amount.value = text;
    this.amount.dispatchEvent(new Event("input", { bubbles: true }));
  }

  /** Empty the amount after a transfer, and keep its route. */
  clearAmount() {
    this.amount.value = "";
    this.isRouteChosen = true;
  }

  /** Whether the user is typing into the field `name`, and it holds the start of an address. */
  isTypingAddress(name) {
    const field = { token: this.token, recipient: this.recipient }[name];
    return field === document.activeElement && /^(?:0x)?[0-9a-f]{0,39}$/i.test(field.value);
  }

  /** Mark the field of an `Invalid` as wrong, or none. Return that field. */
  mark(name) {
    const wrong = name === "token" && this.tokenRow.hidden ? this.asset : this[name];
    for (const field of [this.asset, this.token, this.toShard, this.amount, this.recipient])
      field.ariaInvalid = field === wrong ? "true" : null;
    return wrong;
  }

  /** Show the assets and balances of a `Portfolio`, or of null. */
  show(portfolio) {
    const text = this.read().tokenText;
    const address = text?.toLowerCase() ?? null;
    if (text && !addressError(text)) nameToken(address);
    this.showAssets(portfolio?.tokens() ?? []);
    if (portfolio && !this.isRouteChosen && !this.amount.value) this.startWhereHeld(portfolio, address);
    this.recipient.placeholder = portfolio ? `Your account, ${shortAddress(portfolio.address)}` : "Your account";
    for (const [index, field] of [this.shard, this.toShard].entries()) this.showBalance(portfolio, address, field, this.balances[index]);
  }

  showAssets(tokens) {
    // The address comes first, because a symbol could imitate one where the list cuts off the text.
    const labelOf = ({ symbol, address }) => `Token ${shortAddress(address)}${symbol ? `: ${symbol}` : ""}`;
    const options = new Map([[COINS, "Coins"], ...tokens.map((token) => [token.address, labelOf(token)])]);
    // The chosen token stays in the list before it is read, and for an account that has never held it.
    if (this.choice !== OTHER && !options.has(this.choice)) options.set(this.choice, labelOf({ address: this.choice }));
    options.set(OTHER, "Another token…");
    this.assets.set(JSON.stringify([...options]), () => [...options].map(([value, label]) => h("option", { value }, label)));
    if (this.asset.value !== this.choice) this.asset.value = this.choice;
    this.tokenRow.hidden = this.choice !== OTHER;
  }

  startWhereHeld(portfolio, address) {
    const { shard, toShard } = this.read();
    const holder = portfolio.shards.find((one) => portfolio.balance(one.shard, address))?.shard;
    if (holder === undefined || portfolio.balance(shard, address) !== 0n) return;
    this.shard.value = holder;
    if (toShard === holder) this.toShard.value = shard;
  }

  showBalance(portfolio, address, field, balance) {
    const shard = Number(field.value);
    const units = portfolio?.balance(shard, address) ?? null;
    const token = portfolio?.shards[shard].tokens.get(address);
    field.parentElement.style.setProperty("--hue", hueOf(shard));
    balance.set(`${shard} ${address} ${units}`, () => {
      if (units === null) return [];
      return [
        "Balance ",
        ...(token
          ? [wholeTokens(units, token, DIGITS_SHOWN), " ", h("span", { class: "stated" }, token.symbol)]
          : [amount(units, DIGITS_SHOWN)]),
      ];
    });
  }
}
