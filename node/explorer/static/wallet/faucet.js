// The form that requests coins from a development network's faucet. It needs no wallet.

import { addressError, withChecksum, withPrefix } from "../lib/checksum.js";
import { h, ignoreRepeat, slot } from "../lib/dom.js";
import { isOvertaken } from "../lib/fate.js";
import { inCoins, int, visible } from "../lib/format.js";
import { addressLink, blockLink, chainMark, chainName, panel, pill, transactionLink } from "../lib/parts.js";
import { isCutOff } from "../lib/rpc.js";
import { chooseAccount } from "./choosing.js";
import { hex } from "./gas.js";
import { MaybeSent, NO_RESPONSE, NotSent, sentenceOf } from "./senders.js";
import { Repeated, searchAgain, sendRecorded } from "./sent.js";
import { repeatNotice, sentList, unminedState } from "./sent_list.js";

const LIST = "grants";
const GRANT_WEI = 100n * 10n ** 18n;
const NOT_MINED_YET = 4;
/** A part of the message with which a node gives a grant up, without knowing whether it was paid. */
const GIVEN_UP = "if the coins do not arrive";
const SEEN_BY_PEER = "a peer has seen";

/** Return the `element` that selects a shard, and its `update`, which takes the shard to offer until the user picks one. */
function shardChoice({ config }) {
  const buttons = config.shards.map(({ shard }) => h("input", { type: "radio", name: "shard", value: shard }));
  const labels = buttons.map((button, shard) => h("label", null, button, h("span", null, chainMark(shard), `Shard ${shard}`)));
  let isChosen = false;
  const choose = () => {
    isChosen = true;
  };
  const update = (offered) => {
    if (!isChosen) buttons[offered].checked = true;
  };
  return { element: h("fieldset", { class: "choice", on: { click: choose } }, h("legend", null, "On shard"), labels), update };
}

/** Return the `element` with the receiver's address, and its `update`. The field follows the sender's account until the user edits it. */
function addressField(session, status) {
  const field = h("input", {
    id: "faucet-address",
    name: "address",
    required: true,
    spellcheck: "false",
    autocapitalize: "off",
    placeholder: "0x…",
    "aria-describedby": status.id,
  });
  let filled = "";
  const update = () => {
    button.hidden = !session.wallets.length;
    if (field.value !== filled) return;
    filled = session.address ? withChecksum(session.address) : "";
    if (field.value !== filled) field.value = filled;
  };
  const useAccount = async () => {
    field.value = filled;
    status.textContent = "";
    if (!session.current?.isWallet) return chooseAccount(session);
    await session.connect(session.current).catch((error) => {
      status.textContent = sentenceOf(error, "The wallet was not connected", "The wallet returned no account");
    });
    update();
  };
  const button = h("button", { type: "button", class: "button plain", on: { click: useAccount } }, "Use the wallet's account");
  return { field, button, update };
}

/** Return the error of `sendRecorded` for an error of `dev_faucet`. */
function failureOf(error) {
  if (error.code === NOT_MINED_YET) return new MaybeSent("The coins have not arrived yet. Their progress is shown below.");
  if (error.advice?.startsWith(SEEN_BY_PEER) || error.message.includes(GIVEN_UP))
    return new MaybeSent(`The coins may still arrive, so check the balance first: ${visible(error.message)}`);
  if (isCutOff(error)) return new MaybeSent(NO_RESPONSE);
  return new NotSent(`The faucet sent nothing: ${visible(error.message)}`);
}

function requestCoins(app, shard, receiver, isConfirmed) {
  const call = { from: app.network.status.faucet, to: receiver.toLowerCase(), value: hex(GRANT_WEI) };
  const send = async () => {
    const grant = await app.rpc.shard(shard, "dev_faucet", receiver).catch((error) => {
      throw failureOf(error);
    });
    return grant.transactionHash;
  };
  return sendRecorded(app, { list: LIST, key: `${shard} ${call.to}`, shard, call }, send, isConfirmed);
}

function grantItem(app, grant) {
  const { shard, call } = grant;
  const line = slot(h("p"));
  const notices = slot(h("div", { class: "stack" }));
  const show = (fate) => {
    if (isOvertaken(fate)) {
      // If another node's grant takes the nonce, the faucet pays under a new hash.
      searchAgain(app, grant);
      return show({});
    }
    const { hash, receipt } = fate;
    const state = receipt ? {} : unminedState(app, grant, fate);
    const hasFailed = receipt?.status === "0x0";
    line.set(`${hash} ${receipt?.blockHash} ${state.label}`, () => [
      `${hasFailed ? "No coins" : inCoins(call.value)} on `,
      chainName(shard),
      " to ",
      addressLink(call.to),
      ...(hash ? [", transaction ", transactionLink(shard, hash)] : []),
      " ",
      receipt
        ? h("span", { class: "quiet" }, hasFailed ? "failed in block " : "in block ", blockLink(shard, int(receipt.blockNumber)))
        : pill(...state.label),
    ]);
    // The advice on a pooled transaction is for its sender.
    notices.set(String(state.hasStopped && state.noticeKey), () => state.hasStopped && state.notices());
    return Boolean(receipt);
  };
  return { content: [line.element, notices.element], show };
}

/** Return the faucet's panel as `element`, its `update`, and `show`, which takes the source of the transfer form. */
export function faucetPanel(app) {
  const status = h("div", { id: "faucet-said", class: "said", role: "status" });
  const grants = sentList(app, LIST, "lines grants", (grant) => grantItem(app, grant));
  const address = addressField(app.session, status);
  const shards = shardChoice(app);
  const button = h("button", { type: "submit", class: "button" }, "Request 100 coins");
  const request = async (isConfirmed) => {
    const receiver = withPrefix(address.field.value.trim());
    status.textContent = addressError(receiver) ?? "Requesting coins…";
    if (addressError(receiver)) return address.field.focus();
    button.disabled = true;
    try {
      await requestCoins(app, Number(new FormData(form).get("shard")), receiver, isConfirmed);
      status.replaceChildren();
    } catch (error) {
      status.replaceChildren(error instanceof Repeated ? repeatNotice(error, () => request(true)) : sentenceOf(error));
    }
    button.disabled = false;
    grants.update();
  };
  const submit = (event) => {
    event.preventDefault();
    request(false);
  };
  const input = () => button.disabled || status.replaceChildren();
  const fields = [h("label", { for: address.field.id }, "Address"), address.field, shards.element];
  const on = { submit, input, click: ignoreRepeat, keydown: ignoreRepeat };
  const form = h("form", { class: "faucet", on }, fields, h("p", { class: "form-end" }, button, address.button), status);
  const show = (source) => {
    address.update();
    shards.update(source);
  };
  return { element: panel("Get coins from the faucet", [form, grants.element]), show, update: grants.update };
}
