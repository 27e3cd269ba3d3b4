// The components that views are built from.

import { systemAddresses, systemName } from "./abis.js";
import { withChecksum } from "./checksum.js";
import { OUTBOX } from "./decode.js";
import { h, link, s, slot } from "./dom.js";
import { ago, clock, coins, count, gwei, int, short, visible } from "./format.js";
import { records } from "./records.js";

const KNOWN = new Map([
  [OUTBOX, "Outbox"],
  ["0x0000000000000000000000000000000000005a02", "Inbox"],
  ["0xbcd4042de499d14e55001ccbb24a551f3b954096", "Faucet"],
  ["0x000f3df6d732807ef1319fb7b8bb8522d0beac02", "Beacon roots"],
  ["0x0000f90827f1c53a10cb7a02335b175320002935", "Block hashes"],
]);
/** OKLCH hues of the shards. Red and its neighbours, from 330 to 70, are reserved for failures. */
const HUES = [205, 85, 150, 312, 245, 118, 178, 262];
export const BEACON_HUE = 285;

let beaconNumber = null;
export const setShardCount = (shardCount) => { beaconNumber = shardCount; };

/** Return "beacon" for the number that messages give the beacon chain, which follows those of the shards. Return any other chain as it is. */
export const chainOf = (chain) => (chain === beaconNumber ? "beacon" : chain);

export const chainWords = (chain) => (chainOf(chain) === "beacon" ? "the beacon chain" : `shard ${chain}`);

/** Return the hue that represents a shard throughout the page. */
export const hueOf = (shard) => HUES[shard % HUES.length] + 4 * Math.floor(shard / HUES.length);

export const chainMark = (shard) => h("i", { class: "mark", vars: { hue: chainOf(shard) === "beacon" ? BEACON_HUE : hueOf(shard) }, "aria-hidden": "true" });

/** Render a chain's name with its colour. `chain` is a number or "beacon". */
export function chainName(chain, linked = true) {
  const shard = chainOf(chain);
  const content = [chainMark(shard), shard === "beacon" ? "Beacon" : `Shard ${shard}`];
  if (!linked) return h("span", { class: "chain" }, content);
  return link(shard === "beacon" ? "/beacon" : `/shard/${shard}`, { class: "chain" }, content);
}

export const addressLink = (address, full = false) =>
  address
    ? link(`/address/${address}`, { class: "mono", title: withChecksum(address) }, nameOf(address) ?? (full ? withChecksum(address) : short(withChecksum(address))))
    : h("span", { class: "quiet" }, "new contract");

export const nameOf = (address) => KNOWN.get(address.toLowerCase()) ?? systemName(address.toLowerCase());

/** Return `[address, name]` for each address that `nameOf` knows. */
export const namedAddresses = () => [...new Set([...KNOWN.keys(), ...systemAddresses()])].map((address) => [address, nameOf(address)]);

export const blockLink = (shard, number) => link(shard === "beacon" ? `/beacon/block/${number}` : `/shard/${shard}/block/${number}`, { class: "num" }, count(number));

export const transactionLink = (shard, hash, full = false) => link(`/shard/${shard}/tx/${hash}`, { class: "mono", title: hash }, full ? hash : short(hash));

export const messageLink = (id, full = false) => link(`/message/${id}`, { class: "mono", title: id }, full ? id : short(id));

export const timeAgo = (timestamp) => h("time", { datetime: new Date(timestamp * 1000).toISOString(), title: clock(timestamp), "data-at": timestamp }, ago(timestamp));

export const amount = (wei, digits = 18) => h("span", { class: "num", title: `${BigInt(wei)} wei` }, coins(wei, digits), " ", h("small", null, coins(wei, digits) === "1" ? "coin" : "coins"));

/** Render a gas price in gwei. */
export const gasPrice = (wei) => h("span", { class: "num", title: `${BigInt(wei)} wei` }, `${gwei(wei)} gwei`);

/** Render a status label. `tone` is good, bad, wait or plain. */
export const pill = (tone, word, title) => h("span", { class: `pill ${tone}`, title }, word);

export const finalityPill = (finality) =>
  finality === "finalized"
    ? pill("good", "Finalized", "Crosslinked in a finalized beacon block")
    : pill("wait", "Confirmed", "Confirmed by the shard's committee, but not yet crosslinked in a finalized beacon block");

/** Render a page heading: a caption above the title, the title, and actions. */
export const heading = (over, title, ...extra) => h("div", { class: "heading" }, h("div", null, over && h("p", { class: "over" }, over), h("h1", null, title)), extra.length > 0 && h("div", { class: "heading-extra" }, extra));

export const panel = (title, content, extra) => h("section", { class: "panel" }, title && h("div", { class: "panel-head" }, h("h2", null, title), extra), content);

/** Render a list of names and values. Entries whose value is null are omitted. */
export const facts = (entries) => h("dl", { class: "facts" }, entries.filter(([, value]) => value !== null && value !== undefined).map(([name, value]) => h("div", null, h("dt", null, name), h("dd", null, value))));

/** Render names and values in one row. */
export const figuresOf = (entries) => h("dl", { class: "row" }, entries.filter(([, value]) => value !== null).map(([name, value]) => h("div", null, h("dt", null, name), h("dd", { class: "num" }, value))));

/** Render a table that becomes cards on a narrow screen. `columns` are names, and `rows` are lists of cells. */
export function table(columns, rows, nothing, form = "carded") {
  if (!rows.length) return empty(nothing);
  const names = columns.map((name) => name.replace("*", ""));
  const place = (i) => (columns[i].startsWith("*") ? "wide-only" : null);
  const frame = h("div", { class: `table ${form}` }, h("table", null,
    h("thead", null, h("tr", null, names.map((name, i) => h("th", { scope: "col", class: place(i) }, name)))),
    h("tbody", null, rows.map((cells) => h("tr", null, cells.map((cell, i) => h("td", { "data-name": names[i], class: place(i) }, cell)))))));
  // Arrow keys scroll a wide table only while the focus is in it.
  if (!frame.querySelector("a:not(.wide-only *)")) frame.tabIndex = 0;
  return frame;
}

/** Render a table that stays a table on a narrow screen, where it hides the columns whose names start with `*`. */
export const tight = (columns, rows, nothing) => table(columns, rows, nothing, "tight");

/** Render a route from one chain to another. */
export const hop = (source, destination) => h("span", { class: "hop", title: `${chainWords(source)} to ${chainWords(destination)}` }, chainMark(source), source, h("span", { class: "quiet" }, "→"), chainMark(destination), chainOf(destination) === "beacon" ? "Beacon" : destination);

export const empty = (sentence) => h("p", { class: "empty" }, sentence);

/** Render the ways to give the explorer a contract's ABI, as the end of a sentence. */
export const abiAdvice = () => [records.compilers.length > 0 && "verify its source, or ", "pass its artifact to ", h("code", null, "shardnet dev"), " or ", h("code", null, "up"), " with ",
  h("code", null, "--abi PATH"), ". With Compose, put it in ", h("code", null, "docker/contracts"), "."];

/** Render an error with the node's message. */
export function failure(error, title = "This could not be read.") {
  return h("div", { class: "notice bad", role: "alert" }, h("strong", null, title), h("p", null, visible(error.message)));
}

export const notFound = (title, sentence) => h("div", { class: "nothing" }, h("h1", null, title), h("p", null, sentence), h("p", null, link("/", null, "Back to the overview")));

/** Return the view of a block that `read` does not find. It gives way to the block when that appears. `describeHead` returns a sentence. */
export function missingBlockView(title, read, describeHead) {
  const head = slot(h("span"));
  const update = () => head.set(describeHead(), describeHead);
  return { title: "Block not found", element: notFound(title, head.element), update, isOutdated: async () => Boolean(await read()) };
}

/** Render hexadecimal data in a scrollable box. */
export const bytes = (hex) => (hex === "0x" ? h("span", { class: "quiet" }, "none") : h("div", { class: "bytes mono", tabindex: "0" }, hex));

export function copyButton(text, what) {
  const button = h("button", { type: "button", class: "copy", "aria-label": `Copy ${what}`, on: { click: async () => {
    try {
      await navigator.clipboard.writeText(text);
      button.textContent = "Copied";
    } catch {
      button.textContent = "Select it and press Ctrl-C";
    }
    setTimeout(() => { button.textContent = "Copy"; }, 2000);
  } } }, "Copy");
  return button;
}

/** Render a tab for each chain. */
export const chainTabs = (shardCount, current) =>
  h("nav", { class: "tabs", "aria-label": "Chains" }, [...Array(shardCount).keys(), "beacon"].map((chain) =>
    link(chain === "beacon" ? "/beacon" : `/shard/${chain}`, { "aria-current": chain === current && "page" }, chainMark(chain), chain === "beacon" ? "Beacon" : `Shard ${chain}`)));

/** Render links to the older and newer pages of a list of heights. */
export const pager = (base, first, last, head, size) =>
  h("nav", { class: "pager", "aria-label": "Pages" },
    last < head && link(last + size >= head ? base : `${base}/from/${last + size}`, null, "← Newer"),
    h("span", null, `${count(first)} – ${count(last)}`),
    first > 0 && link(`${base}/from/${first - 1}`, null, "Older →"));

/** Render a bar that shows a part of a whole, such as gas used. */
export const meter = (part, whole) => {
  const share = whole > 0 ? Math.min(1, part / whole) : 0;
  return s("svg", { class: "meter", viewBox: "0 0 100 6", preserveAspectRatio: "none", "aria-hidden": "true" },
    s("rect", { width: 100, height: 6, rx: 3, class: "meter-whole" }), s("rect", { width: share * 100, height: 6, rx: 3, class: "meter-part" }));
};

/** Return the table rows of a shard's blocks. */
export const blockRows = (network, shard, blocks) => blocks.map((block) => {
  const number = int(block.number);
  return [blockLink(shard, number), timeAgo(int(block.timestamp)), h("span", { class: "num" }, count(block.transactions.length)),
    h("span", { class: "gas" }, h("span", { class: "num" }, count(int(block.gasUsed))), meter(int(block.gasUsed), int(block.gasLimit))),
    addressLink(block.miner), finalityPill(network.finality(shard, number))];
});
