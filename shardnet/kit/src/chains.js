import { defineChain } from "viem";

export function shardChain(shard, { url = "http://127.0.0.1:8545", chainIdBase = 735_700 } = {}) {
  const http = new URL(`/shard/${shard}`, url).href;
  return defineChain({
    id: chainIdBase + shard,
    name: `shardnet ${shard}`,
    nativeCurrency: { name: "Coin", symbol: "COIN", decimals: 18 },
    rpcUrls: { default: { http: [http], webSocket: [http.replace(/^http/, "ws")] } },
    testnet: true,
  });
}
