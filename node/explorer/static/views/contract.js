// A contract's functions on one shard, with forms that read them and send transactions, and its verified sources.

import { abiChoice } from "../contract/choice.js";
import { functionForm, isRead } from "../contract/forms.js";
import { sourcePanels } from "../contract/sources.js";
import { functionsOf, isVerified, refreshAbis } from "../lib/abis.js";
import { withChecksum } from "../lib/checksum.js";
import { latestAccount } from "../lib/contracts.js";
import { OUTBOX } from "../lib/decode.js";
import { h, link, slot } from "../lib/dom.js";
import { chainFailure } from "../lib/panels.js";
import { chainMark, copyButton, empty, heading, nameOf, notFound, panel, pill } from "../lib/parts.js";
import { briefly } from "../lib/waiting.js";
import { senderList } from "../wallet/choosing.js";
import { creatorNote } from "./creator.js";

const AUTOMATIC_READS_MAX = 30;
/** The functions of Outbox that revert for every caller but the system and its contracts. */
const OUTBOX_SYSTEM_FUNCTIONS = ["begin", "carry", "close", "end", "fail", "pause", "refund", "result", "tell"];

const isGetter = (entry) => isRead(entry) && !entry.inputs.length;

const shardTabs = (address, shards, current) => h("nav", { class: "tabs", "aria-label": "Shards that have this contract" },
  shards.map((shard) => link(`/contract/${address}/${shard}`, { "aria-current": shard === current && "page" }, chainMark(shard), `Shard ${shard}`)));

/** The same view, with the sources above the forms. */
export const sourceView = (app, address, shardText) => contractView(app, address, shardText, true);

export async function contractView(app, address, shardText, startsWithSources = false) {
  const { network } = app;
  const shards = [...Array(network.shardCount).keys()];
  let shard = shardText === undefined ? null : Number(shardText);
  if (shard >= network.shardCount) return { title: "No such shard", element: notFound(`There is no shard ${shard}`, `This network has shards 0 to ${network.shardCount - 1}.`) };
  await app.session.loadTestAccounts();
  const senders = senderList(app.session), chosenAbi = abiChoice(address, () => update());
  const top = slot(h("div")), notice = slot(h("div", { class: "stack" })), failures = slot(h("div", { class: "stack status" })), body = slot(h("div", { class: "stack" }));
  const sources = sourcePanels(app.config);
  let deployments = [];
  const creator = creatorNote(app, address, () => deployments);
  const written = withChecksum(address);
  const caution = !app.config.minesOnDemand && !nameOf(address) && h("p", { class: "lead" }, "Anyone can deploy a contract with the same name, so check the address before you send a transaction.");
  const shortcut = address === OUTBOX && h("p", { class: "lead" }, "To send coins or tokens to another shard, use the ", link("/wallet", null, "Wallet page"), ".");
  const element = h("div", { class: "view" }, top.element, h("p", { class: "whole mono" }, written, copyButton(written, "the address")), creator.elements,
    caution, shortcut, failures.element, notice.element,
    startsWithSources ? [sources.element, body.element] : [body.element, sources.element]);
  let forms = [], lastRead = null, isUpdating = false;

  const build = (owners) => {
    const entries = functionsOf(owners);
    const target = { app, address, shard, owners, onUnanswered: () => { lastRead = null; } };
    forms = [...entries.filter(isGetter), ...entries.filter((entry) => !isGetter(entry))].map((entry) => ({ entry, ...functionForm(target, entry) }));
    lastRead = null;
    const list = (wanted, nothing) => (forms.some(wanted) ? forms.filter(wanted).map((form) => form.element) : empty(nothing));
    const isForSystem = ({ entry }) => address === OUTBOX && OUTBOX_SYSTEM_FUNCTIONS.includes(entry.name);
    const folded = forms.some(isForSystem) && h("details", { class: "function system-functions" },
      h("summary", { class: "quiet" }, `${forms.filter(isForSystem).length} functions that only the system may call`), list(isForSystem));
    return entries.length > 0 && h("div", { class: "columns functions" }, panel("Read contract", list(({ entry }) => isRead(entry), "This contract has no view functions.")),
      panel("Write contract", [list((form) => !isRead(form.entry) && !isForSystem(form), "This contract has no state-changing functions."), folded], senders.element));
  };
  const render = async () => {
    const [accounts] = await Promise.all([Promise.all(shards.map((each) => latestAccount(app, each, address).catch((error) => ({ error })))), refreshAbis()]);
    const holders = shards.filter((each) => accounts[each].hasCode);
    shard ??= holders[0] ?? null;
    const hasCode = holders.includes(shard), unread = shards.filter((each) => accounts[each].error);
    // A shard that cannot be read may have the contract.
    if (!hasCode && unread.length) throw accounts[unread.includes(shard) ? shard : unread[0]].error;
    failures.set(unread.join(), () => unread.map((each) => chainFailure("code", each, accounts[each].error)));
    const layers = hasCode ? accounts[shard].layers : [];
    deployments = hasCode ? [{ shard, code: layers[0].code }] : [];
    const owners = hasCode ? chosenAbi.owners(accounts[shard].owners) : [];
    const implementation = layers.slice(1).findLast(({ name }) => name);
    const { abi, name } = implementation ?? layers[0] ?? {};
    top.set(JSON.stringify([holders, shard, name, Boolean(implementation)]), () => heading(
      [implementation ? "Proxy" : "Contract", " · ", link(`/address/${address}`, null, "balances and transactions")],
      isVerified(abi) ? [abi.name, " ", pill("plain", "named by a user", "Anybody can verify a contract under any name")] : name ?? "Contract", shardTabs(address, holders, shard)));
    notice.set(JSON.stringify([hasCode, holders.length > 0]), () => (hasCode ? chosenAbi.element
      : h("p", { class: "notice" }, holders.length ? `This address has no code on shard ${shard}, so choose another shard.` : "This address has no code on any shard.")));
    body.set(owners.map(({ id }) => id).join(), () => build(owners));
    const state = JSON.stringify([network.shard(shard)?.latest ?? network.shard(shard)?.finalized, network.reverts, app.session.address]);
    const following = forms.map((form) => form.follow());
    const getters = forms.filter(({ entry }) => isGetter(entry)).slice(0, AUTOMATIC_READS_MAX);
    const due = state === lastRead ? [] : forms.filter((form) => getters.includes(form) || form.hasQuery());
    lastRead = state;
    // A slow function must not delay the page, so the reads are not awaited. Neither is the lookup of the creator.
    creator.update();
    for (const form of due) form.refresh();
    await Promise.all([sources.show(shard, layers), briefly(Promise.all(following))]);
  };
  const update = async () => {
    senders.update();
    if (isUpdating) return;
    isUpdating = true;
    try {
      await render();
    } finally {
      isUpdating = false;
    }
  };
  return { title: "Contract", element, update };
}
