import { defineChain } from "viem";

/** Return the path under which a proxy serves the node of a JSON-RPC URL, or "". */
export const pathPrefix = (url) => new URL(url).pathname.replace(/\/+/g, "/").replace(/(\/shard\/\d+|\/beacon)?\/?$/, "");

export function shardChain(shard, { url = "http://127.0.0.1:8545", chainIdBase = 735_700, keepPath = false, explorer = false, contracts } = {}) {
  const prefix = keepPath ? pathPrefix(url) : "";
  const http = new URL(`${prefix}/shard/${shard}`, url).href;
  return defineChain({
    id: chainIdBase + shard,
    name: `shardnet ${shard}`,
    nativeCurrency: { name: "Coin", symbol: "COIN", decimals: 18 },
    rpcUrls: { default: { http: [http], webSocket: [http.replace(/^http/, "ws")] } },
    testnet: true,
    ...(explorer && { blockExplorers: { default: blockExplorer(shard, explorer === true ? new URL(`${prefix}/explorer`, url).href : explorer) } }),
    ...(contracts && { contracts }),
  });
}

function blockExplorer(shard, home) {
  const [, base] = /^(https?:\/\/[^?#]+)\/explorer\/?$/.exec(home) ?? [];
  if (!base) throw new TypeError('`explorer` is not the URL of an explorer: pass true, or a URL such as "https://example.org/net/explorer/".');
  return { name: "shardnet explorer", url: `${base}/explorer/shard/${shard}`, apiUrl: `${base}/shard/${shard}/api` };
}
