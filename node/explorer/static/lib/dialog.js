// Modal dialogs.

import { h } from "./dom.js";

/** Open a dialog, and return its element. It closes when the user leaves the view that opened it. */
export function openDialog(title, ...content) {
  const box = h("dialog", { "aria-label": title }, h("h2", null, title), content);
  const close = () => box.close();
  box.append(h("p", { class: "dialog-end" }, h("button", { type: "button", class: "button plain", on: { click: close } }, "Close")));
  window.addEventListener("hashchange", close);
  box.addEventListener("close", () => {
    window.removeEventListener("hashchange", close);
    box.remove();
  });
  document.body.append(box);
  box.showModal();
  return box;
}
