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
import { movementList } from "./movements.js";

const JOBS_SHOWN = 5;
const CREDIT = 0;
/** The way of the unused fee, by the message's kind. */
const UNUSED = [
  null,
  "returns to the source in a message of its own",
  "is paid on the destination, or returns to the source if the call fails",
  "returns to the source with the result",
  null,
];
const UNKNOWN =
  "No shard of this node has sent this message. If it was sent just now, it will appear here. An old one may have been pruned.";

function callbackOf(progress) {
  const { gas, callSucceeded, outcome, block } = progress.callback;
  const result = callSucceeded === null ? "the call is not answered yet" : `tells that the call ${callSucceeded ? "succeeded" : "failed"}`;
  const place = outcome && [
    outcome === "success" ? ", ran in block " : ", failed in block ",
    blockLink(callbackShard(progress), int(block.number)),
  ];
  return [`${count(int(gas))} gas, ${result}`, place];
}

function contentOf(progress) {
  const { beacon, callback } = progress;
  const kind = int(progress.kind);
  const isCredit = kind === CREDIT;
  return facts([
    ["Kind", beacon ? "Staking request" : kindName(kind)],
    ["Way", [chainName(int(progress.source)), " → ", chainName(int(progress.destination))]],
    ["Amount", amount(progress.amount)],
    ["Sender", addressLink(progress.sender, true)],
    ["Receiver", beacon ? null : addressLink(progress.to, true)],
    ["Sent by", transactionLink(int(progress.source), progress.sent.transactionHash, true)],
    ["Position in its channel", count(int(progress.nonce))],
    ["Gas", isCredit ? null : count(int(progress.gasLimit))],
    ["Fee paid in advance", isCredit ? null : amount(progress.fee)],
    ["Unused fee", beacon ? null : UNUSED[kind]],
    ["Refund to", isCredit ? null : addressLink(progress.refundTo, true)],
    ["Data", progress.data === "0x" ? null : bytes(progress.data)],
    ["Callback", callback ? callbackOf(progress) : null],
    ["The call returned", callback?.returnData && callback.returnData !== "0x" ? bytes(callback.returnData) : null],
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
    heading("Message between shards", "A message's life", state.element),
    h("p", { class: "whole mono" }, id, copyButton(id, "the id")),
    reasons.element,
    failures.element,
    tokens.element,
    panel(null, picture.element),
    calls.element,
    panel("What it carries", body.element),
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
  return { title: "Message", element, update };
}
