// Contract placement: current shards, advised moves, and their predicted effect.

import { h, slot } from "../lib/dom.js";
import { count, int, short } from "../lib/format.js";
import { movesPanel } from "../lib/moves.js";
import { guarded, updateAll } from "../lib/panels.js";
import { chainName, empty, heading, panel } from "../lib/parts.js";
import { placementDiagram } from "../lib/places.js";
import { paced } from "../lib/waiting.js";

const EVERY_MS = 5000;
const PAIRS_SHOWN = 24;

const percent = (part, whole) => (whole ? `${Math.round((100 * part) / whole)} %` : "0 %");
const crossing = (state) => percent(int(state.crossing), int(state.transactions));

export async function placementView(app) {
  const { rpc } = app;
  const drawing = slot(h("div")), advice = slot(h("div", { class: "stack" })), summary = slot(h("p", { class: "places-story", role: "status" }));
  let found = null, advised = null, chosen = null;

  const drawAdvice = () => advice.set(JSON.stringify([advised, chosen]), () => list(advised, chosen, (place) => {
    chosen = chosen === place ? null : place;
    drawAdvice();
    draw();
  }));
  const draw = () => {
    if (!found) return;
    // Each advised move assumes the ones before it.
    const done = chosen === null ? [] : advised.moves.slice(0, chosen + 1), move = done.at(-1);
    const moved = new Map(done.flatMap((one) => one.contracts.map((end) => [`${end.shard}/${end.address}`, int(one.target)])));
    summary.set(JSON.stringify([chosen, move, found.now, found.isComplete]), () => (move
      ? [`After ${done.length > 1 ? `${done.length} moves` : "the move"}, `, h("strong", null, crossing(move.after)), " of all transactions would be cross-shard, compared with ", h("strong", null, crossing(done[0].before)), " now."]
      : shareOf(found)));
    // An element has no width until it is displayed.
    const shown = drawing.element.clientWidth || app.width() * (window.innerWidth > 1040 ? 0.58 : 1);
    const width = Math.round(shown);
    drawing.set(JSON.stringify([found.loads, found.pairs, chosen, width]), () => placementDiagram(found.loads, found.pairs, moved, Math.max(280, width)));
  };
  const loadPanel = guarded(paced(EVERY_MS, async () => {
    const [{ shards }, pairs] = await Promise.all(["shard_getLoad", "shard_getAffinity"].map((method) => rpc.shard(0, method)));
    const sum = (name) => shards.reduce((total, { load }) => total + (load ? int(load[name]) : 0), 0);
    // A contract that exists on every shard does not tie others to one shard. The calls through it have pairs of their own.
    const bound = pairs.filter((pair) => !pair.contracts.some((end) => end.everywhere));
    found = { loads: shards, pairs: bound.slice(0, PAIRS_SHOWN), now: percent(sum("crossing"), sum("transactions")), isComplete: shards.every(({ load }) => load) };
    draw();
  }));
  const advicePanel = guarded(paced(EVERY_MS, async () => {
    const { moves, unknown } = await rpc.shard(0, "shard_advisePlacement"), before = advised?.moves[chosen];
    advised = { moves, unknown };
    // the order of the advice may have changed
    chosen = before ? moves.findIndex((move) => JSON.stringify(move.contracts) === JSON.stringify(before.contracts)) : null;
    if (chosen === -1) chosen = null;
    drawAdvice();
    draw();
  }));
  const recentMoves = movesPanel(app, EVERY_MS);
  const element = h("div", { class: "view" }, heading("Load in recent epochs", "Placement"),
    h("p", { class: "lead" }, "Contracts on the same shard call each other synchronously. Cross-shard calls are asynchronous messages, and each block has limited room for them."),
    h("div", { class: "columns uneven places-page" },
      h("div", { class: "stack" }, panel("Suggested moves", [advicePanel.element, advice.element]), recentMoves.element),
      panel("Shards and their contracts", [loadPanel.element, summary.element, drawing.element, legend()])));
  const update = () => {
    draw(); // The width may have changed.
    return updateAll(loadPanel, advicePanel, recentMoves);
  };
  return { title: "Placement", element, update };
}

const shareOf = ({ now, isComplete }) => (isComplete ? [h("strong", null, now), " of all transactions are cross-shard."]
  : "The share of cross-shard transactions is unknown, because not every shard could be read.");

function list({ moves, unknown }, chosen, choose) {
  const silent = unknown.map((shard) => h("p", { class: "quiet" }, `Cannot reach a node that runs shard ${int(shard)}.`));
  if (!moves.length) return unknown.length ? silent : empty("No contract would benefit from moving to another shard.");
  return [...moves.map((move, place) => {
    const more = move.contracts.length - 1, isChosen = place === chosen;
    const stuck = move.contracts.filter((one) => one.obstacle), isDeployed = Boolean(move.contracts[0].obstacle);
    return h("button", { type: "button", class: "places-move", id: `move-${place}`, "aria-pressed": String(isChosen), on: { click: () => choose(place) } },
      h("strong", null, isDeployed ? "Deploy " : "Move ", h("span", { class: "mono" }, short(move.contracts[0].address, 6, 4)), more > 0 && ` and ${more} more`, isDeployed ? " on " : " to ", chainName(int(move.target), false)),
      figures("Cross-shard", crossing(move.before), crossing(move.after)),
      figures("Load", shares(move.before), shares(move.after)),
      stuck.map((one) => h("span", { class: "places-warning" }, `${short(one.address, 6, 4)} cannot move, so deploy it again. ${one.obstacle}`)),
      !stuck.length && h("span", { class: "quiet" }, `Pays for itself in ${count(int(move.epochs))} epoch${int(move.epochs) > 1 ? "s" : ""}`),
      isChosen && move.warnings.map((one) => h("span", { class: "places-warning" }, `${short(one.contract, 6, 4)}: ${one.message}`)));
  }), ...silent, h("p", { class: "quiet" }, "Contracts never move automatically. A contract's owner can move it with shardnet placement apply.")];
}

const figures = (name, before, after) => h("span", { class: "places-change" }, h("span", { class: "quiet" }, name), h("span", null, before, " → ", h("b", null, after)));

function shares(state) {
  const gas = state.gas.map(int), total = gas.reduce((sum, one) => sum + one, 0) || 1;
  return `${gas.map((one) => Math.round((100 * one) / total)).join(" / ")} %`;
}

const legend = () => h("p", { class: "legend" }, h("i", { class: "places-key apart" }), "cross-shard calls ", h("i", { class: "places-key" }), "calls within a shard. Each column shows how full the shard's blocks are, measured by the limit that they come closest to.");
