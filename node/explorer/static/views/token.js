// The token at an address: its name, symbol and decimals, and its supply on each shard.
//
// Contracts on different shards can share an address and be unrelated. So supplies are added only among twins: contracts that move tokens
// between shards, and agree on code, name, symbol and decimals. Such a token trusts whatever has its address on another shard, so the
// page warns of any other contract there.

import { grouped } from "../lib/catalog.js";
import { h, link, slot } from "../lib/dom.js";
import { count, short } from "../lib/format.js";
import { guarded } from "../lib/panels.js";
import { chainName, empty, facts, panel } from "../lib/parts.js";
import { readNumber, tokenOn, wholeTokens } from "../lib/token_facts.js";
import { familyOf } from "../lib/twins.js";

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
    tokens ??= (await Promise.all(deployed.map(({ shard, code }) => withFamily(rpc, shard, address, code)))).filter(Boolean);
    const current = await Promise.all(
      tokens.map(async (one) => ({ ...one, supply: await readNumber(rpc, one.shard, address, "totalSupply()") })),
    );
    const families = [...grouped(current.map((one) => [one.family, one])).values()];
    const name = families.length === 1 && tokens[0].name;
    if (name) title.set(name, () => [h("span", { class: "quiet" }, "Token "), h("span", { class: "stated" }, name)]);
    body.set(current.map(({ supply }) => supply).join(), () => [
      strangerWarning(families, deployed),
      families.length > 1 &&
        h("p", { class: "notice" }, `This address holds ${families.length} separate tokens. Their supplies are not added up.`),
      ...families.map((twins) => tokenPanel(twins, families.length > 1, unread)),
    ]);
  };
  const status = guarded(load, { isQuiet: true });
  return { title: title.element, elements: [status.element, body.element], update: status.update };
}

/** Return the facts of the token on a shard with its `family`, or null if the contract is no token. */
async function withFamily(rpc, shard, address, code) {
  const token = await tokenOn(rpc, shard, address);
  return token && { ...token, family: await familyOf(rpc, token, code) };
}

const shardsOf = (contracts) => `${contracts.length > 1 ? "shards" : "shard"} ${contracts.map(({ shard }) => shard).join(", ")}`;

/** Return a warning if a token that moves between shards shares its address with a contract that is not its twin. */
function strangerWarning(families, deployed) {
  const twins = families.find(([token]) => token.crosses);
  const strangers = deployed.filter(({ shard }) => twins?.every((twin) => twin.shard !== shard));
  if (!strangers.length) return null;
  return h(
    "p",
    { class: "notice bad" },
    `Do not trust the token on ${shardsOf(twins)}: its address holds a different contract on ${shardsOf(strangers)}. `,
    "Such a contract may be able to mint this token, and tokens that are sent there can be lost.",
  );
}

function tokenPanel(twins, isOneOfSeveral, unread) {
  const [token] = twins;
  const text = (value) => (value === null ? missing() : h("b", { class: "stated" }, value));
  const title = [token.isNft ? "NFT collection" : "Token", isOneOfSeveral && ` on ${shardsOf(twins)}`];
  const entries = [
    ["Name", text(token.name)],
    ["Symbol", text(token.symbol)],
    ["Decimals", token.isNft ? null : decimalsOf(token)],
  ];
  const supplies = twins.map(({ shard, supply }) => [["Supply on ", chainName(shard)], supplyOf(supply, token)]);
  const isComplete = token.crosses && !unread.length && twins.every(({ supply }) => supply !== null);
  const notes = [
    "The contract reports these values itself. Anybody can use any name or symbol, so compare the address.",
    isComplete && twins.length > 1 && token.everywhere === null && "Tokens in flight are not included in any shard's supply.",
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
    ["In flight", token.everywhere > sum ? supplyOf(token.everywhere - sum, token) : null],
    ["Total supply", h("b", null, supplyOf(token.everywhere, token))],
  ];
}

const missing = () => h("span", { class: "quiet" }, "not reported");

function decimalsOf({ decimals, statedDecimals }) {
  if (decimals !== null) return String(decimals);
  return [
    statedDecimals === null ? missing() : `${short(String(statedDecimals))}, which is too many`,
    h("span", { class: "quiet" }, ", so amounts are in base units"),
  ];
}

function supplyOf(units, token) {
  if (units === null) return missing();
  return token.isNft ? h("span", { class: "num" }, `${count(units)} ${units === 1n ? "NFT" : "NFTs"}`) : wholeTokens(units, token);
}
