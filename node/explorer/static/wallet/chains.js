// Describes a shard as a wallet's network (EIP-3085).

import { h } from "../lib/dom.js";
import { copyButton, facts } from "../lib/parts.js";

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
  return (
    `MetaMask accepts an http URL only if it points to this computer. Run “ssh -L ${local}:127.0.0.1:${port || 80} ${hostname}”, ` +
    `and add http://127.0.0.1:${local}${pathname} manually.`
  );
}

/** Render the values to enter in a wallet, with copy buttons. */
export function walletFacts(entry) {
  const chain = chainOf(entry);
  const value = (text, what) => h("span", { class: "copied" }, h("code", null, text), copyButton(text, what));
  const fields = facts([
    ["Network name", value(chain.chainName, "the name")],
    ["RPC URL", value(chain.rpcUrls[0], "the RPC URL")],
    ["Chain ID", value(String(entry.chainId), "the chain ID")],
    ["Currency symbol", value(chain.nativeCurrency.symbol, "the symbol")],
    ["Block explorer URL", value(entry.explorerUrl, "the explorer URL")],
  ]);
  return remedy(entry) ? [fields, h("p", { class: "lead" }, remedy(entry))] : fields;
}
