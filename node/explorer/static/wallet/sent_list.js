// Renders the transactions that a form has sent, and the notice with which a form asks before it repeats one.

import { h, slot } from "../lib/dom.js";
import { fateLabel, isUnderpriced } from "../lib/fate.js";
import { visible } from "../lib/format.js";
import { gapNotice } from "../lib/gaps.js";
import { guarded } from "../lib/panels.js";
import { entriesOf, followSent, isRunning } from "./sent.js";

/** A wallet may use another node, so this one may learn of a transaction only after a while. */
const UNSEEN_MS_MAX = 20_000;

export const notice = (sentence) => h("p", { class: "notice" }, sentence);

/** Return the sentence that explains an entry whose own transaction is in no block, or null. */
function unminedSentence({ network }, { shard, hash }, { replacement, receipt, pooled, dropped }) {
  if (!hash) return `The page got no hash for this transaction, and is looking for it on shard ${shard}. It may still run.`;
  if (replacement === "cancel") {
    return receipt
      ? "The wallet cancelled this transaction, so only a fee was paid."
      : "The transaction may still run until the cancellation is in a block.";
  }
  if (replacement === "other") {
    return `Another transaction has the same nonce${receipt ? ", so this one did not run" : ""}. Check that transaction before you send again.`;
  }
  if (pooled)
    return isUnderpriced(network, shard, pooled) ? "Its max fee is below the base fee, so speed it up in the wallet, or wait." : null;
  if (dropped) return `It was dropped from the mempool because ${visible(dropped.message)}.`;
  return `Shard ${shard} has no such transaction, perhaps because the network was reset. Check the balances before you send again.`;
}

/** Return the `label` of an entry whose own transaction is in no block, whether it `hasStopped`, and its `notices` with a `noticeKey`. */
export function unminedState(app, entry, fate) {
  if (isRunning(entry)) return { label: ["wait", "Sending"] };
  if (entry.hash && !entry.wasSeen && Date.now() - entry.sentAt < UNSEEN_MS_MAX) return { label: ["wait", "Sent"] };
  const sentence = unminedSentence(app, entry, fate);
  const notices = () => (fate.gap ? gapNotice(fate.gap) : sentence && notice(sentence));
  return { label: fateLabel(fate), hasStopped: !fate.pooled, noticeKey: `${sentence} ${fate.gap?.missing}`, notices };
}

let itemCount = 0;

function trackedItem(app, entry, render) {
  const { content, show } = render(entry);
  let finishedIn = null;
  const load = async () => {
    // A revert can undo a transaction. A new entry can claim the transaction that seemed to be this one's replacement.
    const situation = `${app.network.reverts} ${entriesOf(app, entry.list)[0]?.hash}`;
    if (finishedIn === situation) return;
    // This state must also appear while the node is down.
    if (!entry.hash) await show({});
    if (await show(await followSent(app, entry))) finishedIn = situation;
  };
  const status = guarded(load, { isQuiet: true });
  itemCount += 1;
  return { id: itemCount, element: h("li", null, content, status.element), update: status.update };
}

/**
 * Return the `element` that lists the entries of the list `name`, and its `update`. `render` takes an entry, and returns its `content`
 * and a function `show`. That function takes the entry's fate, and returns whether only a revert can still change it.
 */
export function sentList(app, name, className, render) {
  const list = slot(h("ul", { class: className }));
  const items = new WeakMap();
  // A form reports its own running request, but not one that was started before the user left the view.
  const inherited = new Set(entriesOf(app, name));
  const update = () => {
    const listed = entriesOf(app, name).filter((entry) => inherited.has(entry) || !isRunning(entry));
    for (const entry of listed) if (!items.has(entry)) items.set(entry, trackedItem(app, entry, render));
    const shown = listed.map((entry) => items.get(entry));
    list.set(shown.map(({ id }) => id).join(), () => shown.map(({ element }) => element));
    return Promise.all(shown.map((item) => item.update()));
  };
  return { element: list.element, update };
}

/** Render a `Repeated` with a button that runs `send`. Only that button repeats a request, however often the form's own is pressed. */
export function repeatNotice(error, send) {
  // The notice may appear under the pointer in the middle of a double click.
  const click = (event) => event.detail <= 1 && send();
  const button = h("button", { type: "button", class: "button plain", on: { click } }, "Send again");
  return h("p", { class: "notice repeat" }, h("span", null, error.message), " ", button);
}
