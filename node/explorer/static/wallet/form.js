// The form that sends coins or a token to any shard.

import { h, ignoreRepeat, slot } from "../lib/dom.js";
import { panel } from "../lib/parts.js";
import { chooseAccount } from "./choosing.js";
import { commandBox, transferCommand } from "./commands.js";
import { TransferFields } from "./fields.js";
import { Invalid } from "./inputs.js";
import { largestAmount, planTransfer } from "./plan.js";
import { isSurprising, previewOf } from "./preview.js";
import { hasOpenRequest, sendFrom } from "./requests.js";
import { senderHint } from "./sender_hint.js";
import { MaybeSent, sentenceOf } from "./senders.js";
import { Repeated } from "./sent.js";
import { repeatNotice } from "./sent_list.js";
import { requestOf } from "./transfers.js";

/** The preview waits for this pause in the user's typing. */
const PREVIEW_DELAY_MS = 300;

const problem = (sentence) => h("p", { class: "problem" }, sentence);
const note = (sentence) => h("p", { class: "quiet" }, sentence);

export class TransferForm {
  /** `onSent` runs when a transfer has joined the list. `onInput` runs after each change of a field. */
  constructor(app, tokenAddress, { onSent, onInput }) {
    this.app = app;
    this.onSent = onSent;
    this.fields = new TransferFields(app, tokenAddress, () => this.fillMax());
    this.status = slot(h("div", { class: "preview", role: "status" }));
    this.button = h("button", { type: "submit", class: "button" });
    this.inputs = h("fieldset", null, this.fields.element);
    this.hint = senderHint(app.session);
    this.command = slot(h("div", { class: "terminal" }));
    /** Counts the previews and submissions. Only the newest one may show its result. */
    this.runs = 0;
    /** The plan that was last shown for the present input, or null. */
    this.shownPlan = null;
    /** Whether the status stays until the next input, although balances change. */
    this.keepsStatus = false;
    /** The sender of the running submission, or null. */
    this.busySender = null;
    /** Whether the form has emptied its amount after a transfer, and has had no input since. */
    this.isSpent = false;
    const input = () => {
      this.isSpent = false;
      this.shownPlan = null;
      onInput();
      this.schedulePreview();
    };
    const submit = (event) => {
      event.preventDefault();
      this.submit();
    };
    const on = { input, submit, click: ignoreRepeat, keydown: ignoreRepeat };
    const form = h("form", { id: "transfer", autocomplete: "off", on }, this.inputs, this.status.element, this.button);
    this.element = panel("Send to any shard", [form, this.command.element], this.hint.element);
  }

  say(content) {
    this.status.set(content?.textContent ?? "", () => content);
  }

  input() {
    return { ...this.fields.read(), from: this.app.session.address };
  }

  /** Show a `Portfolio`, or null without an account. Check the transfer again if the account or its balances on the source have changed. */
  show(portfolio) {
    // A wallet may never answer, so choosing another sender frees the form.
    if (this.busySender && this.busySender !== this.app.session.current) {
      this.runs += 1;
      this.say(hasOpenRequest(this.busySender) ? note(`${this.busySender.name} still has the request, so decline it there.`) : null);
      this.setBusy(null);
    }
    this.fields.show(portfolio);
    this.hint.update();
    this.showCommand();
    const { shard, toShard, from, tokenText } = this.input();
    this.label = from ? `Send ${shard === toShard ? "on" : "to"} shard ${toShard}` : "Connect wallet";
    if (!this.busySender && this.button.textContent !== this.label) this.button.textContent = this.label;
    const basis = [from, ...[null, tokenText?.toLowerCase()].map((token) => portfolio?.balance(shard, token))].join();
    if (basis !== this.basis && !this.keepsStatus) this.schedulePreview();
    this.basis = basis;
  }

  /** Show the transfer as a command, as long as the page has no account to send it from. */
  showCommand() {
    const { session, rpc } = this.app;
    const words = session.address || session.testAccounts.length ? null : transferCommand(rpc, this.fields.read());
    this.command.set(JSON.stringify(words), () => words && commandBox("Without a wallet, send from a terminal.", words));
  }

  schedulePreview() {
    if (this.busySender) return;
    const run = ++this.runs;
    this.keepsStatus = false;
    setTimeout(() => run === this.runs && this.preview(run), PREVIEW_DELAY_MS);
  }

  async preview(run) {
    const input = this.input();
    const result = input.from && input.amountText ? await planTransfer(this.app, input).catch((error) => error) : null;
    if (run !== this.runs) return;
    const isError = result instanceof Error;
    if (isError && !this.fields.isTypingAddress(result.field)) this.fail(result);
    else this.showPlan(isError ? null : result);
  }

  showPlan(plan, needsConfirmation) {
    this.shownPlan = plan;
    this.fields.mark(null);
    this.say(plan && previewOf(plan, needsConfirmation));
  }

  /** Show why the form cannot send. Return the field to correct, if there is one. */
  fail(error) {
    if (error instanceof Repeated) this.say(repeatNotice(error, () => this.submit(true)));
    else this.say(problem(error instanceof Invalid ? error.message : sentenceOf(error)));
    return this.fields.mark(error instanceof Invalid ? error.field : null);
  }

  async fillMax() {
    if (!this.app.session.address) return this.say(problem("Connect a wallet first."));
    const run = ++this.runs;
    this.keepsStatus = true;
    const largest = await largestAmount(this.app, this.input()).catch((error) => error);
    if (run !== this.runs) return;
    if (largest instanceof Error) return this.fail(largest);
    this.fields.enterAmount(largest);
  }

  async connect() {
    const { session } = this.app;
    if (!session.current) return chooseAccount(session);
    this.say(note(`Confirm in ${session.current.name}.`));
    try {
      await session.connect(session.current);
      this.schedulePreview();
    } catch (error) {
      this.say(problem(sentenceOf(error, "The wallet was not connected", "The wallet returned no account")));
    }
  }

  /** Send the form. With `isConfirmed`, do so even if that repeats a transfer. */
  async submit(isConfirmed = false) {
    const { session } = this.app;
    if (this.busySender) return;
    if (!session.address) return this.connect();
    // After a slow double click, "Enter the amount" would read as if the first click had failed.
    if (this.isSpent) return this.fields.amount.focus();
    const focused = document.activeElement;
    const run = ++this.runs;
    // A screen reader announces the same problem again only if it has been removed in between.
    if (this.status.element.querySelector(".problem")) this.say(null);
    this.setBusy(session.current);
    const wrong = await this.send(session.current, run, isConfirmed).catch((error) => (run === this.runs ? this.fail(error) : null));
    if (run !== this.runs) return;
    this.setBusy(null);
    (wrong ?? (focused.isConnected ? focused : this.button)).focus();
  }

  setBusy(sender) {
    this.busySender = sender;
    this.inputs.disabled = Boolean(sender);
    // A disabled button would lose the keyboard's focus.
    this.button.ariaDisabled = String(Boolean(sender));
    this.button.textContent = sender ? "Checking…" : this.label;
  }

  async send(sender, run, isConfirmed) {
    const plan = await planTransfer(this.app, this.input());
    if (run !== this.runs) return;
    const needsConfirmation = isSurprising(plan, this.shownPlan);
    this.showPlan(plan, needsConfirmation);
    this.keepsStatus = true;
    if (needsConfirmation) return;
    this.button.textContent = sender.isWallet ? "Confirm in the wallet…" : "Sending…";
    let status = note("Sent. Its progress is shown below.");
    try {
      await sendFrom(this.app, sender, requestOf(plan), isConfirmed);
    } catch (error) {
      if (!(error instanceof MaybeSent)) throw error;
      status = problem(error.message);
    }
    if (run === this.runs) {
      this.fields.clearAmount();
      this.isSpent = true;
      this.say(status);
    }
    this.onSent();
  }
}
