// Search results. A single match opens directly, unless the search was incomplete: the match could then be a copy of the wanted contract.

import { h, link } from "../lib/dom.js";
import { visible } from "../lib/format.js";
import { empty, heading, panel } from "../lib/parts.js";
import { find } from "../lib/search.js";

export async function searchView(app, encoded) {
  let text = encoded;
  try {
    text = decodeURIComponent(encoded);
  } catch {
    // Use the text undecoded.
  }
  const hashBefore = location.hash;
  const { matches, note } = await find(app, text);
  // Replace the history entry, so that Back skips the search. Do not redirect a user who has navigated elsewhere during the search.
  if (matches.length === 1 && !note && location.hash === hashBefore) location.replace(`#${matches[0].route}`);
  const item = ({ route, name, detail }) => h("li", null, link(route, { class: "symbol" }, name), detail && h("small", { class: "origin mono" }, detail));
  const body = [matches.length > 0 && h("ul", { class: "lines" }, matches.map(item)), note ? empty(note) : null];
  return { title: "Search", element: h("div", { class: "view" }, heading("Search", h("span", { class: "mono searched" }, visible(text))), panel(null, body)) };
}
