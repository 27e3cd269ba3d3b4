// Checks and sends the call of a contract's function, and lists the calls that were sent.

import { h, slot } from "../lib/dom.js";
import { isOvertaken } from "../lib/fate.js";
import { inCoins } from "../lib/format.js";
import { outcomeOf, outcomePills } from "../lib/outcome.js";
import { pill, transactionLink } from "../lib/parts.js";
import { failuresOf, stateOf } from "../lib/progress.js";
import { failureNotice } from "../lib/reason.js";
import { CallRefused, isUnanswered } from "../lib/rpc.js";
import { coinSource, gasFor, heldCoins, hex } from "../wallet/gas.js";
import { sendFrom } from "../wallet/requests.js";
import { explainLackOfCoins, NotSent } from "../wallet/senders.js";
import { sentList, unminedState } from "../wallet/sent_list.js";

const FAILURES_SHOWN_MAX = 3;

/** A call was not sent, because its simulation failed. The `cause` is the node's error. */
export class WouldFail extends Error {}

const listOf = (shard, address, selector) => `${shard} ${address} ${selector}`;

function requireCoins(app, shard, balance, needed) {
  if (needed <= balance) return;
  const lack = `you have ${heldCoins(balance)} on shard ${shard}, and this call needs ${inCoins(needed, 6)} or more`;
  throw new NotSent(`Nothing was sent, because ${lack}: ${coinSource(app)}.`);
}

/** Return the gas limit of a call. Throw if the call would fail, find no code, or cost more than its sender has. */
async function checkedGas(app, shard, call) {
  const { rpc } = app;
  const [code, balance] = await Promise.all([
    rpc.shard(shard, "eth_getCode", call.to, "latest"),
    rpc.shard(shard, "eth_getBalance", call.from, "latest").then(BigInt),
  ]);
  if (code === "0x") throw new NotSent(`Nothing was sent, because shard ${shard} no longer has this contract.`);
  requireCoins(app, shard, balance, BigInt(call.value));
  const estimate = await rpc.shard(shard, "eth_estimateGas", call).catch((error) => {
    explainLackOfCoins(error, shard);
    throw error instanceof CallRefused && !isUnanswered(error) ? new WouldFail(error.message, { cause: error }) : error;
  });
  const { gas, cost } = await gasFor(rpc, shard, estimate, true);
  requireCoins(app, shard, balance, BigInt(call.value) + cost);
  return hex(gas);
}

/** Send a call from the chosen sender. `summary` is the text that stands for it in the list. */
export async function write({ app, shard }, { to, data, value }, summary, isConfirmed) {
  const sender = app.session.current;
  if (!sender) throw new NotSent("Choose a wallet under “From”.");
  const call = { from: await app.session.connect(sender), to, data, value };
  const key = JSON.stringify(call);
  call.gas = await checkedGas(app, shard, call);
  await sendFrom(app, sender, { list: listOf(shard, to, data.slice(0, 10)), key, shard, call, summary }, isConfirmed);
}

/** Return the `labels` of a mined call, whether it `isFinished`, and the `notices` that explain its failures, with their `noticeKey`. */
async function minedState(app, shard, { hash, receipt }) {
  const outcome = await outcomeOf(app, shard, receipt);
  const problems = outcome.problems.slice(0, FAILURES_SHOWN_MAX);
  const notices = () => [
    receipt.status !== "0x1" && failureNotice(app.rpc, shard, hash, null, "The transaction failed"),
    ...problems.flatMap((progress) => failuresOf(app.rpc, progress)),
  ];
  return {
    labels: outcomePills(outcome),
    isFinished: !outcome.isPending && !outcome.isPartial && !outcome.jobs.length,
    noticeKey: JSON.stringify([receipt.status, problems.map((progress) => [progress.id, stateOf(progress)])]),
    notices,
  };
}

function callItem(app, entry) {
  const { shard, summary, call } = entry;
  const line = slot(h("p"));
  const notices = slot(h("div", { class: "stack" }));
  const show = async (fate) => {
    const state = fate.receipt && !isOvertaken(fate) ? await minedState(app, shard, fate) : unminedState(app, entry, fate);
    const labels = [fate.replacement === "faster" && ["plain", "Sped up"], ...(state.labels ?? [state.label])].filter(Boolean);
    line.set(JSON.stringify([fate.hash, labels]), () => [
      "Transaction ",
      fate.hash && transactionLink(shard, isOvertaken(fate) ? entry.hash : fate.hash),
      ...labels.flatMap((label) => [" ", pill(...label)]),
      ...(isOvertaken(fate) ? [" by ", transactionLink(shard, fate.hash)] : []),
    ]);
    notices.set(String(state.noticeKey), () => state.notices?.());
    return state.isFinished;
  };
  const payment = BigInt(call.value) > 0n && ` with ${inCoins(call.value)}`;
  return {
    content: [h("p", { class: "hint" }, h("span", { class: "mono symbol" }, summary), payment), line.element, notices.element],
    show,
  };
}

/** Return the `element` that lists this tab's calls of one function, and its `update`. */
export const writtenList = ({ app, shard, address }, selector) =>
  sentList(app, listOf(shard, address, selector), "written", (entry) => callItem(app, entry));
