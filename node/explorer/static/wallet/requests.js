// Hands a planned transfer to its sender, and remembers the requests that have no answer yet.

import { h } from "../lib/dom.js";
import { tabStorage } from "../lib/storage.js";
import { NotSent } from "./senders.js";

/** The senders whose wallet has not answered a request to send. It outlasts a view, as the request does. */
const asked = new Set();
/** Is stored while a wallet has a request, whose result a reload would lose. */
const ASKED_KEY = "wallet is asked";

export const hasOpenRequest = (sender) => asked.has(sender);

/** Send a result of `planTransfer`, and return its transaction's hash. */
export async function sendPlan(session, sender, { from, shard, call }) {
  asked.add(sender);
  tabStorage.set(ASKED_KEY, "yes");
  try {
    if ((await session.connect(sender)) !== from) throw new NotSent("The wallet's account has changed, so check the form and send again.");
    return await sender.send(shard, call);
  } finally {
    asked.delete(sender);
    if (!asked.size) tabStorage.set(ASKED_KEY, null);
  }
}

/** Render a warning, once, if the page was reloaded while a transfer was being sent. */
export function interruptionNotice() {
  if (asked.size || !tabStorage.get(ASKED_KEY)) return null;
  tabStorage.set(ASKED_KEY, null);
  return h(
    "p",
    { class: "notice" },
    "The page was reloaded during a transfer, which is not listed here. Check the wallet's activity before you send again.",
  );
}
