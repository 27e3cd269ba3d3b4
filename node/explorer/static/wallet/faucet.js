// The form that requests coins from a development network's faucet. It needs no wallet.

import { addressError, withChecksum, withPrefix } from "../lib/checksum.js";
import { h } from "../lib/dom.js";
import { inCoins, int, visible } from "../lib/format.js";
import { guarded } from "../lib/panels.js";
import { blockLink, chainMark, chainName, panel, transactionLink } from "../lib/parts.js";
import { Unreachable } from "../lib/rpc.js";
import { chooseAccount } from "./choosing.js";
import { sentenceOf } from "./senders.js";

const GRANTS_SHOWN = 10;
const NOT_MINED_YET = 4;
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

/** Return the faucet's panel as `element`, its `update`, and `show`, which takes the source of the transfer form. */
export function faucetPanel(app) {
  const status = h("p", { id: "faucet-said", class: "said", role: "status" });
  const list = h("ul", { class: "lines" });
  const address = addressField(app.session, status);
  const shards = shardChoice(app);
  const button = h("button", { type: "submit", class: "button" }, "Request 100 coins");
  let grants = [];
  const request = async (shard, receiver) => {
    const { amount, transactionHash } = await app.rpc.shard(shard, "dev_faucet", receiver);
    const grant = {
      shard,
      hash: transactionHash,
      amount: h("span", null, inCoins(amount)),
      place: h("span", { class: "quiet" }, "pending"),
    };
    grant.element = h(
      "li",
      null,
      grant.amount,
      " on ",
      chainName(shard),
      ", transaction ",
      transactionLink(shard, grant.hash),
      " ",
      grant.place,
    );
    grants = [grant, ...grants].slice(0, GRANTS_SHOWN);
    list.replaceChildren(...grants.map(({ element }) => element));
    app.network.pollSoon();
  };
  const submit = async (event) => {
    event.preventDefault();
    const receiver = withPrefix(address.field.value.trim());
    status.textContent = addressError(receiver) ?? "Requesting coins…";
    if (addressError(receiver)) return address.field.focus();
    button.disabled = true;
    status.textContent = await request(Number(new FormData(form).get("shard")), receiver).then(() => "", refusalOf);
    button.disabled = false;
  };
  const fields = [h("label", { for: address.field.id }, "Address"), address.field, shards.element];
  const form = h("form", { class: "faucet", on: { submit } }, fields, h("p", { class: "form-end" }, button, address.button), status);
  const following = guarded(() => Promise.all(grants.filter(({ isMined }) => !isMined).map((grant) => follow(app, grant))), {
    isQuiet: true,
  });
  const show = (source) => {
    address.update();
    shards.update(source);
  };
  return { element: panel("Get coins from the faucet", [form, following.element, list]), show, update: following.update };
}

function refusalOf(error) {
  if (error instanceof Unreachable) return "The node did not respond. When it is back, check the balance before you request coins again.";
  if (error.code === NOT_MINED_YET) return "The coins have not arrived yet. Press the button again to keep waiting for them.";
  if (error.advice?.startsWith(SEEN_BY_PEER)) return `The coins may still arrive, so check the balance first: ${visible(error.message)}`;
  return `The faucet sent nothing: ${visible(error.message)}`;
}

/** Show the block of a payment once it is mined, and whether it failed there. */
async function follow({ rpc }, grant) {
  const receipt = await rpc.shard(grant.shard, "eth_getTransactionReceipt", grant.hash);
  if (!receipt) return;
  grant.isMined = true;
  const hasFailed = int(receipt.status) === 0;
  if (hasFailed) grant.amount.textContent = "No coins";
  grant.place.replaceChildren(hasFailed ? "failed in block " : "in block ", blockLink(grant.shard, int(receipt.blockNumber)));
}
