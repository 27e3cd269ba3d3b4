// Renders one call tree over all shards.

import { markNamesakes } from "./contracts.js";
import { OUTBOX } from "./decode.js";
import { h, slot } from "./dom.js";
import { foldedLegs, hiddenMessages, isNotable } from "./folding.js";
import { inCoins, int, visible } from "./format.js";
import { frameRows, RESULT, topSteps } from "./frames.js";
import { jobRows, jobsKey } from "./job_parts.js";
import { isSettled } from "./jobs.js";
import { relatedTransactions, LEGS_MAX } from "./related.js";
import { abiAdvice, addressLink, blockLink, chainName, empty, hueOf, messageLink, panel, pill, transactionLink } from "./parts.js";

const HOPS_INDENT_MAX = 3;
/** Whether trees are shown without folding. The choice lasts until the page is reloaded. */
let showsAll = false;

/** Return the panel with the call tree around a transaction, and a function `(shard, hash)` that updates it. */
export function callTree(app) {
  const body = slot(h("div", null, empty("Loading the trace…")));
  let completeAs = null, isUpdating = false, subject = null;
  const update = async (shard, hash) => {
    subject = [shard, hash];
    if (completeAs === showsAll || isUpdating) return;
    const isFull = showsAll;
    isUpdating = true;
    try {
      const { legs, isCut } = await relatedTransactions(app, shard, hash, isFull), items = await legItems(app, legs, hash, isFull);
      body.set(isFull + legs.map((leg) => `${leg.hash} ${Boolean(leg.receipt)} ${leg.trace?.refusal} ${jobsKey(leg.jobs)}`).join(), () =>
        [h("ol", { class: "tree" }, items),
          items.some((item) => item.querySelector(".undecoded")) && empty(["To decode the calls of a contract, ", abiAdvice()]),
          isCut && empty(`The first ${LEGS_MAX} transactions are shown. Open a message to follow it further.`)]);
      const isFinal = (leg) => (leg.trace && !leg.trace.isTransient && leg.jobs.every(isSettled)) || leg.shard >= app.network.shardCount || (leg.isTransport && !isFull && leg.hash !== hash);
      completeAs = legs.every(isFinal) ? isFull : null;
    } catch (error) {
      completeAs = null;
      body.set(error.message, () => empty(`The call tree could not be read: ${visible(error.message)}`));
    } finally {
      isUpdating = false;
    }
    if (isFull !== showsAll) update(shard, hash);
  };
  const change = ({ target }) => {
    showsAll = target.checked;
    if (subject) update(...subject);
  };
  const toggle = h("label", { class: "toggle quiet", title: "Also show the internal calls of adapters, and the calls to Inbox that authenticate a sender" },
    h("input", { type: "checkbox", id: "all-calls", checked: showsAll, on: { change } }), " Show all calls");
  return { element: panel("Call tree", body.element, toggle), update };
}

async function legItems(app, legs, ownHash, isFull) {
  await Promise.all(legs.filter(({ trace }) => trace && !trace.refusal).map(async (leg) => { leg.steps = await topSteps(app.rpc, leg, isFull); }));
  const shown = isFull ? legs : foldedLegs(legs, ownHash);
  const hidden = isFull ? new Set() : hiddenMessages(shown);
  const items = await Promise.all(shown.map((leg) => legItem(app, leg, shown.length > 1 && leg.hash === ownHash, hidden, isFull)));
  markNamesakes(items);
  return items;
}

function roleOf({ message, transaction, isLater }) {
  if (isLater) return transaction?.receiptId ? "Later delivery" : "Later transaction";
  if (!message) return transaction?.receiptId ? "Delivery" : "Send";
  if (message.kind === RESULT) return "Callback";
  return message.kind === 0 && message.sender === OUTBOX ? "Refund" : "Delivery";
}

const untracedText = ({ refusal, isTransient }) => `${isTransient ? "The trace could not be read" : "This node cannot trace it"}: ${visible(refusal)}`;

async function legItem({ rpc, network }, leg, isCurrent, hidden, isFull) {
  const { shard, hash, receipt, trace, transaction } = leg, isBeacon = shard >= network.shardCount;
  const state = receipt ? (receipt.status === "0x1" ? null : pill("bad", "Failed")) : !isBeacon && pill("wait", ["pending", "held"].includes(leg.message?.status) ? "In flight" : "Not available");
  const head = h("p", { class: "leg-head" }, h("strong", null, roleOf(leg)), chainName(isBeacon ? "beacon" : shard),
    receipt && h("span", null, "block ", blockLink(shard, int(receipt.blockNumber))), receipt || !leg.message ? transactionLink(shard, hash) : messageLink(hash), state);
  const rows = trace && !trace.refusal ? await frameRows(rpc, leg, hidden) : trace && empty(untracedText(trace));
  const refund = transaction?.refundTo && (isFull || !leg.carrier) && BigInt(transaction.refund) > 0n && h("p", { class: "frame" }, h("span", { class: "quiet" }, "refund "),
    `${inCoins(transaction.refund, 6)} to `, addressLink(transaction.refundTo));
  const jobs = (leg.jobs ?? []).filter((job) => isFull || isNotable(job)).map(jobRows);
  return h("li", { "aria-current": isCurrent && "true", vars: { hue: hueOf(shard), hops: Math.min(leg.hops, HOPS_INDENT_MAX) } }, head, rows, refund, jobs);
}
