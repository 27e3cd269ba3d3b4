// The gas and coins of a whole cross-shard action: a transaction and all messages that it has caused.

import { h, slot } from "../lib/dom.js";
import { count, int } from "../lib/format.js";
import { guarded } from "../lib/panels.js";
import { addressLink, amount, chainName, facts, panel, pill, transactionLink } from "../lib/parts.js";
import { fetchOutcome } from "../lib/related.js";

const PAYERS_SHOWN = 20;
const CAVEATS = {
  pending: ["wait", "So far", "Messages are still in flight"],
  unknown: ["plain", "Incomplete", "The node could not check all messages"],
};

/** Return the `element` with the totals of the action that `hash` belongs to, and its `update`. It is empty if there are no messages. */
export function totalsPanel(rpc, hash) {
  const body = slot(h("div"));
  const { element, update } = guarded(
    async () => {
      const outcome = await fetchOutcome(rpc, hash);
      const { messages = [], finalized, ...totals } = outcome ?? {};
      body.set(JSON.stringify(totals), () => (messages.length ? render(outcome, hash) : []));
    },
    { isQuiet: true },
  );
  return { element: h("div", { class: "totals" }, element, body.element), update };
}

function render({ status, origin, gasUsed, cost, shards, payers }, hash) {
  const lines = (items) => items.map((item) => h("div", null, item));
  const paid = (payers ?? []).filter((one) => BigInt(one.paid) > 0n);
  const refunded = (payers ?? []).filter((one) => BigInt(one.refunded) > 0n);
  const accounts = (all, field, word) => {
    const shown = all.slice(0, PAYERS_SHOWN).map((one) => [amount(one[field]), word, addressLink(one.account)]);
    const more = all.length > shown.length ? [`and ${count(all.length - shown.length)} more accounts`] : [];
    return all.length ? lines([...shown, ...more]) : null;
  };
  const list = facts([
    ["Started by", origin && origin.hash !== hash.toLowerCase() ? transactionLink(int(origin.shard), origin.hash) : null],
    ["Total gas used", count(int(gasUsed))],
    ["Gas by shard", lines(shards.map((one) => [count(int(one.gasUsed)), " on ", chainName(int(one.shard))]))],
    ["Total fees", amount(cost)],
    ["Paid", accounts(paid, "paid", " by ")],
    ["Refunded", accounts(refunded, "refunded", " to ")],
  ]);
  return panel("Totals on all shards", list, CAVEATS[status] && pill(...CAVEATS[status]));
}
