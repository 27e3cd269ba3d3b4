// The terms of the total supply, and whether they balance.

import { h, link, slot } from "../lib/dom.js";
import { coins, count, inCoins, int } from "../lib/format.js";
import { guarded } from "../lib/panels.js";
import { amount, chainName, heading, meter, panel, pill, tight } from "../lib/parts.js";

export async function supplyView(app) {
  const { network } = app;
  const head = slot(h("span")), body = slot(h("div", { class: "stack" }));
  const status = guarded(() => {
    const { supply } = network;
    if (supply) {
      head.set(supply.imbalance, () => (BigInt(supply.imbalance) === 0n ? pill("good", "Balanced to the wei") : pill("bad", `Off by ${inCoins(supply.imbalance)}`)));
      body.set(JSON.stringify(supply), () => terms(supply));
    }
    if (network.errors.has("supply")) throw network.errors.get("supply");
  });
  const element = h("div", { class: "view" }, heading("At the latest finalized beacon block", "Supply", head.element),
    h("p", { class: "lead" }, "The balances on all shards, the coins in flight and the stakes must add up to the genesis supply, plus issued rewards, minus burned coins. Every node checks this at every beacon block, to the wei."),
    status.element, body.element);
  return { title: "Supply", element, update: status.update };
}

function terms(supply) {
  const held = [
    ...supply.shards.map((wei, shard) => [h("span", null, chainName(shard), h("small", { class: "note" }, ` accounts at block ${count(int(supply.crosslinks[shard].number))}`)), wei]),
    ...supply.inFlight.map((flow) => [h("span", null, "In flight ", chainName(int(flow.source), false), " → ", chainName(int(flow.destination), false)), flow.value]),
    ...(supply.inFlight.length ? [] : [["In flight between shards", "0x0"]]),
    ["Staked", supply.stakes], ["Unclaimed rewards", supply.unclaimed], ["Fee pool", supply.feePool], ["Treasury", supply.treasury]];
  const due = [["Genesis", supply.genesis], ["Issued", supply.issued], ["Burned", `-${BigInt(supply.burned)}`]];
  const sum = (rows) => rows.reduce((total, [, wei]) => total + big(wei), 0n);
  const whole = sum(held);
  // With an id, the table keeps the focus when the next block replaces it.
  const expected = Object.assign(rows(due, whole), { id: "expected-supply" });
  return [h("div", { class: "columns" }, panel("Actual supply", rows(held, whole)), panel("Expected supply", expected)),
    panel(null, h("p", { class: "equation" }, amount(whole), h("b", null, whole === sum(due) ? " = " : " ≠ "), amount(sum(due)),
      h("span", { class: "quiet" }, ["at beacon block ", link(`/beacon/block/${int(supply.beacon.number)}`, { class: "num" }, count(int(supply.beacon.number)))])))];
}

const big = (wei) => (String(wei).startsWith("-") ? -BigInt(String(wei).slice(1)) : BigInt(wei));

const SMALL = 10n ** 12n;

/** Render an amount as coins to six decimal places, or as wei if it is smaller than that. */
const sized = (wei) => h("span", { class: "num", title: `${wei} wei` }, wei !== 0n && wei < SMALL && wei > -SMALL ? [`${count(wei)}`.replace("-", "−"), h("small", null, " wei")] : coins(wei, 6));

const rows = (entries, whole) => tight(["Category", "Coins", "*Share"], [...entries.map(([name, wei]) =>
  [name, sized(big(wei)), meter(Number((big(wei) * 10000n) / (whole || 1n)), 10000)]),
  [h("b", null, "Total"), h("b", null, sized(entries.reduce((total, [, wei]) => total + big(wei), 0n))), ""]], "");
