// The token at an address: its name, symbol and decimals, and its supply on each shard.
//
// Contracts on different shards can share an address and be unrelated. So supplies are added only among twins: contracts that move tokens
// between shards, and agree on name, symbol and decimals.

import { grouped } from "../lib/catalog.js";
import { h, link, slot } from "../lib/dom.js";
import { count, short } from "../lib/format.js";
import { guarded } from "../lib/panels.js";
import { chainName, empty, facts, panel } from "../lib/parts.js";
import { familyOf, readNumber, tokenOn, wholeTokens } from "../lib/token_facts.js";

/**
 * Return the panels of the tokens at an address, the page's `title`, and a function that updates both.
 * `details` has the `code` of each `shard`, which is null if it could not be read.
 */
export function tokenPanels({ rpc }, address, details) {
  const body = slot(h("div", { class: "stack" }));
  const unread = details.filter(({ code }) => code === null).map(({ shard }) => shard);
  const deployed = details.filter(({ code }) => code && code !== "0x");
  const title = slot(h("span", null, "On all shards"));
  let tokens = null;
  const load = async () => {
    tokens ??= (await Promise.all(deployed.map(({ shard }) => tokenOn(rpc, shard, address)))).filter(Boolean);
    const current = await Promise.all(
      tokens.map(async (one) => ({ ...one, supply: await readNumber(rpc, one.shard, address, "totalSupply()") })),
    );
    const families = [...grouped(current.map((one) => [familyOf(one), one])).values()];
    const name = families.length === 1 && tokens[0].name;
    if (name) title.set(name, () => [h("span", { class: "quiet" }, "Token "), h("span", { class: "stated" }, name)]);
    body.set(current.map(({ supply }) => supply).join(), () => [
      families.length > 1 &&
        h("p", { class: "notice" }, `This address holds ${families.length} separate tokens. Their supplies are not added up.`),
      ...families.map((twins) => tokenPanel(twins, families.length > 1, unread)),
    ]);
  };
  const status = guarded(load, { isQuiet: true });
  return { title: title.element, elements: [status.element, body.element], update: status.update };
}

function tokenPanel(twins, isOneOfSeveral, unread) {
  const [token] = twins;
  const text = (value) => (value === null ? missing() : h("b", { class: "stated" }, value));
  const title = [
    token.isNft ? "NFT collection" : "Token",
    isOneOfSeveral && ` on ${twins.length > 1 ? "shards" : "shard"} ${twins.map(({ shard }) => shard).join(", ")}`,
  ];
  const entries = [
    ["Name", text(token.name)],
    ["Symbol", text(token.symbol)],
    ["Decimals", token.isNft ? null : decimalsOf(token)],
  ];
  const supplies = twins.map(({ shard, supply }) => [["Supply on ", chainName(shard)], supplyOf(supply, token)]);
  const isComplete = token.crosses && !unread.length && twins.every(({ supply }) => supply !== null);
  const notes = [
    "The contract reports these values itself. Anybody can use any name or symbol, so compare the address.",
    isComplete && twins.length > 1 && token.everywhere === null && "Tokens between shards are in no shard's supply.",
    unread.length > 0 && `These shards could not be read: ${unread.join(", ")}.`,
  ];
  const columns = h("div", { class: "columns token-facts" }, facts(entries), facts([...supplies, ...(isComplete ? totalsOf(twins) : [])]));
  const send = !token.isNft && token.decimals !== null && link(`/wallet/${token.address}`, { class: "button" }, "Send this token");
  return panel(title, [columns, empty(notes.filter(Boolean).join(" "))], send);
}

/** Return the facts that add up the twins' supplies. The standard token also knows how many tokens are on no shard. */
function totalsOf(twins) {
  const [token] = twins;
  const sum = twins.reduce((total, { supply }) => total + supply, 0n);
  if (token.everywhere === null || token.everywhere < sum)
    return twins.length > 1 ? [["On all shards", h("b", null, supplyOf(sum, token))]] : [];
  return [
    ["Between shards", token.everywhere > sum ? supplyOf(token.everywhere - sum, token) : null],
    ["Total supply", h("b", null, supplyOf(token.everywhere, token))],
  ];
}

const missing = () => h("span", { class: "quiet" }, "not reported");

function decimalsOf({ decimals, statedDecimals }) {
  if (decimals !== null) return String(decimals);
  return [
    statedDecimals === null ? missing() : `${short(String(statedDecimals))}, which is too many`,
    h("span", { class: "quiet" }, ", so amounts are in units"),
  ];
}

function supplyOf(units, token) {
  if (units === null) return missing();
  return token.isNft ? h("span", { class: "num" }, `${count(units)} ${units === 1n ? "NFT" : "NFTs"}`) : wholeTokens(units, token);
}
