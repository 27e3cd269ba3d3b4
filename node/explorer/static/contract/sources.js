// The contract page's panels about verification: one for the contract's code, and one for each implementation behind it.

import { withChecksum } from "../lib/checksum.js";
import { h, link, slot } from "../lib/dom.js";
import { visible } from "../lib/format.js";
import { guarded, updateAll } from "../lib/panels.js";
import { addressLink, copyButton, empty, facts, nameOf, panel, pill } from "../lib/parts.js";
import { records } from "../lib/records.js";
import { fileName, foldedText, sourceFiles } from "./source_text.js";

const DOWNLOAD_MS = 60_000;
const MATCHES =
  "The code matches these sources, which a user submitted. That proves nothing about the constructor, the storage, the immutables or the linked libraries.";
const BORROWED = "They were verified for another address with the same code, whose name and constructor may differ.";
const PARTIAL = "The metadata hash is missing or differs, so the names and comments are unproven.";

/** Return a link to an address's sources, or null if it shows none. `details` have the `code` of each `shard`. */
export async function sourceLink(address, details) {
  const holders = nameOf(address) ? [] : details.filter(({ code }) => code && code !== "0x");
  const found = await Promise.all(holders.map(({ shard, code }) => records.abiOf(shard, code, address)));
  const holder = holders[found.findIndex(Boolean)];
  return holder ? link(`/contract/${address}/${holder.shard}/source`, { class: "button" }, "Source") : null;
}

/** Return the panels' `element`, and a function `show` that takes a shard and the `layers` of a result of `accountAt`. */
export function sourcePanels(config) {
  const all = slot(h("div", { class: "stack sources" }));
  let panels = [];
  const show = async (shard, layers) => {
    const found = await Promise.all(
      layers.map(async (layer) => ({
        ...layer,
        record: layer.isVerifiable ? await records.abiOf(shard, layer.code, layer.address) : null,
      })),
    );
    all.set(JSON.stringify(found.map(({ address, abi, record }) => [address, abi?.id, record?.id ?? String(record)])), () => {
      const ownTitle = found.length > 1 ? "Source of the proxy" : "Source";
      panels = found.flatMap((layer, depth) => panelOf(config.shards[shard], layer, depth > 0 ? "Source of the implementation" : ownTitle));
      return panels.map(({ element }) => element);
    });
    await updateAll(...panels.filter(({ update }) => update));
  };
  return { element: all.element, show };
}

function panelOf({ shard, chainId }, layer, title) {
  if (layer.record) return verifiedPanel(layer, title);
  if (layer.record === undefined) return { element: panel(title, empty("The node has not yet reported whether this code is verified.")) };
  if (!layer.isVerifiable || layer.isForwarder || !records.compilers.length) return [];
  return { element: panel(title, instructions(shard, chainId, layer.address), pill("plain", "Not verified")) };
}

/** Return `url` as one word for a shell. An IPv6 address or a proxy's path may need quotes. */
const shellWord = (url) => (/^[\w@%+=:,./-]+$/.test(url) ? url : `'${url.replaceAll("'", "%27")}'`);

function instructions(shard, chainId, address) {
  const url = records.apiUrl(shard);
  const version = records.compilers.length === 1 ? records.compilers[0] : "VERSION";
  const command =
    `forge verify-contract ${withChecksum(address)} FILE:NAME --chain ${chainId} --watch ` +
    `--verifier blockscout --verifier-url ${shellWord(url)} --compiler-version ${version} --compilation-profile default`;
  return [
    h(
      "p",
      { class: "quiet" },
      "To verify this contract, submit its sources to this node. Anyone who can reach the node can then read them. " +
        "Unless told otherwise, forge and Hardhat upload sources to public services.",
    ),
    facts([
      ["With forge", [h("code", null, command), " ", copyButton(command, "the command")]],
      ["With Hardhat", ["Use ", h("code", null, url), " as the chain's Etherscan API, and turn off Blockscout and Sourcify."]],
      ["Compilers", records.compilers.join(", ")],
    ]),
  ];
}

function verifiedPanel({ address, abi, record }, title) {
  const body = h("div");
  const isExact = record.match === "exact";
  const status = guarded(async () => {
    if (!body.firstChild) body.append(...details(address, record, await records.sourcesOf(record)));
  });
  const notes = [
    MATCHES,
    record.isBorrowed && BORROWED,
    !isExact && PARTIAL,
    abi?.origin !== "verified" && "The page uses the node's own artifacts instead of this ABI.",
  ];
  const content = [h("p", { class: "quiet" }, notes.filter(Boolean).join(" ")), status.element, body];
  const match = isExact ? pill("good", "Exact match") : pill("wait", "Partial match");
  const marks = h("span", null, record.isBorrowed && [pill("wait", "Similar match"), " "], match);
  return { element: panel(title, content, marks), update: status.update };
}

function details(address, record, entry) {
  const { sources, settings = {} } = JSON.parse(entry.SourceCode.slice(1, -1));
  return [
    facts([
      ["Contract name", [h("b", null, record.name), " in ", fileName(entry.ContractFileName)]],
      ["Address", addressLink(address, true)],
      ...(record.lender ? [["Verified for", addressLink(record.lender, true)]] : []),
      ["Compiler version", `solc ${visible(entry.CompilerVersion)}`],
      ["Optimization", entry.OptimizationUsed === "1" ? `on, ${visible(entry.Runs)} runs` : "off"],
      ["EVM version", visible(entry.EVMVersion)],
      ["Code hash", h("span", { class: "mono" }, record.codeHash)],
      ["ABI", h("button", { type: "button", class: "copy", on: { click: () => download(record) } }, "Download the ABI")],
    ]),
    foldedText("Compiler settings", JSON.stringify(settings, null, 2)),
    sourceFiles(sources, entry.ContractFileName),
  ];
}

function download({ name, text }) {
  const href = URL.createObjectURL(new Blob([text], { type: "application/json" }));
  h("a", { href, download: `${name}.abi.json` }).click();
  setTimeout(() => URL.revokeObjectURL(href), DOWNLOAD_MS);
}
