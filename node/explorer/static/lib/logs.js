// Renders contract logs: known events with named values, and others as topics and data.

import { decodeLog } from "./abis.js";
import { kindName } from "./decode.js";
import { h } from "./dom.js";
import { eventOf, isCoinTransfer } from "./events.js";
import { count, int, textOf } from "./format.js";
import { addressLink, amount, bytes, chainName, messageLink, timeAgo, transactionLink } from "./parts.js";
import { abiName, cautionMarks, namedValues } from "./signatures.js";

/** Render a list of logs from `withOwners`. If a shard is given, each links to its transaction there. */
export function logs(list, shard = null) {
  if (!list.length) return h("p", { class: "empty" }, "No events were emitted.");
  return h("ol", { class: "logs" }, list.map((log) => {
    const coins = isCoinTransfer(log) && eventOf(log);
    if (coins) return coinTransfer(log, ...coins.values.map((one) => one.value));
    const event = decodeLog(log, log.owners);
    return h("li", null, h("p", null, h("span", { class: "quiet num" }, `#${int(log.logIndex)} `), addressLink(log.address),
      shard !== null && [h("span", { class: "quiet" }, " in "), transactionLink(shard, log.transactionHash), " ", timeAgo(int(log.blockTimestamp))]),
      event ? [h("p", { class: "event" }, abiName(event.name), namedValues(event.values, event.isStandard ? shown : undefined), cautionMarks(event)),
        h("details", null, h("summary", null, "Topics and data"), raw(log))] : raw(log));
  }));
}

function coinTransfer(log, from, to, wei) {
  return h("li", null, h("p", null, h("span", { class: "quiet num" }, `#${int(log.logIndex)} `), amount(wei), " from ", addressLink(from), " to ", addressLink(to)),
    h("details", null, h("summary", null, "Topics and data"), raw(log)));
}

/** In the events of `eventOf`, 32 bytes are a message's id, and a number of 32 bits is a shard. */
function shown({ name, type, value }) {
  if (type === "address") return addressLink(value);
  if (type === "bytes32") return messageLink(value);
  if (type === "uint32") return chainName(Number(value));
  if (type === "bool") return value ? "yes" : "no";
  if (type === "bytes") return value === "0x" ? "none" : h("span", { class: "mono" }, value);
  return name === "kind" ? kindName(Number(value)) : h("span", { class: "num" }, count(value));
}

function raw(log) {
  const text = textOf(log.data);
  return [log.topics.map((topic, i) => h("p", { class: "mono topic" }, h("span", { class: "quiet" }, `topic ${i} `), topic)),
    bytes(log.data), text && h("p", { class: "spelled" }, h("span", { class: "quiet" }, "as text "), text)];
}
