// A shard's status, its blocks and its wallet button.

import { h, link, slot } from "../lib/dom.js";
import { count, int, waiting } from "../lib/format.js";
import { blockRows, chainMark, chainTabs, figuresOf, gasPrice, heading, notFound, pager, panel, tight } from "../lib/parts.js";
import { addButton } from "../lib/wallet.js";

const SIZE = 25;
const COLUMNS = ["Block", "Age", "Txs", "*Gas used", "*Proposer's account", "Finality"];

export async function shardView(app, shardText, fromText) {
  const { network, config } = app;
  const shard = Number(shardText);
  if (shard >= network.shardCount) return { title: "No such shard", element: notFound(`There is no shard ${shard}`, `This network has shards 0 to ${network.shardCount - 1}.`) };
  const summary = slot(h("div")), list = slot(h("div"));
  const element = h("div", { class: "view" }, chainTabs(network.shardCount, shard),
    heading(`Chain id ${config.shards[shard].chainId}`, [chainMark(shard), `Shard ${shard}`], addButton(config.shards[shard]),
      network.hasFaucet && link("/faucet", { class: "button plain" }, "Get coins")),
    panel(null, summary.element), panel("Blocks", list.element));
  const update = async () => {
    const entry = network.shard(shard);
    summary.set(JSON.stringify(entry), () => figuresOf([
      ["Latest", entry.latest ? count(int(entry.latest.number)) : "not hosted here"], ["Safe", entry.safe && count(int(entry.safe.number))],
      ["Finalized", count(int(entry.finalized.number))], ["Base fee", gasPrice(entry.baseFeePerGas)],
      ["Pool", entry.pool && waiting(entry.pool)],
      ["Committee", `${count(entry.committee.length)} ${entry.committee.length === 1 ? "validator" : "validators"}`]]));
    const head = network.head(shard);
    const last = fromText === undefined ? head : Math.min(head, Number(fromText));
    const first = Math.max(0, last - SIZE + 1);
    const numbers = Array.from({ length: last - first + 1 }, (_, i) => last - i);
    const key = `${last} ${entry.finalized.number} ${fromText === undefined ? "" : head - last < SIZE}`;
    const blocks = await Promise.all(numbers.map((number) => network.block(shard, number)));
    list.set(key, () => [tight(COLUMNS, blockRows(network, shard, blocks.filter(Boolean)), "There are no blocks yet."), pager(`/shard/${shard}`, first, last, head, SIZE)]);
  };
  return { title: `Shard ${shard}`, element, update };
}
