// One cross-shard message: its timeline, its calls and its content.

import { kindName } from "../lib/decode.js";
import { h, slot } from "../lib/dom.js";
import { count, int } from "../lib/format.js";
import { jobNotices, jobsKey } from "../lib/job_parts.js";
import { withJobs } from "../lib/jobs.js";
import { guarded, updateAll } from "../lib/panels.js";
import {
  addressLink,
  amount,
  blockLink,
  bytes,
  chainName,
  copyButton,
  empty,
  facts,
  heading,
  panel,
  pill,
  transactionLink,
} from "../lib/parts.js";
import { callbackShard, failuresOf, stateOf, statePill } from "../lib/progress.js";
import { timeline } from "../lib/timeline.js";
import { callTree } from "../lib/tree.js";
import { shared } from "../lib/waiting.js";
import { movementList } from "./movements.js";

const JOBS_SHOWN = 5;
const CREDIT = 0;
const CALL_WITH_CALLBACK = 3;
/** The data of a call with a callback starts with the callback's gas limit, which the recipient never sees. */
const CALLBACK_GAS_BYTES = 8;
/** What happens to the unused fee, by the message's kind. */
const UNUSED = [
  null,
  "Refunded on the source shard, by a separate message",
  "Refunded on the destination shard, or on the source shard if the call fails",
  "Refunded on the source shard, together with the result",
  null,
];
const UNKNOWN =
  "This node cannot find the message. If it was just sent, it will appear here shortly. If it is old, it may have been pruned.";

function callbackOf(progress) {
  const { gas, callSucceeded, outcome, block } = progress.callback;
  const result =
    callSucceeded === null ? "waiting for the call's result" : `reports that the call ${callSucceeded ? "succeeded" : "failed"}`;
  const place = outcome && [
    outcome === "success" ? ", ran in block " : ", failed in block ",
    blockLink(callbackShard(progress), int(block.number)),
  ];
  return [`Gas limit ${count(int(gas))}, ${result}`, place];
}

function contentOf(progress) {
  const { beacon, callback } = progress;
  const kind = int(progress.kind);
  const isCredit = kind === CREDIT;
  const input = kind === CALL_WITH_CALLBACK ? `0x${progress.data.slice(2 + 2 * CALLBACK_GAS_BYTES)}` : progress.data;
  return facts([
    ["Type", beacon ? "Staking request" : kindName(kind)],
    ["Route", [chainName(int(progress.source)), " → ", chainName(int(progress.destination))]],
    ["Value", amount(progress.amount)],
    ["From", addressLink(progress.sender, true)],
    ["To", beacon ? null : addressLink(progress.to, true)],
    ["Source transaction", transactionLink(int(progress.source), progress.sent.transactionHash, true)],
    ["Message nonce", count(int(progress.nonce))],
    ["Gas limit", isCredit ? null : count(int(progress.gasLimit))],
    ["Prepaid fee", isCredit ? null : amount(progress.fee)],
    ["Unused fee", beacon ? null : UNUSED[kind]],
    ["Refund to", isCredit ? null : addressLink(progress.refundTo, true)],
    ["Input data", input === "0x" ? null : bytes(input)],
    ["Callback", callback ? callbackOf(progress) : null],
    ["Return data", callback?.returnData && callback.returnData !== "0x" ? bytes(callback.returnData) : null],
  ]);
}

/** Return a panel with the tokens that a message moves, as `element`. Its `show` takes the message's status. */
function tokenPanel(rpc) {
  const moved = movementList(rpc, ({ token }) => token !== null);
  const element = panel(null, h("dl", { class: "facts" }, moved.element));
  element.hidden = true;
  const show = async (progress) => {
    if (!progress.beacon) await moved.show({ receipts: [], statuses: [] }, progress);
    element.hidden = !moved.element.firstChild;
  };
  return { element, show };
}

export async function messageView(app, id) {
  const { rpc } = app;
  const state = slot(h("span"));
  const failures = slot(h("div", { class: "stack" }));
  const picture = slot(h("div"));
  const body = slot(h("div"));
  const calls = slot(h("div", { class: "stack" }));
  const tree = callTree(app);
  const tokens = tokenPanel(rpc);
  let progress = null;
  const reasons = guarded(
    async () => {
      const shown = progress;
      const notices = await jobNotices(rpc, shown.jobs?.slice(0, JOBS_SHOWN));
      const key = `${shown.outcome} ${shown.delivery?.status} ${shown.callback?.outcome} ${stateOf(shown)} ${jobsKey(shown.jobs)}`;
      failures.set(key, () => [...failuresOf(rpc, shown), ...notices]);
      await tokens.show(shown);
    },
    { isQuiet: true },
  );
  const element = h(
    "div",
    { class: "view" },
    heading("Cross-shard", "Message", state.element),
    h("p", { class: "whole mono" }, id, copyButton(id, "the ID")),
    reasons.element,
    failures.element,
    tokens.element,
    panel(null, picture.element),
    calls.element,
    panel("Message details", body.element),
  );
  const update = async () => {
    const found = await rpc.beacon("shard_getCrossShardTransaction", id);
    progress = await withJobs(rpc, found?.receipts.find((one) => one.id === id) ?? found?.receipts[0]);
    if (!progress) {
      state.set("unknown", () => pill("bad", "Unknown"));
      return picture.set("none", () => empty(UNKNOWN));
    }
    state.set(stateOf(progress).join(), () => statePill(progress));
    if (int(progress.kind) !== CREDIT) {
      calls.set("tree", () => tree.element);
      if (progress.delivery && !progress.beacon) tree.update(int(progress.destination), progress.id);
      else tree.update(int(progress.source), progress.sent.transactionHash);
    }
    picture.set(JSON.stringify([progress, app.width()]), () => timeline(progress, app.width()));
    body.set(JSON.stringify([progress.id, progress.callback]), () => contentOf(progress));
    return updateAll(reasons);
  };
  // If updates overlapped, a slow one could replace a newer state with an older one.
  return { title: "Message", element, update: shared(update) };
}
