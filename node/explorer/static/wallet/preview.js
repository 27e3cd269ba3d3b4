// Renders a planned transfer, and decides whether its user has seen enough of it.

import { h } from "../lib/dom.js";
import { coins, inCoins } from "../lib/format.js";
import { addressLink, amount, chainName, facts } from "../lib/parts.js";
import { tokenLink, wholeTokens } from "../lib/token_facts.js";

const FEE_DIGITS = 6;
/** A transfer is sent without a further click while its cost is within this multiple of the one that was shown. */
const COST_GROWTH_FACTOR_MAX = 2n;

/** Render the amount of a plan or a transfer. */
export const quantityOf = ({ units, token }) =>
  token ? [h("b", null, wholeTokens(BigInt(units), token)), " ", tokenLink(token.address, token.symbol)] : h("b", null, amount(units));

/** Render a result of `planTransfer`. With `needsConfirmation`, ask the user to send it again. */
export function previewOf(plan, needsConfirmation = false) {
  const { to, from, toShard, cost, fee } = plan;
  const receiver = [to === from ? "Your account" : addressLink(to), " on ", chainName(toShard, false)];
  const refund =
    fee > 0n && h("small", { class: "origin" }, `${coins(fee, FEE_DIGITS)} of this is the message fee. Any unused part is refunded.`);
  const details = facts([
    ["To", receiver],
    ["Receives", quantityOf(plan)],
    ["Fee", [`up to ${inCoins(cost, FEE_DIGITS)}`, refund]],
  ]);
  const caution = needsConfirmation && h("p", { class: "notice" }, "Nothing was sent yet: check these details, and send again to confirm.");
  return h("div", { class: "stack" }, details, caution);
}

/** Whether a plan has something that `shown`, the last preview of the same input or null, did not tell. A token can change at any time. */
export function isSurprising(plan, shown) {
  return Boolean(shown) && (plan.units !== shown.units || plan.cost > COST_GROWTH_FACTOR_MAX * shown.cost);
}
