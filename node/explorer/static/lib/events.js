// Events that are known by their signature: those of ERC-20 and ERC-721, of Outbox, and of the tokens that move between shards.

import { keccak } from "./keccak.js";
import { decodeEvent } from "./values.js";

export const TRANSFER_TOPIC = `0x${keccak("Transfer(address,address,uint256)")}`;
/** Since Amsterdam, this address logs each transfer of coins like an ERC-20 token (EIP-7708). It is no contract. */
const COIN_LOG_ADDRESS = `0x${"ff".repeat(19)}fe`;
export const isCoinTransfer = (log) => log.address?.toLowerCase() === COIN_LOG_ADDRESS;
const KNOWN = new Map([
  "Transfer(address indexed from, address indexed to, uint256 value)",
  "Transfer(address indexed from, address indexed to, uint256 indexed tokenId)",
  "Approval(address indexed owner, address indexed spender, uint256 value)",
  "Approval(address indexed owner, address indexed approved, uint256 indexed tokenId)",
  "ApprovalForAll(address indexed owner, address indexed operator, bool approved)",
  "Sent(bytes32 indexed id, uint32 indexed destination, uint64 indexed nonce, uint8 kind, address sender, address to, uint256 amount, uint64 gas_limit, uint256 fee, address refund_to, bytes data)",
  "CallbackFailed(bytes32 indexed id)",
  "SentTo(bytes32 indexed id, uint32 indexed shard, address indexed owner, address to, uint256 value)",
  "Settled(bytes32 indexed id, bool arrived)",
  "CrosschainMint(address indexed to, uint256 amount, address indexed sender)",
  "CrosschainBurn(address indexed holder, uint256 amount, address indexed sender)",
].map(read));

/** Return an entry of `KNOWN`. Its key includes the number of topics, which distinguishes ERC-20 from ERC-721. */
function read(declaration) {
  const [, name, list] = /^(\w+)\((.*)\)$/.exec(declaration);
  const inputs = list.split(", ").map((one) => one.split(" ")).map((parts) => ({ type: parts[0], name: parts.at(-1), indexed: parts.length === 3 }));
  const topic = keccak(`${name}(${inputs.map((one) => one.type).join()})`);
  return [`0x${topic} ${1 + inputs.filter((one) => one.indexed).length}`, { name, inputs }];
}

/** Return a log's event with the name, type and value of each parameter. Return null if it is unknown or malformed. */
export function eventOf(log) {
  const event = KNOWN.get(`${log.topics[0]} ${log.topics.length}`);
  return event ? decodeEvent(event, log) : null;
}
