// A paged list of one chain's blocks.

import { h, slot } from "./dom.js";
import { count } from "./format.js";
import { guarded } from "./panels.js";
import { empty, pager } from "./parts.js";
import { unlessPruned } from "./rpc.js";

const SIZE = 25;

/**
 * Return the `element` and `update` of the page that ends at block `fromText`, or else at the `head()`. Its first page is at the route `base`.
 * `read` returns a block by its number. `render` returns the table of some blocks, and runs again when `version()` changes.
 */
export function blockPages({ base, fromText, head, read, render, version = () => "" }) {
  const list = slot(h("div"));
  let page = null;
  const status = guarded(async () => {
    const newest = head();
    const last = fromText === undefined ? newest : Math.min(newest, Number(fromText));
    const first = Math.max(0, last - SIZE + 1);
    const numbers = Array.from({ length: last - first + 1 }, (_, i) => last - i);
    // The node asks its peers for each block that it lacks, so a page is read only once.
    if (page?.last !== last || page.isBehind) {
      const blocks = await Promise.all(numbers.map((number) => unlessPruned(read(number))));
      page = { last, blocks, isBehind: last === newest && !blocks[0] };
    }
    const stored = page.blocks.filter(Boolean);
    const lacking = numbers.find((_, i) => !page.blocks[i]);
    list.set(`${last} ${stored.length} ${newest - last < SIZE} ${newest > last} ${version()}`, () => [
      stored.length > 0 && render(stored),
      lacking !== undefined &&
        empty(`This node does not have block ${count(lacking)} or earlier blocks. To see them, use a node with the full history.`),
      pager(base, first, last, newest, SIZE),
    ]);
  });
  return { element: h("div", null, status.element, list.element), update: status.update };
}
