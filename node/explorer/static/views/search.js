// Search results. A single match opens directly, unless the search was incomplete: the match could then be a copy of the wanted contract.

import { h, link, slot } from "../lib/dom.js";
import { visible } from "../lib/format.js";
import { empty, failure, heading, panel } from "../lib/parts.js";
import { untilKnown } from "../lib/retries.js";
import { find } from "../lib/search.js";

const item = ({ route, name, detail }) => h("li", null, link(route, { class: "symbol" }, name), detail && h("small", { class: "origin mono" }, detail));

export async function searchView(app, encoded) {
  let text = encoded;
  try {
    text = decodeURIComponent(encoded);
  } catch {
    // Use the text undecoded.
  }
  const hashBefore = location.hash;
  const body = slot(h("div"));
  await untilKnown(body.element, async () => {
    try {
      const { matches, note, mayChange } = await find(app, text);
      // Replace the history entry, so that Back skips the search. Do not redirect a user who has navigated elsewhere during the search.
      if (matches.length === 1 && !note && location.hash === hashBefore) location.replace(`#${matches[0].route}`);
      body.set(JSON.stringify([matches, note]), () => [matches.length > 0 && h("ul", { class: "lines" }, matches.map(item)), note && empty(note)]);
      return !mayChange;
    } catch (error) {
      body.set(error.message, () => failure(error));
      return false;
    }
  });
  return { title: "Search", element: h("div", { class: "view" }, heading("Search", h("span", { class: "mono searched" }, visible(text))), panel(null, body.element)) };
}
