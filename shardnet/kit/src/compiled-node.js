// Reads the compiled contracts under Node.js, which cannot import JSON before version 20.10. package.json maps `#compiled` to this file.
import { readFileSync } from "node:fs";

const read = (name) => JSON.parse(readFileSync(new URL(`../compiled/${name}.json`, import.meta.url), "utf8"));

export const directory = read("AdapterDirectory");
export const layerzero = read("LayerZeroEndpoint");
export const hyperlane = read("HyperlaneMailbox");
export const erc7786 = read("Erc7786Gateway");
export const token = read("ShardToken");
export const nft = read("ShardNft");
