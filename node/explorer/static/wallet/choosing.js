// The controls that choose the sender: the button in the page's header with its dialog, and the list of the contract page.

import { withChecksum } from "../lib/checksum.js";
import { openDialog } from "../lib/dialog.js";
import { h, slot } from "../lib/dom.js";
import { short } from "../lib/format.js";
import { sentenceOf } from "./senders.js";

export const NO_WALLET = "No wallet was found in this browser.";
const NO_SENDER_ADVICE = "Install one, such as MetaMask or Rabby, and reload this page. Or run the command that the Wallet page shows.";

export const shortAddress = (address) => short(withChecksum(address), 6, 4);

const nameOf = ({ name, address }) => [
  h("span", { class: "stated" }, name),
  address && [" ", h("span", { class: "mono" }, shortAddress(address))],
];

const keyOf = (senders) => JSON.stringify(senders.map((one) => [one?.key, one?.address]));

/** Updates the open dialog's list, or is null. */
let updateDialog = null;

/**
 * Open a dialog with the senders that `listed` returns. Run `use` with the one that the user picks, and close the dialog unless it fails.
 * A wallet that announces itself meanwhile joins the list.
 */
export function chooseSender(session, title, listed, use) {
  const list = slot(h("div"));
  const status = h("p", { class: "said", role: "status" });
  const pick = async (sender) => {
    status.textContent = sender.isWallet ? `Confirm in ${sender.name}.` : "";
    try {
      await use(sender);
      box.close();
    } catch (error) {
      status.textContent = sentenceOf(error, "The wallet was not connected", "The wallet returned no account");
    }
  };
  const item = (sender, index) => {
    const attributes = {
      type: "button",
      id: `choice-${index}`,
      "aria-current": sender === session.current && Boolean(sender.address) && "true",
    };
    return h("li", null, h("button", { ...attributes, class: "button plain", on: { click: () => pick(sender) } }, nameOf(sender)));
  };
  const update = () =>
    list.set(keyOf(listed()), () => [
      !listed().length && h("p", { class: "lead" }, `${NO_WALLET} ${NO_SENDER_ADVICE}`),
      listed().length > 0 && h("ul", { class: "choices" }, listed().map(item)),
    ]);
  update();
  updateDialog = update;
  const box = openDialog(title, list.element, status);
  box.addEventListener("close", () => {
    if (updateDialog === update) updateDialog = null;
  });
}

/** Open the dialog that chooses among all senders. */
export function chooseAccount(session) {
  const title = session.testAccounts.length ? "Choose a wallet or a test account" : "Choose a wallet";
  chooseSender(
    session,
    title,
    () => session.senders,
    async (sender) => {
      await sender.connect();
      session.choose(sender.key);
    },
  );
}

/** Return the header's button as `element`, and an `update` for it and for the open dialog. */
export function accountButton(session) {
  const button = slot(h("button", { type: "button", id: "account", class: "button plain", on: { click: () => chooseAccount(session) } }));
  const update = () => {
    const { current } = session;
    current?.watch?.();
    button.set(keyOf([current]), () => (current?.address ? h("span", null, nameOf(current)) : "Connect wallet"));
    updateDialog?.();
  };
  return { element: button.element, update };
}

/** Return a list of all senders as `element`, and its `update`. */
export function senderList(session) {
  const field = slot(h("select", { id: "sender", on: { change: () => session.choose(field.element.value) } }));
  const label = h("label", { class: "sender" }, "From", field.element);
  const nobody = h("span", { class: "quiet" }, NO_WALLET);
  const option = (sender) => {
    const text = `${sender.isWallet ? "Wallet: " : ""}${sender.name}${sender.address ? ` (${shortAddress(sender.address)})` : ""}`;
    return h("option", { value: sender.key, selected: sender === session.current }, text);
  };
  const update = () => {
    const { senders, current } = session;
    label.hidden = !senders.length;
    nobody.hidden = senders.length > 0;
    field.set(keyOf([current, ...senders]), () => [
      !current && h("option", { disabled: true, selected: true }, "Choose a wallet"),
      ...senders.map(option),
    ]);
  };
  return { element: [label, nobody], update };
}
