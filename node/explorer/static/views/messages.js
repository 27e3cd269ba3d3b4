// The list of the newest cross-shard messages.

import { kindName } from "../lib/decode.js";
import { h, slot } from "../lib/dom.js";
import { coins } from "../lib/format.js";
import { MESSAGES_KEPT } from "../lib/network.js";
import { guarded, hasSearched, searchNotes, updateAll } from "../lib/panels.js";
import { addressLink, chainName, heading, hop, messageLink, panel, table, timeAgo } from "../lib/parts.js";
import { messageStatuses, stateOf, statePill } from "../lib/progress.js";

const COLUMNS = ["Message", "Status", "Age", "Route", "Type", "From", "To", "Value"];
const NONE =
  "No messages were found in the searched blocks. To send one, run: shardnet send --from 0 --to 1 --value 1.5 --shard 0 --to-shard 1";
const LEAD =
  "A message leaves its shard through the Outbox contract, is recorded by the beacon chain, and is delivered exactly once. " +
  `This list shows the latest ${MESSAGES_KEPT} at most. To find an older message, search for its ID or transaction hash.`;

function rowOf({ shardCount }, message, progress) {
  const isStaking = message.destination === shardCount;
  return [
    messageLink(message.id),
    statePill(progress),
    timeAgo(message.time),
    hop(message.source, message.destination),
    isStaking ? "Staking request" : kindName(message.kind),
    addressLink(message.sender),
    isStaking ? chainName("beacon") : addressLink(message.to),
    h("span", { class: "num", title: `${message.amount} wei` }, coins(message.amount, 6)),
  ];
}

export async function messagesView({ network, rpc }) {
  const list = slot(h("div"));
  const notes = searchNotes("messages");
  const status = guarded(async () => {
    notes.show(network.messageFeeds);
    if (!hasSearched(network.messageFeeds)) return;
    const messages = [...network.messages];
    const statuses = await messageStatuses(rpc, messages);
    const rows = () => messages.map((message, i) => rowOf(network, message, statuses[i]));
    list.set(JSON.stringify(messages.map(({ id }, i) => [id, stateOf(statuses[i])])), () => table(COLUMNS, rows(), NONE));
  });
  const content = panel(null, [status.element, list.element, notes.element]);
  const element = h("div", { class: "view" }, heading("Cross-shard", "Messages"), h("p", { class: "lead" }, LEAD), content);
  return { title: "Messages", element, update: () => updateAll(status) };
}
