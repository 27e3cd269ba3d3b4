// The validators, their stakes, and the committees of an epoch.

import { h, link, slot } from "../lib/dom.js";
import { count, counted, int, short, visible } from "../lib/format.js";
import { guarded, updateAll } from "../lib/panels.js";
import { addressLink, amount, chainName, heading, meter, panel, pill, table, tight } from "../lib/parts.js";
import { isUnanswered } from "../lib/rpc.js";

export async function validatorsView(app, epochText) {
  const { network, rpc } = app;
  const list = slot(h("div")), seats = slot(h("div")), steps = slot(h("span", { class: "steps" }));
  let shown = null;
  const stakes = guarded(async () => {
    const validators = await rpc.beacon("beacon_getValidators");
    list.set(JSON.stringify(validators), () => table(["Validator", "Stake", "Participation", "Fee recipient", "Public key"], validators.map((one) => [
      h("span", null, h("b", { class: "num" }, int(one.index)), " ", one.slashedAt && link(`/beacon/block/${int(one.slashedAt)}`, null, pill("bad", `slashed in block ${count(int(one.slashedAt))}`)), " ", !one.active && pill("wait", "inactive in this epoch")), amount(one.stake, 2), part(one), addressLink(one.feeAddress),
      h("span", { class: "mono", title: one.publicKey }, short(one.publicKey, 14, 8))]), "There are no validators."));
  });
  const committees = guarded(async () => {
    const now = int(network.status.beacon.epoch);
    const epoch = epochText === undefined ? now : Number(epochText), key = `${epoch} ${now}`;
    if (shown === key) return;
    // A node keeps the committees of only a few epochs.
    const [previous, told, next] = await Promise.all([epoch - 1, epoch, epoch + 1].map((each) => each >= 0 && committeesOf(rpc, each)));
    const step = (route, text) => link(route, { class: "button plain" }, text);
    steps.set(key, () => [previous.committees && step(`/validators/${epoch - 1}`, "← Previous"), h("span", { class: "epoch" }, `Epoch ${count(epoch)}`, epoch === now && " (now)"),
      next.committees && step(`/validators/${epoch + 1}`, "Next →"), told.refused && step("/validators", "Current epoch")]);
    shown = key;
    seats.set(JSON.stringify(told), () => (told.refused ? h("p", { class: "empty" }, `Not available: ${visible(told.refused.message)}.`)
      : tight(["Chain", "Members", "*Weight", "*Active since"], told.committees.map((one) => [chainName(int(one.chain) === network.shardCount ? "beacon" : int(one.chain)),
        h("span", { class: "members num" }, `${one.members.length === 1 ? "validator" : "validators"} ${one.members.map((member) => int(member.validator)).join(", ")}`),
        weight(one.members), h("span", { class: "num" }, `epoch ${count(int(one.instanceEpoch))}`)]), "")));
  });
  const element = h("div", { class: "view" }, heading("At the latest finalized beacon block", "Validators"),
    h("p", { class: "lead" }, "Participation is the share of this epoch's block certificates that include a validator's vote. Late votes are left out of a certificate, so even a healthy validator can miss some. An offline validator falls far below the others."),
    panel(null, [stakes.element, list.element]),
    h("div", { class: "heading" }, h("h2", { class: "section" }, "Committees"), steps.element), panel(null, [committees.element, seats.element]));
  return { title: "Validators", element, update: () => updateAll(stakes, committees) };
}

/** Return an epoch's `committees`, or the error with which the node has `refused` them. */
const committeesOf = (rpc, epoch) => rpc.beacon("beacon_getCommittees", `0x${epoch.toString(16)}`).catch((error) => {
  if (isUnanswered(error)) throw error;
  return { refused: error };
});

/** A seat on a shard has one vote. Members of other committees vote with their stake. */
function weight(members) {
  const sum = members.reduce((sum, member) => sum + BigInt(member.stake), 0n);
  return sum === BigInt(members.length) ? h("span", { class: "num" }, counted(members.length, "votes")) : amount(sum, 2);
}

/** Render the share of this epoch's certificates that contain a validator's vote, among those that it could sign. */
function part(one) {
  const [seen, due] = [int(one.votesSeen), int(one.votesDue)];
  if (!due) return h("span", { class: "quiet" }, "no votes due yet");
  return h("span", { class: "gas", title: `${seen} of ${due} certificates in this epoch include its vote` }, h("span", { class: "num" }, `${Math.round((100 * seen) / due)} %`), meter(seen, due));
}
