// The coin flows of the last epoch, the validators' terms, and an account's stake.

import { addressError, withPrefix } from "../lib/checksum.js";
import { h, s, slot } from "../lib/dom.js";
import { coins, count, counted, inCoins, int } from "../lib/format.js";
import { guarded, updateAll } from "../lib/panels.js";
import { amount, chainName, facts, heading, meter, panel, pill, table, tight } from "../lib/parts.js";
import { shared } from "../lib/waiting.js";

const TERMS = { shards: "On shards", inFlight: "In flight", stakes: "Validators' stakes", delegated: "Delegated", queued: "Pending activation",
  unbonding: "Unbonding", unclaimed: "Unclaimed", feePool: "Fee pool", treasury: "Treasury" };
const SOURCES = ["Fees", "New coins", "Slashed"], TARGETS = ["Burned", "Treasury", "Validators", "Delegators"];
const WAYS = [["feesBurned", 0, 0], ["feesToTreasury", 0, 1], ["feesToOwners", 0, 2], ["feesToDelegators", 0, 3], ["issuedToOwners", 1, 2], ["issuedToDelegators", 1, 3],
  ["slashedOwners", 2, 0], ["slashedDelegators", 2, 0], ["slashedUnbonding", 2, 0]];
const WIDTH = 360, HEIGHT = 236, LEFT = 88, RIGHT = 252;

export async function economyView(app, account) {
  const { rpc, network } = app;
  const picture = slot(h("div")), totals = slot(h("div")), validators = slot(h("div")), ownStakes = slot(h("div")), title = slot(h("span"));
  const field = h("input", { id: "staker", name: "account", placeholder: "0x…", value: account, autocomplete: "off", spellcheck: "false", "aria-label": "Address" });
  const form = h("form", { class: "inline", on: { submit: (event) => {
    event.preventDefault();
    const text = withPrefix(field.value.trim());
    field.setCustomValidity(addressError(text) ?? "");
    if (field.reportValidity()) location.hash = `#/economy/${text.toLowerCase()}`;
  }, input: () => field.setCustomValidity("") } }, field, h("button", { type: "submit", class: "button" }, "Show"));
  const history = shared(() => rpc.beacon("beacon_getEconomyHistory", null, "0x1")), stakes = shared(() => rpc.beacon("beacon_getStakes"));
  const epochPanel = guarded(async () => {
    const [last] = await history();
    if (!last) return picture.set("none", () => h("p", { class: "empty" }, "The first epoch has not ended yet."));
    title.set(last.epoch, () => pill("plain", `Epoch ${count(int(last.epoch))}`));
    picture.set(last.epoch, () => flows(last));
    totals.set(last.epoch, () => terms(last));
  });
  const validatorPanel = guarded(async () => {
    const [found, epochs] = await Promise.all([stakes(), history().catch(() => null)]);
    validators.set(JSON.stringify([found, Boolean(epochs), epochs?.[0]?.epoch]), () => offers(found, epochs));
  });
  const accountPanel = guarded(async () => {
    if (!account) return;
    const [found, delegations] = await Promise.all([stakes(), rpc.beacon("beacon_getDelegations", account)]);
    ownStakes.set(JSON.stringify([delegations, found.unbonding, network.shardCount]), () => positions(delegations, found));
  });
  const element = h("div", { class: "view" }, heading("Fees, rewards and staking", "Economy", title.element),
    h("p", { class: "lead" }, "At the end of each epoch, part of the fees is burned, and the rest goes to the treasury and to stakers. Stakers also receive newly issued coins."),
    panel("Last epoch", [epochPanel.element, h("div", { class: "columns" }, picture.element, totals.element)]),
    panel("Validators", [validatorPanel.element, validators.element]),
    panel("Stake by account", h("div", { class: "stack" }, form, accountPanel.element, ownStakes.element)));
  return { title: "Economy", element, update: () => updateAll(epochPanel, validatorPanel, accountPanel) };
}

/** Draw the flows as ribbons from sources to recipients. Ribbons that share an end are stacked there. */
function flows(last) {
  const value = Object.fromEntries(last.flows.map((flow) => [flow.name, BigInt(flow.value)]));
  const ways = WAYS.filter(([name]) => value[name] > 0n);
  const sources = SOURCES.filter((_, at) => at < 2 || ways.some(([, from]) => from === at));
  const most = ways.reduce((top, [name]) => (value[name] > top ? value[name] : top), 1n);
  const sum = (at, side) => WAYS.filter((way) => way[side] === at).reduce((total, [name]) => total + value[name], 0n);
  const place = (at, all) => (at + 0.5) * (HEIGHT / all);
  // the square root keeps small flows visible
  const width = ([name]) => 1.5 + 20 * Math.sqrt(Number((value[name] * 1000000n) / most) / 1000000);
  const lane = (way, side, all) => {
    const beside = ways.filter((other) => other[side] === way[side]), before = beside.slice(0, beside.indexOf(way));
    const total = (ribbons) => ribbons.reduce((wide, ribbon) => wide + width(ribbon), 0);
    return place(way[side], all) - total(beside) / 2 + total(before) + width(way) / 2;
  };
  const ribbons = ways.map((way) => {
    const [name, from, to] = way, top = lane(way, 1, sources.length), bottom = lane(way, 2, TARGETS.length), middle = (LEFT + RIGHT) / 2;
    return s("path", { class: `ribbon from-${from}`, d: `M${LEFT},${top} C${middle},${top} ${middle},${bottom} ${RIGHT},${bottom}`, "stroke-width": width(way).toFixed(1) },
      s("title", null, `${SOURCES[from]} to ${TARGETS[to]}: ${inCoins(value[name])}`));
  });
  const names = (all, side, x, anchor) => all.map((name, at) => s("text", { x, y: place(at, all.length) - 3, "text-anchor": anchor },
    s("tspan", { class: "flow-name" }, name), s("tspan", { x, dy: 15, class: "flow-value" }, coins(sum(at, side), 4))));
  const summary = ways.map(([name, from, to]) => `${SOURCES[from]} to ${TARGETS[to]} ${coins(value[name], 4)}`).join(", ");
  return h("figure", { class: "flows" }, s("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, role: "img", "aria-label": `Coins: ${summary}` }, ribbons,
    names(sources, 1, LEFT - 6, "end"), names(TARGETS, 2, RIGHT + 6, "start")),
  h("figcaption", { class: "quiet" }, `Amounts are in coins. A band's width grows with the square root of its amount. ${shares(last, value)}`));
}

/** Describe the proposers' and commission shares of the flows, and the treasury's payments. */
function shares(last, value) {
  const paid = value.paidByTreasury ? ` The treasury paid ${coins(value.paidByTreasury, 4)}.` : "";
  return `Beacon block proposers received ${coins(last.parts.proposers, 4)} of these coins. Validators received ${coins(last.parts.commission, 4)} as commission, including the commission on their own stake.${paid}`;
}

function terms(last) {
  const names = Object.keys(TERMS).filter((name) => BigInt(last.opening[name]) || BigInt(last.closing[name]));
  return tight(["Coins", "Closing balance", "*Change"], names.map((name) => [TERMS[name], amount(last.closing[name], 4),
    h("span", { class: "num" }, coins(BigInt(last.closing[name]) - BigInt(last.opening[name]), 6))]), "");
}

/** Render the validators' terms. `epochs` has the last epoch if there is one, and is null if it could not be read. */
function offers(stakes, epochs) {
  const last = epochs?.[0];
  const paid = last ? last.flows.filter((flow) => /^(fees|issued)To(Owners|Delegators)$/.test(flow.name)).reduce((sum, flow) => sum + BigInt(flow.value), 0n) : 0n;
  const staked = last ? BigInt(last.opening.stakes) + BigInt(last.opening.delegated) : 0n;
  const yearly = staked ? (Number((paid * 10n ** 12n) / staked) / 10 ** 10) * int(stakes.year) : 0;
  const votes = stakes.validators.reduce((sum, one) => sum + BigInt(one.votes), 0n);
  return [table(["Validator", "Own stake", "Delegated", "Commission", "Yield", "Voting power"], stakes.validators.map((one) => [
    h("span", null, h("b", { class: "num" }, int(one.index)), " ", one.slashed ? pill("bad", "slashed") : one.leaving ? pill("wait", "exiting") : !int(one.trust) && pill("wait", "idle")),
    amount(one.stake, 2), amount(one.delegated, 2),
    h("span", { class: "num" }, `${int(one.commission) / 100} %`, one.nextCommission && h("small", { class: "note" }, ` ${int(one.nextCommission) / 100} % from epoch ${count(int(one.nextCommissionEpoch))}`)),
    h("span", { class: "num" }, one.slashed || one.leaving ? "none" : !last ? "unknown" : `${(yearly * (1 - int(one.commission) / 10000)).toFixed(1)} %`),
    voting(votes ? Number((BigInt(one.votes) * 1000n) / votes) / 10 : 0)]), "There are no validators."),
  h("p", { class: "quiet" }, `Yield is a delegator's annual return, extrapolated from the last epoch to a year of ${counted(int(stakes.year), "epochs")}. It assumes that the validator votes as often as the others.`)];
}

function voting(percent) {
  return h("span", { class: "num" }, meter(percent, 100), ` ${percent} %`);
}

function positions(delegations, stakes) {
  if (!delegations.length) return h("p", { class: "empty" }, "This account has no stake.");
  return delegations.map((one) => facts([["Shard", chainName(int(one.shard))], ["Validator", h("span", { class: "num" }, int(one.validator))],
    ["Value", BigInt(one.shares) ? amount(one.value, 6) : null],
    ...one.tickets.map((ticket) => [`Order ${int(ticket.order)}`, [requestOf(ticket), ": ", state(one, ticket, stakes)]])]));
}

/** Describe a ticket. The value of undelegated shares is fixed only when the beacon chain runs the order. */
function requestOf({ delegated, undelegated }) {
  if (!BigInt(delegated)) return "Undelegation";
  return ["Delegation of ", amount(delegated, 6), BigInt(undelegated) > 0n && ", and an undelegation"];
}

function state(one, ticket, stakes) {
  if (ticket.ready) return pill("good", "ready to settle");
  const lot = stakes.unbonding.find((found) => found.order === ticket.order && found.validator === one.validator && found.shard === one.shard);
  if (lot) return `${inCoins(lot.value, 6)} will be released after epoch ${count(int(lot.epoch))}`;
  return pill("wait", "pending");
}
