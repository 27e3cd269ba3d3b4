// Finds browser wallets (EIP-6963, or window.ethereum), and adds shards to them (EIP-3085).

import { h } from "./dom.js";
import { visible } from "./format.js";
import { copyButton, facts } from "./parts.js";

const announced = new Map();
window.addEventListener("eip6963:announceProvider", ({ detail }) => {
  if (detail?.provider && detail.info?.uuid) announced.set(detail.info.uuid, { name: String(detail.info.name), provider: detail.provider });
});
window.dispatchEvent(new Event("eip6963:requestProvider"));

/** Return the `name` and `provider` of each wallet. */
export function wallets() {
  if (announced.size) return [...announced.values()];
  return window.ethereum?.request ? [{ name: "the browser's wallet", provider: window.ethereum }] : [];
}

/** Return a shard's parameters for `wallet_addEthereumChain`. */
export function chainOf(entry) {
  return {
    chainId: `0x${entry.chainId.toString(16)}`,
    chainName: `shardnet shard ${entry.shard}`,
    nativeCurrency: { name: "Coin", symbol: "COIN", decimals: 18 },
    rpcUrls: [entry.url],
    // A wallet may refuse the whole chain if this URL is neither HTTPS nor local.
    ...(!remedy(entry) && { blockExplorerUrls: [entry.explorerUrl] }),
  };
}

/** Return advice for a shard whose URL MetaMask refuses, or "" if it accepts the URL. */
export function remedy(entry) {
  const { protocol, hostname, port, pathname } = new URL(entry.url);
  if (protocol === "https:" || ["localhost", "127.0.0.1"].includes(hostname)) return "";
  const local = port || entry.port;
  return `MetaMask accepts http addresses only of this computer. Run “ssh -L ${local}:127.0.0.1:${port || 80} ${hostname}”, `
    + `and add http://127.0.0.1:${local}${pathname} by hand.`;
}

const KNOWN = "If the wallet knows this address under another chain id, delete that network there first.";

/** Render a shard's "Add to wallet" button, with a status line below it. */
export function addButton(entry) {
  const statusText = h("span", { class: "said", role: "status" });
  const add = async ({ name, provider }) => {
    statusText.textContent = `Confirm in ${visible(name)}.`;
    try {
      await provider.request({ method: "wallet_addEthereumChain", params: [chainOf(entry)] });
      statusText.textContent = `Shard ${entry.shard} is in ${visible(name)}.`;
    } catch (error) {
      statusText.textContent = error?.code === 4001 ? "Nothing was added, because you declined."
        : `It was not added: ${visible(String(error?.message ?? error))} ${remedy(entry) || KNOWN}`;
    }
  };
  const button = h("button", { type: "button", class: "button", on: { click: () => {
    const found = wallets();
    if (found.length === 1) add(found[0]);
    else if (found.length) choose(found, add);
    else explain(entry);
  } } }, `Add shard ${entry.shard} to wallet`);
  return h("span", { class: "add" }, button, statusText);
}

/** Request an account from the wallet. Return null if there is none. */
export async function walletAccount() {
  const [first] = wallets();
  if (!first) return null;
  const accounts = await first.provider.request({ method: "eth_requestAccounts" });
  return typeof accounts?.[0] === "string" ? accounts[0] : null;
}

export const hasWallet = () => wallets().length > 0;

function dialog(title, ...content) {
  const box = h("dialog", { "aria-label": title, on: { close: () => box.remove() } }, h("h2", null, title), content,
    h("p", { class: "dialog-end" }, h("button", { type: "button", class: "button plain", on: { click: () => box.close() } }, "Close")));
  // Close the dialog when the user leaves the view that opened it.
  const controller = new AbortController();
  box.addEventListener("close", () => controller.abort());
  window.addEventListener("hashchange", () => box.close(), { signal: controller.signal });
  document.body.append(box);
  box.showModal();
  return box;
}

function choose(found, add) {
  const box = dialog("Which wallet?", h("ul", { class: "choices" }, found.map((wallet) => h("li", null,
    h("button", { type: "button", class: "button", on: { click: () => { box.close(); add(wallet); } } }, visible(wallet.name))))));
}

function explain(entry) {
  dialog("Add this shard by hand", h("p", null, "No wallet was found in this browser. In a wallet, choose “Add a network” and enter:"), walletFacts(entry));
}

/** Render the values to enter in a wallet, with copy buttons. */
export function walletFacts(entry) {
  const chain = chainOf(entry);
  const value = (text, what) => h("span", { class: "copied" }, h("code", null, text), copyButton(text, what));
  const fields = facts([["Network name", value(chain.chainName, "the name")], ["RPC URL", value(chain.rpcUrls[0], "the RPC URL")],
    ["Chain id", value(String(entry.chainId), "the chain id")], ["Currency symbol", value(chain.nativeCurrency.symbol, "the symbol")],
    ["Explorer URL", value(entry.explorerUrl, "the explorer URL")]]);
  return remedy(entry) ? [fields, h("p", { class: "lead" }, remedy(entry))] : fields;
}
