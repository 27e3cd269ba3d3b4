// The transfers that the form has sent in this tab, each with its progress. The list survives a reload.

import { h, link, slot } from "../lib/dom.js";
import { addressLink, chainName, messageLink, panel, pill, transactionLink } from "../lib/parts.js";
import { quantityOf } from "./preview.js";
import { sentList } from "./sent_list.js";
import { transferState } from "./tracking.js";

const LIST = "transfers";

/** Return the request of `sendFrom` for a result of `planTransfer`. Its key leaves out the fees, which change with each block. */
export function requestOf({ shard, toShard, from, to, units, token, call }) {
  const named = token && { address: token.address, symbol: token.symbol, decimals: token.decimals };
  const key = [shard, toShard, from, to, units, token?.address].join();
  return { list: LIST, key, shard, call, toShard, to, units: String(units), token: named };
}

function steps({ shard, toShard }, { done, hasStopped }) {
  if (shard === toShard) return null;
  const names = [`Shard ${shard}`, "Beacon chain", `Shard ${toShard}`];
  const step = (name, index) => {
    const state = index < done ? "done" : index === done && !hasStopped ? "next" : "todo";
    return h("li", { class: state }, name, h("span", { class: "hidden" }, state === "done" ? ": done" : ": not done"));
  };
  return h("ol", { class: "transfer-steps" }, names.map(step));
}

function transferItem(app, transfer) {
  const { shard, toShard, to } = transfer;
  const label = slot(h("span", { role: "status" }));
  const progress = slot(h("div", { class: "stack" }));
  const notices = slot(h("div", { class: "stack" }));
  const show = async (fate) => {
    const state = await transferState(app, transfer, fate);
    const { hash, replacement } = fate;
    label.set(`${state.label} ${replacement}`, () => [replacement === "faster" && pill("plain", "Sped up"), " ", pill(...state.label)]);
    progress.set([hash, state.done, state.hasStopped, state.messageId].join(), () => [
      steps(transfer, state),
      h(
        "p",
        { class: "hint" },
        hash && [replacement ? "Replacement " : "Transaction ", transactionLink(shard, hash)],
        state.messageId && [" · Message ", messageLink(state.messageId)],
      ),
    ]);
    notices.set(`${state.label} ${state.noticeKey}`, () => state.notices?.());
    return state.done === 3;
  };
  const route = h("p", { class: "hint" }, chainName(shard, false), " → ", chainName(toShard, false), ", to ", addressLink(to));
  const head = h("header", null, h("span", null, quantityOf(transfer)), label.element);
  return { content: [head, route, progress.element, notices.element], show };
}

/** Return the panel as `element`, its `update`, and `showNewest`, which scrolls to the transfer that has just been sent. */
export function transfersPanel(app) {
  const list = sentList(app, LIST, "transfers", (transfer) => transferItem(app, transfer));
  const element = panel("Your transfers", list.element, link("/messages", null, "All messages"));
  const update = () => {
    const updated = list.update();
    element.hidden = !list.element.firstChild;
    return updated;
  };
  const showNewest = () => {
    update();
    list.element.firstChild?.scrollIntoView({ block: "nearest" });
  };
  return { element, update, showNewest };
}
