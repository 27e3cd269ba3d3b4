// The form that sends coins or a token to any shard.

import { h, ignoreRepeat, slot } from "../lib/dom.js";
import { coins, visible } from "../lib/format.js";
import { addressLink, chainName, facts, panel } from "../lib/parts.js";
import { CallRefused, Unreachable } from "../lib/rpc.js";
import { chooseAccount } from "./choosing.js";
import { TransferFields } from "./fields.js";
import { Invalid } from "./inputs.js";
import { largestAmount, planTransfer } from "./plan.js";
import { NotSent, sentenceOf } from "./senders.js";
import { quantityOf } from "./transfers.js";

/** The preview waits for this pause in the user's typing. */
const PREVIEW_DELAY_MS = 300;
const FEE_DIGITS = 6;

const problem = (sentence) => h("p", { class: "problem" }, sentence);
const note = (sentence) => h("p", { class: "quiet" }, sentence);

function preview(plan) {
  const { to, from, toShard, cost, fee } = plan;
  const receiver = [to === from ? "Your account" : addressLink(to), " on ", chainName(toShard, false)];
  const refund = fee > 0n && h("small", { class: "origin" }, "The unused part comes back.");
  return facts([
    ["To", receiver],
    ["Receives", quantityOf(plan)],
    ["Fee", [`up to ${coins(cost, FEE_DIGITS)} coins`, refund]],
  ]);
}

export class TransferForm {
  /** `onSent` takes a plan and its transaction's hash. `onInput` runs after each change of a field. */
  constructor(app, tokenAddress, { onSent, onInput }) {
    this.app = app;
    this.onSent = onSent;
    this.fields = new TransferFields(app, tokenAddress, () => this.fillMax());
    this.status = slot(h("div", { class: "preview", role: "status" }));
    this.button = h("button", { type: "submit", class: "button" });
    this.inputs = h("fieldset", null, this.fields.element);
    /** Counts the previews and submissions. Only the newest one may show its result. */
    this.runs = 0;
    const input = () => {
      onInput();
      this.schedulePreview();
    };
    const submit = (event) => {
      event.preventDefault();
      this.submit();
    };
    const form = h(
      "form",
      { id: "transfer", autocomplete: "off", on: { input, submit, click: ignoreRepeat, keydown: ignoreRepeat } },
      this.inputs,
      this.status.element,
      this.button,
    );
    this.element = panel("Send to any shard", form);
  }

  say(content) {
    this.status.set(content?.textContent ?? "", () => content);
  }

  input() {
    return { ...this.fields.read(), from: this.app.session.address };
  }

  /** Show a `Portfolio`, or null without an account. Check the transfer again if the account or its balances on the source have changed. */
  show(portfolio) {
    this.fields.show(portfolio);
    const { shard, toShard, from, tokenText } = this.input();
    this.label = from ? `Send ${shard === toShard ? "on" : "to"} shard ${toShard}` : "Connect wallet";
    if (!this.isBusy && this.button.textContent !== this.label) this.button.textContent = this.label;
    const basis = [from, ...[null, tokenText?.toLowerCase()].map((token) => portfolio?.balance(shard, token))].join();
    if (basis !== this.basis && !this.hasOutcome) this.schedulePreview();
    this.basis = basis;
  }

  schedulePreview() {
    if (this.isBusy) return;
    const run = ++this.runs;
    this.hasOutcome = false;
    setTimeout(() => run === this.runs && this.preview(run), PREVIEW_DELAY_MS);
  }

  async preview(run) {
    const input = this.input();
    const result = input.from && input.amountText ? await planTransfer(this.app, input).catch((error) => error) : null;
    if (run !== this.runs) return;
    // An address is not wrong while it is being typed.
    const isTyping =
      this.fields[result?.field] === document.activeElement &&
      /^0?$|^0x[0-9a-f]{0,39}$/i.test(document.activeElement.value) &&
      ["token", "recipient"].includes(result.field);
    if (result instanceof Error && !isTyping) return this.fail(result);
    this.fields.mark(null);
    this.say(result?.call ? preview(result) : null);
  }

  /** Show why the form cannot send. Return the field to correct, if there is one. */
  fail(error) {
    const isOfNode = error instanceof CallRefused || error instanceof Unreachable;
    const unchecked = isOfNode && !this.isSending && `The transfer could not be checked (${visible(error.message)}), so try again.`;
    this.say(problem(error instanceof Invalid ? error.message : unchecked || sentenceOf(error)));
    return this.fields.mark(error instanceof Invalid ? error.field : null);
  }

  async fillMax() {
    if (!this.app.session.address) return this.say(problem("Connect a wallet first."));
    const run = ++this.runs;
    const largest = await largestAmount(this.app, this.input()).catch((error) => error);
    if (run !== this.runs) return;
    if (largest instanceof Error) return this.fail(largest);
    this.fields.amount.value = largest;
    this.schedulePreview();
  }

  async connect() {
    const { session } = this.app;
    if (!session.current) return chooseAccount(session);
    this.say(note(`Confirm in ${session.current.name}.`));
    const failure = await session.connect(session.current).then(
      () => null,
      (error) => error,
    );
    this.say(failure && problem(sentenceOf(failure, "The wallet was not connected", "The wallet gave no account")));
  }

  async submit() {
    if (this.isBusy) return;
    if (!this.app.session.address) return this.connect();
    const focused = document.activeElement;
    this.runs += 1;
    // A screen reader announces the same problem again only if it has been removed in between.
    if (this.status.element.querySelector(".problem")) this.say(null);
    this.setBusy(true);
    const wrong = await this.send().then(
      () => null,
      (error) => this.fail(error),
    );
    this.setBusy(false);
    (wrong ?? focused).focus();
    this.app.network.pollSoon();
  }

  setBusy(isBusy) {
    this.isBusy = isBusy;
    this.isSending = false;
    this.inputs.disabled = isBusy;
    // A disabled button would lose the keyboard's focus.
    this.button.ariaDisabled = String(isBusy);
    this.button.textContent = isBusy ? "Checking…" : this.label;
  }

  async send() {
    const { session } = this.app;
    const sender = session.current;
    const plan = await planTransfer(this.app, this.input());
    this.fields.mark(null);
    this.say(preview(plan));
    this.isSending = true;
    // From here on, the result stays until the next input: it may say that the transaction's fate is unknown.
    this.hasOutcome = true;
    this.button.textContent = sender.isWallet ? "Confirm in the wallet…" : "Sending…";
    if ((await session.connect(sender)) !== plan.from)
      throw new NotSent("The wallet's account has changed, so check the form and send again.");
    const hash = await sender.send(plan.shard, plan.call);
    this.fields.amount.value = "";
    this.fields.isRouteChosen = true;
    this.say(note("Sent. Its progress is shown below."));
    this.onSent(plan, hash);
  }
}
