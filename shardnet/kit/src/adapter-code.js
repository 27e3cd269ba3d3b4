// The code, addresses and ABIs of the adapters for LayerZero, Hyperlane and ERC-7786.
import { getContractAddress, zeroHash } from "viem";
import directory from "./compiled/AdapterDirectory.js";
import erc7786 from "./compiled/Erc7786Gateway.js";
import hyperlane from "./compiled/HyperlaneMailbox.js";
import layerzero from "./compiled/LayerZeroEndpoint.js";
import { DEPLOYER } from "./system.js";

/** The artifact of each standard's adapter. */
export const ADAPTERS = new Map(Object.entries({ layerzero, hyperlane, erc7786 }));
export const directoryArtifact = directory;
/** An ABI that includes IAdapter, which all adapters share. */
export const adapterAbi = erc7786.abi;

const errors = [...ADAPTERS.values()].flatMap(({ abi }) => abi).filter(({ type }) => type === "error");
/** The distinct errors of all adapters. */
export const adapterErrors = [...new Map(errors.map((entry) => [JSON.stringify(entry), entry])).values()];

const addresses = new Map();

/** Return the address at which the deterministic deployer creates an adapter or the directory. */
export function defaultAddress({ bytecode }) {
  if (!addresses.has(bytecode)) addresses.set(bytecode, getContractAddress({ opcode: "CREATE2", from: DEPLOYER, salt: zeroHash, bytecode }));
  return addresses.get(bytecode);
}

/** The directory's address, which is the same on all shards of all networks. */
export const DIRECTORY = defaultAddress(directory);
export const HOLD_SLOT = 0;
export const LIST_SLOT = 1;
