// The note in the transfer form's heading. It says which test account sends, or offers one in place of an unconnected wallet.

import { h, slot } from "../lib/dom.js";
import { chooseAccount } from "./choosing.js";

function hintOf(session) {
  const { current, address, testAccounts } = session;
  const button = (label) =>
    h("button", { type: "button", id: "change-account", class: "copy", on: { click: () => chooseAccount(session) } }, label);
  if (current && !current.isWallet) return ["From ", h("b", null, current.name), ", a test account", button("Change")];
  return !address && testAccounts.length > 0 && button("Use a test account");
}

/** Return the note as `element`, and its `update`. */
export function senderHint(session) {
  const note = slot(h("p", { class: "sender-hint" }));
  const update = () => note.set([session.current?.key, session.address, session.testAccounts.length].join(), () => hintOf(session));
  return { element: note.element, update };
}
