// The transactions of all shards, page by page.

import { h } from "../lib/dom.js";
import { blockSource } from "../lib/history.js";
import { transactionList } from "../lib/listing.js";
import { updateAll } from "../lib/panels.js";
import { heading, panel } from "../lib/parts.js";

export async function transactionsView(app, cursor) {
  const list = transactionList(app, blockSource(app), "/transactions", cursor, cursor ? "There are no older transactions." : "There are no transactions yet.");
  return { title: "Transactions", element: h("div", { class: "view" }, heading("On all shards", "Transactions"), panel(null, list.element)), update: () => updateAll(list) };
}
