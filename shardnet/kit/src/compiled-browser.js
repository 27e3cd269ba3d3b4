// Imports the compiled contracts outside Node.js. package.json maps `#compiled` to this file.
import directory from "../compiled/AdapterDirectory.json" with { type: "json" };
import erc7786 from "../compiled/Erc7786Gateway.json" with { type: "json" };
import hyperlane from "../compiled/HyperlaneMailbox.json" with { type: "json" };
import layerzero from "../compiled/LayerZeroEndpoint.json" with { type: "json" };
import nft from "../compiled/ShardNft.json" with { type: "json" };
import token from "../compiled/ShardToken.json" with { type: "json" };

export { directory, erc7786, hyperlane, layerzero, nft, token };
