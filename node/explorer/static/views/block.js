// One block of a shard with its transactions.

import { h, link, slot } from "../lib/dom.js";
import { clock, count, int } from "../lib/format.js";
import { transactionCells } from "../lib/listing.js";
import { guarded, updateAll } from "../lib/panels.js";
import { addressLink, chainName, facts, finalityPill, gasPrice, heading, meter, missingBlockView, notFound, panel, table, timeAgo } from "../lib/parts.js";

const ROWS_MAX = 500;

export async function blockView(app, shardText, id) {
  const { network, rpc } = app;
  const shard = Number(shardText);
  if (shard >= network.shardCount) return { title: "No such shard", element: notFound(`There is no shard ${shard}`, `This network has shards 0 to ${network.shardCount - 1}.`) };
  const isHash = id.startsWith("0x");
  const read = () => rpc.shard(shard, isHash ? "eth_getBlockByHash" : "eth_getBlockByNumber", isHash ? id : `0x${Number(id).toString(16)}`, true);
  const block = await read();
  if (!block) return missingBlockView("Block not found", read, () => `The latest block on shard ${shard} is ${count(network.head(shard))}.`);
  const number = int(block.number);
  const state = slot(h("span")), steps = slot(h("span", { class: "steps" }));
  const list = slot(h("div"));
  let isComplete = false;
  const status = guarded(async () => {
    if (isComplete) return;
    const receipts = block.transactions.length ? rpc.shard(shard, "eth_getBlockReceipts", block.hash) : Promise.resolve([]);
    // Without receipts, the table only lacks the marks of failures.
    const found = await receipts.catch(() => null), content = await transactions(rpc, shard, block, found);
    list.set(Boolean(found), () => content);
    await receipts;
    isComplete = true;
  });
  const element = h("div", { class: "view" },
    heading(chainName(shard), `Block ${count(number)}`, steps.element),
    panel(null, facts([
      ["Status", state.element], ["Timestamp", [timeAgo(int(block.timestamp)), ` · ${clock(int(block.timestamp))}`]],
      ["Transactions", count(block.transactions.length)],
      ["Gas used", h("span", { class: "gas" }, `${count(int(block.gasUsed))} of ${count(int(block.gasLimit))}`, meter(int(block.gasUsed), int(block.gasLimit)))],
      ["Base fee per gas", gasPrice(block.baseFeePerGas)], ["Fee recipient", addressLink(block.miner, true)],
      ["Size", `${count(int(block.size))} bytes`], ["Hash", mono(block.hash)],
      ["Parent hash", number > 0 ? link(`/shard/${shard}/block/${block.parentHash}`, { class: "mono" }, block.parentHash) : mono(block.parentHash)],
      ["State root", mono(block.stateRoot)], ["Beacon reference", beaconReference(block)],
      ["Requests hash", mono(block.requestsHash)]])),
    panel("Transactions", [status.element, list.element,
      block.transactions.length > ROWS_MAX && h("p", { class: "empty" }, `The first ${ROWS_MAX} of ${count(block.transactions.length)} are shown.`)]));
  const update = () => {
    const finality = network.finality(shard, number);
    state.set(finality, () => finalityPill(finality));
    const isNewest = number >= network.head(shard);
    steps.set(String(isNewest), () => [number > 0 && link(`/shard/${shard}/block/${number - 1}`, { class: "button plain", rel: "prev" }, "← Previous"),
      !isNewest && link(`/shard/${shard}/block/${number + 1}`, { class: "button plain", rel: "next" }, "Next →")].filter(Boolean));
    return updateAll(status);
  };
  return { title: `Block ${number} of shard ${shard}`, element, update };
}

const mono = (text) => h("span", { class: "mono" }, text);

// A block that `dev` skipped names its own hash in `extraData`, and refers to no beacon block.
function beaconReference({ parentBeaconBlockRoot: root, extraData, hash }) {
  return extraData === hash && /^0x0{62}/.test(root) ? "none: this block was skipped" : link(`/beacon/block/${root}`, { class: "mono" }, root);
}

async function transactions(rpc, shard, block, receipts) {
  const rows = await Promise.all(block.transactions.slice(0, ROWS_MAX).map((one, i) => transactionCells(rpc, shard, one, receipts?.[i] ?? null)));
  return table(["Transaction hash", "Method", "From", "To", "Value"], rows, "This block has no user transactions.");
}
