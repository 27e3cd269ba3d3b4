// The beacon chain: its blocks and the crosslinks in them.

import { blockPages } from "../lib/block_pages.js";
import { h, link, slot } from "../lib/dom.js";
import { clock, count, int, short } from "../lib/format.js";
import { updateAll } from "../lib/panels.js";
import { blockLink, chainMark, chainName, chainTabs, facts, heading, missingBlockView, panel, pill, tight, timeAgo } from "../lib/parts.js";

export async function beaconView(app, fromText) {
  const { network, rpc } = app;
  const read = async (number) => network.beaconBlocks.find((block) => int(block.number) === number) ?? rpc.beacon("beacon_getBlock", `0x${number.toString(16)}`);
  const render = (blocks) => tight(["Block", "Age", "*Epoch", "*Proposer", "Crosslinks"], blocks.map((block) => [
    blockLink("beacon", int(block.number)), timeAgo(int(block.timestamp)), h("span", { class: "num" }, count(int(block.epoch))), proposer(block), crosslinks(block)]), "");
  const list = blockPages({ base: "/beacon", fromText, head: () => int(network.status.beacon.head.number), read, render });
  const element = h("div", { class: "view" }, chainTabs(network.shardCount, "beacon"), heading("Coordinates the shards", [chainMark("beacon"), "Beacon chain"]), panel("Blocks", list.element));
  return { title: "Beacon chain", element, update: () => updateAll(list) };
}

const proposer = (block) => (int(block.number) === 0 ? h("span", { class: "quiet" }, "genesis") : link("/validators", { class: "num" }, `Validator ${int(block.proposer)}`));

const crosslinks = (block) => (block.crosslinks.length
  ? h("span", { class: "crosslinks" }, block.crosslinks.map((one) => h("span", { class: "hop" }, chainMark(int(one.shard)), blockLink(int(one.shard), int(one.number)))))
  : h("span", { class: "quiet" }, "none"));

export async function beaconBlockView(app, id) {
  const { network, rpc } = app;
  const read = () => rpc.beacon("beacon_getBlock", id.startsWith("0x") ? id : `0x${Number(id).toString(16)}`);
  const head = () => int(network.status.beacon.head.number);
  const block = await read();
  if (!block) return missingBlockView("Beacon block not found", read, () => `The latest beacon block is ${count(head())}.`);
  const number = int(block.number);
  const steps = slot(h("span", { class: "steps" }));
  const mono = (text) => h("span", { class: "mono" }, text);
  const element = h("div", { class: "view" }, heading(chainName("beacon"), `Block ${count(number)}`, steps.element),
    panel(null, facts([
      ["Status", pill("good", "Finalized")], ["Timestamp", [timeAgo(int(block.timestamp)), ` · ${clock(int(block.timestamp))}`]],
      ["Epoch", count(int(block.epoch))], ["View", count(int(block.view))], ["Proposer", proposer(block)],
      ["Block root", mono(block.hash)], ["Parent root", number > 0 ? link(`/beacon/block/${number - 1}`, { class: "mono" }, block.parentRoot) : mono(block.parentRoot)],
      ["State root", mono(block.stateRoot)]])),
    panel("Crosslinks", tight(["Shard", "Block", "*Hash"], block.crosslinks.map((one) => [chainName(int(one.shard)), blockLink(int(one.shard), int(one.number)),
      h("span", { class: "mono", title: one.hash }, short(one.hash, 18, 12))]), "This block has no crosslinks.")));
  const update = () => {
    const isNewest = number >= head();
    steps.set(String(isNewest), () => [number > 0 && link(`/beacon/block/${number - 1}`, { class: "button plain", rel: "prev" }, "← Previous"),
      !isNewest && link(`/beacon/block/${number + 1}`, { class: "button plain", rel: "next" }, "Next →")].filter(Boolean));
  };
  return { title: `Beacon block ${number}`, element, update };
}
