// The note on an address's page that names the implementation behind a proxy.

import { accountLink, latestAccount } from "../lib/contracts.js";
import { h, link, slot } from "../lib/dom.js";
import { guarded } from "../lib/panels.js";
import { chainName } from "../lib/parts.js";
import { records } from "../lib/records.js";

/** Return the note's `elements`, and a function that updates it. `shards` are those that have code at the address. */
export function proxyNote(app, address, shards) {
  const lines = slot(h("div", { class: "stack" }));
  const status = guarded(
    async () => {
      const found = (await Promise.all(shards.map((shard) => implementationOn(app, shard, address)))).filter(Boolean);
      lines.set(JSON.stringify(found), () => found.map((each) => line(address, each)));
    },
    { isQuiet: true },
  );
  return { elements: [status.element, lines.element], update: status.update };
}

async function implementationOn(app, shard, address) {
  const { layers = [] } = await latestAccount(app, shard, address);
  const behind = layers.slice(1).filter(({ code }) => code && code !== "0x");
  const last = behind.findLast(({ name }) => name) ?? behind.at(-1);
  if (!last) return null;
  // Any contract can pose as a proxy. Only code that does nothing but forward is sure to be one.
  const isCertain = layers.slice(0, layers.indexOf(last)).every(({ isForwarder }) => isForwarder);
  const hasSource = last.isVerifiable && Boolean(await records.abiOf(shard, last.code, last.address));
  return { shard, implementation: { address: last.address, name: last.name }, isCertain, hasSource };
}

function line(address, { shard, implementation, isCertain, hasSource }) {
  const claim = isCertain ? ", its code delegates all calls to " : ", it claims to be a proxy of ";
  const source = hasSource && [" ", link(`/contract/${address}/${shard}/source`, null, "Source of the implementation")];
  return h("p", { class: "spelled" }, "On ", chainName(shard), claim, accountLink(implementation), ".", source);
}
