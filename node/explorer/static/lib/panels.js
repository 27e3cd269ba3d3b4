// Keeps the panels of a view independent, and renders what they say about themselves: a failure, and the blocks that were searched.

import { h, slot } from "./dom.js";
import { count, visible } from "./format.js";
import { chainWords, empty, failure } from "./parts.js";
import { CallRefused, Unreachable } from "./rpc.js";
import { briefly, shared } from "./waiting.js";

/**
 * Return a panel's `update`, which runs `load` unless it is still running, and never rejects.
 * Its `element` belongs in the panel. It shows why the last load failed and, unless it `isQuiet`, that the first one is running.
 */
export function guarded(load, { isQuiet = false } = {}) {
  const status = slot(h("div", { class: "stack status" }));
  if (!isQuiet) status.set("loading", () => empty("Loading…"));
  const update = shared(async () => {
    try {
      await load();
      status.set("", () => []);
    } catch (error) {
      if (!(error instanceof CallRefused || error instanceof Unreachable)) console.error(error);
      status.set(`failed ${error.message}`, () => failure(error, "The latest data could not be read."));
    }
  });
  return { element: status.element, update };
}

/** Update panels from `guarded` at once. A slow one goes on in the background. */
export const updateAll = (...panels) => briefly(Promise.all(panels.map((one) => one.update())));

/** Render that `what` could not be read from a chain. */
export const chainFailure = (what, chain, error) => failure(error, `The ${what} of ${chainWords(chain)} could not be read.`);

/** Return a sentence that names each shard's searched blocks, from `first` to `last`. Return "" if there are none. */
export function searchedText(ranges) {
  const named = ranges
    .filter(({ first, last }) => first <= last)
    .map(({ shard, first, last }) => `${count(first)} to ${count(last)} of shard ${shard}`);
  return named.length ? `Searched blocks ${named.join("; ")}.` : "";
}

/** Whether any of some `LogFeed`s has searched a block. Until then, an empty list means nothing. */
export const hasSearched = (feeds) => feeds.some(({ first, last }) => first <= last);

/** Return an `element` that describes searches for `what`, and a function `show` that takes their `LogFeed`s. */
export function searchNotes(what) {
  const failures = slot(h("div", { class: "stack status" }));
  const range = slot(h("p", { class: "searched-range" }));
  const show = (feeds) => {
    const failed = feeds.filter((feed) => feed.failure);
    const running = feeds.some((feed) => feed.last < 0 && !feed.failure && !feed.isPruned) && "Searching…";
    const pruned = feeds.filter((feed) => feed.isPruned).map((feed) => feed.shard);
    const lacking =
      pruned.length > 0 && `This node does not have older blocks of ${pruned.length > 1 ? "shards" : "shard"} ${pruned.join(", ")}.`;
    const cut = feeds.map(
      ({ shard, error }) => error && `Older blocks of shard ${shard} could not be searched: ${visible(error.message)}.`,
    );
    const text = [searchedText(feeds), lacking, ...cut, running].filter(Boolean).join(" ");
    failures.set(failed.map((feed) => `${feed.shard} ${feed.failure.message}`).join(), () =>
      failed.map((feed) => chainFailure(what, feed.shard, feed.failure)),
    );
    range.set(text, () => text);
  };
  return { element: h("div", null, failures.element, range.element), show };
}
