// Draws shards as columns, filled to their most used limit. Contracts in them are joined by lines whose width shows the gas of their calls.

import { s } from "./dom.js";
import { counted, int } from "./format.js";
import { hueOf } from "./parts.js";

const TOP = 72, FOOT = 4, ROW = 46, GAP = 14, COLUMN_MIN = 62;
const CONTRACTS_MAX = 6, LINE_MIN = 1.5, LINE_MORE = 8;
const LIMITS = { gas: "of gas limit", inbound: "of message limit", calls: "of call limit" };

const keyOf = (end) => `${end.shard}/${end.address}`;
const nameOf = (end) => (end.address ? end.address.slice(0, 6) : "users");

/** Draw the diagram. `moved` maps a contract's shard and address to its new shard. */
export function placementDiagram(loads, pairs, moved, width) {
  const shards = loads.slice(0, Math.max(1, Math.floor((width + GAP) / (COLUMN_MIN + GAP))));
  const column = Math.min(360, (width - GAP * (shards.length - 1)) / shards.length);
  const left = (width - shards.length * (column + GAP) + GAP) / 2;
  const positions = new Map(), lines = [];
  const assign = (end) => {
    const shard = moved.get(keyOf(end)) ?? int(end.shard);
    if (positions.has(keyOf(end))) return true;
    const occupied = [...positions.values()].filter((one) => one.shard === shard).length;
    if (shard >= shards.length || occupied >= CONTRACTS_MAX) return false;
    positions.set(keyOf(end), { end, shard, row: occupied });
    return true;
  };
  // A pair may have no calls, if users only switch between its contracts.
  for (const pair of pairs) if (pair.contracts.map(assign).every(Boolean) && (int(pair.calls) || int(pair.gas))) lines.push(pair);
  const rows = Math.max(3, ...[...positions.values()].map((one) => one.row + 1));
  const height = TOP + rows * ROW + FOOT;
  const at = ({ shard, row }) => [left + shard * (column + GAP) + column * (row % 2 ? 0.68 : 0.32), TOP + (row + 0.45) * ROW];
  const most = Math.max(1, ...lines.map((pair) => int(pair.gas)));
  return s("svg", { viewBox: `0 0 ${width} ${height}`, class: "places", role: "group", "aria-label": "The load of each shard, and the contracts that call each other" },
    shards.map((one, shard) => drawColumn(one, shard, left + shard * (column + GAP), column, height)),
    lines.map((pair) => drawLine(pair, positions, at, most)),
    [...positions.entries()].map(([key, position]) => drawContract(position, at(position), moved.has(key))));
}

function drawColumn(entry, shard, x, width, height) {
  const full = entry.load?.fullest;
  const share = full ? int(full.gas) / int(full.max) : 0;
  const room = height - TOP - FOOT, filled = Math.min(1, share) * room;
  return s("g", { vars: { hue: hueOf(shard) } },
    s("text", { x: x + width / 2, y: 16, class: "places-shard" }, `Shard ${shard}`),
    s("text", { x: x + width / 2, y: 41, class: share >= 0.9 ? "places-full bad" : "places-full" }, full ? `${Math.round(100 * share)} %` : "?"),
    s("rect", { x, y: TOP, width, height: room, rx: 12, class: "places-column" }),
    filled > 1 && s("rect", { x, y: TOP + room - filled, width, height: filled, rx: Math.min(12, filled / 2), class: "places-fill" }),
    s("text", { x: x + width / 2, y: 60, class: "places-limit" }, full ? LIMITS[full.limit] : "unknown"));
}

function drawLine(pair, positions, at, most) {
  const [from, to] = pair.contracts.map((end) => positions.get(keyOf(end)));
  const [[ax, ay], [bx, by]] = [at(from), at(to)];
  const bend = from.shard === to.shard ? (ax + bx) / 2 + 14 : (ax + bx) / 2;
  const through = pair.through ? `, through ${pair.through.map((address) => nameOf({ address })).join(" and ")}` : "";
  return s("path", { d: `M${ax} ${ay}Q${bend} ${(ay + by) / 2 - (from.shard === to.shard ? 0 : 18)} ${bx} ${by}`, class: from.shard === to.shard ? "places-line" : "places-line apart",
    "stroke-width": (LINE_MIN + LINE_MORE * Math.sqrt(int(pair.gas) / most)).toFixed(1) },
  s("title", null, `${pair.contracts.map(nameOf).join(" and ")}: ${counted(int(pair.calls), "calls")} per epoch${through}`));
}

function drawContract({ end, shard }, [x, y], isMoved) {
  const drawing = [s("circle", { cx: x, cy: y, r: end.address ? 7 : 5, class: `places-contract${isMoved ? " moved" : ""}${end.address ? "" : " users"}`, vars: { hue: hueOf(shard) } }),
    s("text", { x, y: y + 21, class: "places-name" }, nameOf(end))];
  return end.address ? s("a", { href: `#/address/${end.address}`, "aria-label": `${nameOf(end)}: contract ${end.address}` }, drawing) : s("g", null, drawing);
}
