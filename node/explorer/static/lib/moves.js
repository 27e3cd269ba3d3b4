// The progress of contracts that move between shards.

import { h, slot } from "./dom.js";
import { int } from "./format.js";
import { BLOCKS_MAX, LogFeed } from "./log_search.js";
import { guarded, hasSearched, searchNotes } from "./panels.js";
import { addressLink, blockLink, chainName, empty, panel, pill, timeAgo } from "./parts.js";
import { paced } from "./waiting.js";

const MOVER = "0x0000000000000000000000000000000000005a06";
const REQUESTED = "0x000d9e4ab3215a08643e3a51acd0c5ae294f48d2f201d1bf356c6ba56314b068";
const SHOWN_MAX = 4;
const STEPS = [["requested", "Requested"], ["left", "Left"], ["arrived", "Arrived"], ["opened", "Open"]];
const STATES = {
  requested: ["wait", "Announced"], left: ["wait", "In flight"], arrived: ["wait", "Arrived"], returned: ["wait", "Returning"], opened: ["good", "Open"], cancelled: ["bad", "Cancelled"],
};

/** Return the panel with the newest moves of all shards, and a function that updates it at most every `everyMs`. */
export function movesPanel({ rpc, network }, everyMs) {
  const query = { filter: { address: MOVER, topics: [REQUESTED] }, logsMax: SHOWN_MAX, blocksMax: BLOCKS_MAX };
  const feeds = [...Array(network.shardCount).keys()].map((shard) => new LogFeed(rpc, shard, query));
  const list = slot(h("div")), notes = searchNotes("moves");
  const status = guarded(paced(everyMs, async () => {
    await Promise.all(feeds.map((feed) => feed.follow(network.head(feed.shard))));
    notes.show(feeds);
    if (!hasSearched(feeds)) return;
    const newest = feeds.flatMap((feed) => feed.logs).sort((a, b) => int(b.blockTimestamp) - int(a.blockTimestamp)).slice(0, SHOWN_MAX);
    const moves = (await Promise.all(newest.map((log) => rpc.shard(0, "shard_getMove", log.topics[1])))).filter((move) => move?.id);
    list.set(JSON.stringify(moves), () => (moves.length ? moves.map(moveProgress) : empty("No move was requested in the searched blocks.")));
  }));
  return { element: panel("Moves", [status.element, list.element, notes.element]), update: status.update };
}

/** Render a move: its contracts, source and target, and each step with its block. */
function moveProgress(move) {
  const steps = new Map(move.steps.map((one) => [one.step, one])), more = move.group.length - 1;
  const reached = move.pruned ? STEPS.findIndex(([name]) => name === move.state) : -1;
  const next = STEPS.findIndex(([name], place) => place > reached && !steps.has(name)), hasEnded = ["opened", "cancelled"].includes(move.state);
  return h("div", { class: "places-journey" },
    h("div", { class: "places-change" },
      h("strong", null, addressLink(move.group[0]), more > 0 && ` and ${more} more`), pill(...STATES[move.state])),
    h("span", { class: "quiet" }, chainName(int(move.source), false), " → ", chainName(int(move.target), false)),
    h("ol", { class: "places-steps" }, STEPS.map(([name, title], place) => {
      const step = steps.get(name);
      return h("li", { class: step || place <= reached ? "done" : place === next && !hasEnded ? "next" : "todo" }, h("strong", null, title),
        step ? h("span", null, "block ", blockLink(int(step.shard), int(step.blockNumber)), " ", timeAgo(int(step.timestamp)))
          : place === 1 && next === 1 && !hasEnded && h("span", { class: "quiet" }, `from block ${int(move.due)}`));
    })));
}
