// The transfers that the form has sent in this tab, each with its progress. The list survives a reload.

import { h, link, slot } from "../lib/dom.js";
import { guarded } from "../lib/panels.js";
import { addressLink, chainName, messageLink, panel, pill, transactionLink } from "../lib/parts.js";
import { tabStorage } from "../lib/storage.js";
import { quantityOf } from "./preview.js";
import { trackTransfer } from "./tracking.js";

const TRANSFERS_MAX = 10;
const STORAGE_KEY = "transfers";

/** The transfers of the page's network, newest first. It outlasts a view, because a wallet may confirm after the user has left that. */
let transfers = null;

function load({ genesisRoot }) {
  const stored = JSON.parse(tabStorage.get(STORAGE_KEY));
  return stored?.genesisRoot === genesisRoot ? stored.transfers : [];
}

const save = ({ genesisRoot }) => tabStorage.set(STORAGE_KEY, JSON.stringify({ genesisRoot, transfers }));

function steps({ shard, toShard }, { done, hasStopped }) {
  if (shard === toShard) return null;
  const names = [`Shard ${shard}`, "Beacon chain", `Shard ${toShard}`];
  const step = (name, index) => {
    const state = index < done ? "done" : index === done && !hasStopped ? "next" : "todo";
    return h("li", { class: state }, name, h("span", { class: "hidden" }, state === "done" ? ": done" : ": not done"));
  };
  return h("ol", { class: "transfer-steps" }, names.map(step));
}

/** Return a transfer's `element` and its `update`. */
function transferItem(app, transfer) {
  const { shard, toShard, to } = transfer;
  const label = slot(h("span", { role: "status" }));
  const progress = slot(h("div", { class: "stack" }));
  const notices = slot(h("div", { class: "stack" }));
  let arrivedIn = null;
  const status = guarded(
    async () => {
      // A revert can undo an arrival. A new transfer can claim the transaction that seemed to be this one's replacement.
      const situation = `${app.network.reverts} ${transfers[0].hash}`;
      if (arrivedIn === situation) return;
      const stored = JSON.stringify(transfer);
      const state = await trackTransfer(app, transfer, transfers);
      const { hash, replacement } = state.fate;
      if (JSON.stringify(transfer) !== stored) save(app.config);
      label.set(`${state.label} ${replacement}`, () => [replacement === "faster" && pill("plain", "Sped up"), " ", pill(...state.label)]);
      progress.set([hash, state.done, state.hasStopped, state.messageId].join(), () => [
        steps(transfer, state),
        h(
          "p",
          { class: "hint" },
          replacement ? "Replacement " : "Transaction ",
          transactionLink(shard, hash),
          state.messageId && [" · Message ", messageLink(state.messageId)],
        ),
      ]);
      notices.set(`${state.label} ${state.noticeKey}`, () => state.notices?.());
      if (state.done === 3) arrivedIn = situation;
    },
    { isQuiet: true },
  );
  const route = h("p", { class: "hint" }, chainName(shard, false), " → ", chainName(toShard, false), ", to ", addressLink(to));
  const head = h("header", null, h("span", null, quantityOf(transfer)), label.element);
  return { element: h("li", null, head, route, progress.element, notices.element, status.element), update: status.update };
}

/** Return the panel as `element`, its `update`, and `add`, which takes a result of `planTransfer` and its transaction's hash. */
export function transfersPanel(app) {
  transfers ??= load(app.config);
  const list = slot(h("ul", { class: "transfers" }));
  const element = panel("Your transfers", list.element, link("/messages", null, "All messages"));
  const items = new WeakMap();
  const update = () => {
    for (const transfer of transfers) if (!items.has(transfer)) items.set(transfer, transferItem(app, transfer));
    element.hidden = !transfers.length;
    list.set(transfers[0], () => transfers.map((transfer) => items.get(transfer).element));
    return Promise.all(transfers.map((transfer) => items.get(transfer).update()));
  };
  const add = ({ shard, toShard, to, units, token, call }, hash) => {
    const named = token && { address: token.address, symbol: token.symbol, decimals: token.decimals };
    const transfer = { shard, toShard, to, units: String(units), token: named, call, hash, sentAt: Date.now() };
    // After a revert of a development chain, the same transaction can be sent again.
    transfers = [transfer, ...transfers.filter((other) => other.hash !== hash)].slice(0, TRANSFERS_MAX);
    save(app.config);
    update();
    items.get(transfer).element.scrollIntoView({ block: "nearest" });
  };
  return { element, update, add };
}
