// Cross-shard messages: a list of the newest, and the timeline of one.

import { h, slot } from "../lib/dom.js";
import { coins, count, int } from "../lib/format.js";
import { kindName } from "../lib/decode.js";
import { jobNotices, jobsKey } from "../lib/job_parts.js";
import { withJobs } from "../lib/jobs.js";
import { MESSAGES_KEPT } from "../lib/network.js";
import { guarded, hasSearched, searchNotes, updateAll } from "../lib/panels.js";
import { addressLink, amount, blockLink, bytes, chainName, copyButton, facts, heading, hop, messageLink, panel, pill, table, timeAgo, transactionLink } from "../lib/parts.js";
import { timeline } from "../lib/timeline.js";
import { failuresOf, callbackShard, messageStatuses, stateOf, statePill } from "../lib/progress.js";
import { callTree } from "../lib/tree.js";

const JOBS_SHOWN = 5;
const UNUSED = [null, "goes home as a message of its own", "is paid on the destination; only a refund goes home", "goes home with the result", null];

function callbackOf(progress) {
  const home = callbackShard(progress);
  const { gas, callSucceeded, outcome, block } = progress.callback;
  const result = callSucceeded === null ? "the call is not answered yet" : callSucceeded ? "tells that the call succeeded" : "tells that the call failed";
  return [`${count(int(gas))} gas, ${result}`, outcome ? [outcome === "success" ? ", ran in block " : ", failed in block ", blockLink(home, int(block.number))] : ""];
}

export async function messagesView(app) {
  const { network, rpc } = app;
  const list = slot(h("div")), notes = searchNotes("messages");
  const status = guarded(async () => {
    notes.show(network.messageFeeds);
    if (!hasSearched(network.messageFeeds)) return;
    const messages = [...network.messages], statuses = await messageStatuses(rpc, messages);
    list.set(JSON.stringify(messages.map((one, i) => [one.id, stateOf(statuses[i])])), () => table(
      ["Message", "State", "Age", "Way", "Kind", "Sender", "Receiver", "Amount"], messages.map((one, i) => [messageLink(one.id), statePill(statuses[i]), timeAgo(one.time),
        hop(one.source, one.destination), one.destination === network.shardCount ? "Staking request" : kindName(one.kind), addressLink(one.sender),
        one.destination === network.shardCount ? chainName("beacon") : addressLink(one.to), h("span", { class: "num", title: `${one.amount} wei` }, coins(one.amount, 6))]),
      "No message has left a shard in the searched blocks. Send one: shardnet send --from 0 --to 1 --value 1.5 --shard 0 --to-shard 1"));
  });
  const element = h("div", { class: "view" }, heading("Between shards", "Messages"),
    h("p", { class: "lead" }, `Messages leave a shard through its Outbox, are recorded by the beacon chain, and are delivered exactly once. This list shows up to ${MESSAGES_KEPT} of the newest. Search for older ones by id or transaction.`),
    panel(null, [status.element, list.element, notes.element]));
  return { title: "Messages", element, update: () => updateAll(status) };
}

export async function messageView(app, id) {
  const { rpc } = app;
  const state = slot(h("span")), failures = slot(h("div", { class: "stack" })), picture = slot(h("div")), body = slot(h("div"));
  const calls = slot(h("div", { class: "stack" })), tree = callTree(app);
  let progress = null;
  const reasons = guarded(async () => {
    const shown = progress, notices = await jobNotices(rpc, shown.jobs?.slice(0, JOBS_SHOWN));
    failures.set(`${shown.outcome} ${shown.delivery?.status} ${shown.callback?.outcome} ${stateOf(shown)} ${jobsKey(shown.jobs)}`,
      () => [...failuresOf(rpc, shown), ...notices]);
  }, { isQuiet: true });
  const element = h("div", { class: "view" }, heading("Message between shards", "A message's life", state.element),
    h("p", { class: "whole mono" }, id, copyButton(id, "the id")), reasons.element, failures.element, panel(null, picture.element), calls.element, panel("What it carries", body.element));
  const update = async () => {
    const found = await rpc.beacon("shard_getCrossShardTransaction", id);
    progress = await withJobs(rpc, found?.receipts.find((one) => one.id === id) ?? found?.receipts[0]);
    if (!progress) {
      state.set("unknown", () => pill("bad", "Unknown"));
      return picture.set("none", () => h("p", { class: "empty" }, "No shard of this node has sent this message. If it was sent just now, it will appear here. An old one may have been pruned."));
    }
    state.set(stateOf(progress).join(), () => statePill(progress));
    if (int(progress.kind) !== 0) {
      calls.set("tree", () => tree.element);
      tree.update(...(progress.delivery && !progress.beacon ? [int(progress.destination), progress.id] : [int(progress.source), progress.sent.transactionHash]));
    }
    picture.set(JSON.stringify([progress, app.width()]), () => timeline(progress, app.width()));
    body.set(JSON.stringify([progress.id, progress.callback]), () => facts([
      ["Kind", progress.beacon ? "Staking request" : kindName(int(progress.kind))], ["Way", [chainName(int(progress.source)), " → ", chainName(int(progress.destination))]],
      ["Amount", amount(progress.amount)], ["Sender", addressLink(progress.sender, true)], ["Receiver", progress.beacon ? null : addressLink(progress.to, true)],
      ["Sent by", transactionLink(int(progress.source), progress.sent.transactionHash, true)],
      ["Position in its channel", count(int(progress.nonce))],
      ["Gas", int(progress.kind) === 0 ? null : count(int(progress.gasLimit))], ["Fee paid in advance", int(progress.kind) === 0 ? null : amount(progress.fee)],
      ["Unused fee", progress.beacon ? null : UNUSED[int(progress.kind)]], ["Refund to", int(progress.kind) === 0 ? null : addressLink(progress.refundTo, true)], ["Data", progress.data === "0x" ? null : bytes(progress.data)],
      ["Callback", progress.callback ? callbackOf(progress) : null],
      ["The call returned", progress.callback?.returnData && progress.callback.returnData !== "0x" ? bytes(progress.callback.returnData) : null]]));
    return updateAll(reasons);
  };
  return { title: "Message", element, update };
}
