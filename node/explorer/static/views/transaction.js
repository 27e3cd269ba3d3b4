// One transaction: its parties and transfers, its input, its result, and the messages that it sent to other shards.

import { decodeCall } from "../lib/abis.js";
import { accountAt, accountLink, aliasOf, aliasPill, expectsCode, isDeliveredCall, latestAccount, needsAbi, noCodePill,
  withOwners } from "../lib/contracts.js";
import { h, slot } from "../lib/dom.js";
import { clock, count, counted, inCoins, int, sizeOf } from "../lib/format.js";
import { kindName, sentOf } from "../lib/decode.js";
import { isCancellation, replacementOf } from "../lib/fate.js";
import { failuresOf, messageStatuses, noCodeNotice, stateOf, statePill, withRemedy } from "../lib/progress.js";
import { gapBefore, gapNotice } from "../lib/gaps.js";
import { jobNotices, jobsKey } from "../lib/job_parts.js";
import { logs } from "../lib/logs.js";
import { outcomeOf, outcomePills } from "../lib/outcome.js";
import { guarded, updateAll } from "../lib/panels.js";
import { failureNotice } from "../lib/reason.js";
import { orNull } from "../lib/rpc.js";
import { abiName, cautionMarks, namedValues } from "../lib/signatures.js";
import { callTree } from "../lib/tree.js";
import { shared } from "../lib/waiting.js";
import { abiAdvice, addressLink, amount, blockLink, bytes, chainName, chainOf, copyButton, facts, finalityPill, gasPrice, heading,
  messageLink, meter, nameOf, notFound, panel, pill, timeAgo, transactionLink } from "../lib/parts.js";
import { movementList } from "./movements.js";
import { totalsPanel } from "./totals.js";

const MESSAGES_SHOWN = 50, FAILURES_SHOWN = 5;
const TYPES = { "0x0": "Legacy", "0x1": "Access list (EIP-2930)", "0x2": "Dynamic fee (EIP-1559)", "0x4": "Set code (EIP-7702)" };

export async function transactionView(app, shardText, hash) {
  const { network, rpc } = app;
  const shard = Number(shardText);
  if (shard >= network.shardCount) return { title: "No such shard", element: notFound(`There is no shard ${shard}`, `This network has shards 0 to ${network.shardCount - 1}.`) };
  const body = slot(h("div", { class: "stack" }));
  const state = slot(h("span", { class: "heading-extra" })), failures = slot(h("div", { class: "stack" })), messages = slot(h("div"));
  const tree = callTree(app), moved = movementList(rpc), totals = totalsPanel(rpc, hash);
  let done = null, sent = [], delivered = null, known = { problems: [], jobs: [] };
  const outcomePanel = guarded(async () => {
    const finality = network.finality(shard, int(done.blockNumber));
    const show = (pills) => state.set(JSON.stringify([pills, finality]), () => [...pills.map((one) => pill(...one)), finalityPill(finality)]);
    const outcome = await outcomeOf(app, shard, done).catch((error) => {
      show(outcomePills({ ...known, hasSuccess: done.status === "0x1", isPending: false, isPartial: true }));
      throw error;
    });
    known = outcome;
    const failed = outcome.problems.slice(0, FAILURES_SHOWN), jobs = outcome.jobs.slice(0, FAILURES_SHOWN);
    const notices = await jobNotices(rpc, jobs).finally(() => show(outcomePills(outcome)));
    failures.set(JSON.stringify(failed.map((progress) => [progress.id, stateOf(progress)])) + jobsKey(jobs),
      () => [...failed.flatMap((progress) => failuresOf(rpc, progress)), ...notices]);
    await moved.show(outcome, delivered);
  }, { isQuiet: true });
  const messagePanel = guarded(async () => {
    const statuses = await messageStatuses(rpc, sent.slice(0, MESSAGES_SHOWN));
    messages.set(JSON.stringify(statuses.map(stateOf)), () => sentList(sent, statuses));
  });
  const element = h("div", { class: "view" }, heading(chainName(shard), "Transaction", state.element),
    h("p", { class: "whole mono" }, hash, copyButton(hash, "the hash")), outcomePanel.element, failures.element, body.element);
  const update = async () => {
    if (done) return refresh();
    const [transaction, receipt] = await Promise.all([rpc.shard(shard, "eth_getTransactionByHash", hash), rpc.shard(shard, "eth_getTransactionReceipt", hash)]);
    // A node that builds no blocks may still hold a transaction that the proposers have dropped.
    const dropped = !receipt && await orNull(rpc.shard(shard, "shard_getDroppedTransaction", hash));
    const other = dropped && await replacementOf(rpc, shard, dropped);
    if (other || dropped?.replacedBy) {
      const label = other && isCancellation(other) ? (other.blockNumber ? "Cancelled" : "Cancelling") : "Replaced";
      state.set(label, () => pill("plain", label));
      return body.set(`${other?.hash} ${other?.blockNumber}`, () => replacedNotice(shard, dropped, other));
    }
    if (dropped) {
      state.set("dropped", () => pill("bad", "Dropped"));
      return body.set(dropped.message, () => droppedNotice(dropped));
    }
    if (!transaction) {
      state.set("gone", () => pill("bad", "Unknown"));
      return body.set("none", () => h("p", { class: "notice" }, `Shard ${shard} has no such transaction. If it was just sent, it will appear here shortly. If it is old, it may have been pruned.`));
    }
    if (!receipt) {
      const gap = await gapBefore(rpc, shard, transaction), key = `pool ${gap?.missing}`;
      state.set(key, () => pill("wait", gap ? "Queued (nonce gap)" : "Pending"));
      const callee = await latestAccount(app, shard, transaction.to);
      return body.set(key, () => [gap && gapNotice(gap), summary(transaction, callee), panel("Transaction details", requestFacts(transaction, null, callee))]);
    }
    const [account, [progress], emitted] = await Promise.all([accountAt(rpc, shard, transaction.to ?? receipt.contractAddress, receipt.blockNumber),
      messageStatuses(rpc, transaction.receiptId ? [{ id: hash }] : []), withOwners(rpc, shard, receipt.logs)]);
    done = receipt;
    delivered = progress;
    sent = receipt.logs.map(sentOf).filter(Boolean);
    const time = int(transaction.blockTimestamp);
    body.set("done", () => [
      receipt.status !== "0x1" && withRemedy(rpc, progress, failureNotice(rpc, shard, hash, progress?.delivery, "The transaction failed")),
      account.lacksCode && expectsCode(transaction) && withRemedy(rpc, receipt.status === "0x1" ? progress : null, noCodeNotice(shard)),
      summary(transaction, account, progress, moved.element),
      (transaction.input !== "0x" || transaction.receiptId || account.lacksCode === false) && tree.element,
      panel(null, facts([
        ["Block", [blockLink(shard, int(receipt.blockNumber)), `, position ${int(receipt.transactionIndex)}`]],
        ["Timestamp", [timeAgo(time), ` · ${clock(time)}`]],
        ["Transaction fee", transaction.receiptId ? "Any fee was paid on the source shard" : amount(BigInt(receipt.gasUsed) * BigInt(receipt.effectiveGasPrice), 9)],
        ["Gas used", h("span", { class: "gas" }, `${count(int(receipt.gasUsed))} of ${count(int(transaction.gas))}`, meter(int(receipt.gasUsed), int(transaction.gas)))],
        ["Gas price", gasPrice(receipt.effectiveGasPrice)],
        ["Contract created", receipt.contractAddress && named(account)]])),
      (sent.length > 0 || transaction.receiptId) && totals.element,
      panel("Transaction details", requestFacts(transaction, receipt, account)),
      sent.length > 0 && panel("Messages to other shards", [messagePanel.element, messages.element]), panel(`Logs (${receipt.logs.length})`, logs(emitted))]);
    return refresh();
  };
  const refresh = () => {
    if (element.contains(tree.element)) tree.update(shard, hash);
    return updateAll(outcomePanel, messagePanel, ...(element.contains(totals.element) ? [totals] : []));
  };
  // If updates overlapped, a slow one could replace a newer state with an older one.
  return { title: "Transaction", element, update: shared(update) };
}

const senderFacts = ({ from, nonce }, ...more) => panel(null, facts([["From", addressLink(from, true)], ["Nonce", count(int(nonce))], ...more]));

const droppedNotice = (dropped) => [h("p", { class: "notice" }, `This transaction was dropped because ${dropped.message}.`), senderFacts(dropped)];

/** Render which transaction has taken the nonce of a dropped one. `other` is null if the node no longer has that either. */
function replacedNotice(shard, dropped, other) {
  const cause = other && isCancellation(other) ? "The sender cancelled this transaction by replacing it with an empty one."
    : dropped.replacedBy ? "The sender replaced this transaction, for example to speed it up. Check the replacement before you send again."
      : `This transaction was dropped because ${dropped.message}. Another transaction has the same nonce, so check it before you send again.`;
  const place = other && (other.blockNumber ? [" in block ", blockLink(shard, int(other.blockNumber))] : " in the mempool");
  return [h("p", { class: "notice" }, cause), senderFacts(dropped, ["Replaced by", [transactionLink(shard, other?.hash ?? dropped.replacedBy), place]])];
}

const named = (account) => [addressLink(account.address, true), account.name && !nameOf(account.address) && [" ", accountLink(account)]];

/** Render the panel with the sender, the receiver and the value. `movements` is the element of `movementList`. */
function summary(one, account, progress, movements) {
  const list = facts([
    ["From", [addressLink(one.from, true), isDeliveredCall(one) && [" ", progress ? aliasOf(progress) : aliasPill()]]],
    ["To", one.to ? [named(account), account.lacksCode && expectsCode(one) && [" ", noCodePill()]] : addressLink(null)], ["Value", amount(one.value)]]);
  if (movements) list.lastChild.before(movements);
  return panel(null, list);
}

function requestFacts(one, receipt, account) {
  const isDelivery = Boolean(one.receiptId), call = one.to && decodeCall(one.input, account.owners);
  return facts([
    ["Type", isDelivery ? "Message delivery" : TYPES[one.type] ?? one.type],
    ["Message", isDelivery ? [chainOf(int(one.sourceShard)) !== "beacon" && [messageLink(one.receiptId), " · "], `${kindName(int(one.kind))} from `, chainName(int(one.sourceShard))] : null],
    ["Function", call ? h("p", { class: "event" }, abiName(call.name), namedValues(call.values), cautionMarks(call))
      : one.to && needsAbi(one.input, account) ? h("span", { class: "quiet" }, "No known ABI matches this contract: ", abiAdvice()) : null],
    ["Refund", one.refundTo && [amount(one.refund), " to ", addressLink(one.refundTo, true)]],
    isDelivery ? ["Message nonce", count(int(one.channelPosition ?? one.nonce))] : ["Nonce", count(int(one.nonce))],
    ["Max fee per gas", !receipt && one.maxFeePerGas ? gasPrice(one.maxFeePerGas) : null],
    [`Input data (${counted(sizeOf(one.input), "bytes")})`, bytes(one.input)]]);
}

const sentList = (sent, statuses) => [
  h("ul", { class: "lines" }, statuses.map((progress, i) => h("li", null, statePill(progress), " ", messageLink(sent[i].id), ` ${kindName(sent[i].kind)} to `,
    chainName(sent[i].destination), !progress?.beacon && [" for ", addressLink(sent[i].to)], ` of ${inCoins(sent[i].amount)}`))),
  sent.length > statuses.length && h("p", { class: "empty" }, `The first ${statuses.length} of ${count(sent.length)} are shown.`)];
