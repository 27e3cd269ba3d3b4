// A shard's status, its blocks and its wallet button.

import { blockPages } from "../lib/block_pages.js";
import { h, link, slot } from "../lib/dom.js";
import { count, counted, int, waiting } from "../lib/format.js";
import { updateAll } from "../lib/panels.js";
import { blockRows, chainMark, chainTabs, figuresOf, gasPrice, heading, notFound, panel, tight } from "../lib/parts.js";
import { addShardButton } from "../wallet/adding.js";

const COLUMNS = ["Block", "Age", "Txns", "*Gas used", "*Fee recipient", "Status"];

export async function shardView(app, shardText, fromText) {
  const { network, config } = app;
  const shard = Number(shardText);
  if (shard >= network.shardCount) return { title: "No such shard", element: notFound(`There is no shard ${shard}`, `This network has shards 0 to ${network.shardCount - 1}.`) };
  const summary = slot(h("div"));
  const list = blockPages({ base: `/shard/${shard}`, fromText, head: () => network.head(shard), read: (number) => network.block(shard, number),
    render: (blocks) => tight(COLUMNS, blockRows(network, shard, blocks), ""), version: () => network.shard(shard).finalized.number });
  const element = h("div", { class: "view" }, chainTabs(network.shardCount, shard),
    heading(`Chain ID ${config.shards[shard].chainId}`, [chainMark(shard), `Shard ${shard}`], addShardButton(app, shard, "button"),
      network.hasFaucet && link("/faucet", { class: "button plain" }, "Get coins")),
    panel(null, summary.element), panel("Blocks", list.element));
  const update = async () => {
    const entry = network.shard(shard);
    summary.set(JSON.stringify(entry), () => figuresOf([
      ["Latest", entry.latest ? count(int(entry.latest.number)) : "not run by this node"], ["Safe", entry.safe && count(int(entry.safe.number))],
      ["Finalized", count(int(entry.finalized.number))], ["Base fee", gasPrice(entry.baseFeePerGas)],
      ["Mempool", entry.pool && waiting(entry.pool)],
      ["Committee", counted(entry.committee.length, "validators")]]));
    await updateAll(list);
  };
  return { title: `Shard ${shard}`, element, update };
}
