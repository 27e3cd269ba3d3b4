import type { ParseAbi } from "viem";

/** The address of Outbox, the system contract that sends messages. See `contracts/IOutbox.sol`. */
export const OUTBOX: "0x0000000000000000000000000000000000005A01";
/** The address of Inbox, the system contract that describes incoming messages. See `contracts/IInbox.sol`. */
export const INBOX: "0x0000000000000000000000000000000000005a02";
/** The address of the deterministic CREATE2 deployer, which `deploy` and `deployEverywhere` use. */
export const DEPLOYER: "0x4e59b44847b379578588920cA78FbF26c0B4956C";

/** The ABI of Outbox, with all entries in its type. See `contracts/IOutbox.sol`. */
export const outboxAbi: ParseAbi<[
  "event Sent(bytes32 indexed id, uint32 indexed destination, uint64 indexed nonce, uint8 kind, address sender, address to, uint256 amount, uint64 gasLimit, uint256 fee, address refundTo, bytes data)",
  "event CallbackFailed(bytes32 indexed id)",
  "error CallbackGasOutOfRange(uint64 callbackGas)",
  "error ChannelClosed(uint32 shard)",
  "error DataTooLong(uint256 size)",
  "error FeeShort(uint256 fee)",
  "error GasLimitOutOfRange(uint64 gasLimit)",
  "error Moving(uint32 shard)",
  "error OutboxFull()",
  "error UnknownShard(uint32 shard)",
  "function transfer(uint32 shard, address to) payable returns (bytes32)",
  "function send(uint32 shard, address to, uint256 amount, uint64 gasLimit, address refundTo, bytes data) payable returns (bytes32)",
  "function callWithCallback(uint32 shard, address to, uint256 amount, uint64 gasLimit, uint64 callbackGas, address refundTo, bytes data) payable returns (bytes32)",
  "function sendWithCallback(uint32 shard, address to, uint64 gasLimit, uint64 callbackGas, address refundTo, bytes data) payable returns (bytes32)",
  "function quote(uint32 shard, uint64 gasLimit) view returns (uint256)",
  "function quoteWithCallback(uint32 shard, uint64 gasLimit, uint64 callbackGas) view returns (uint256)",
  "function awaitedBy(address sender) view returns (uint256)",
  "function awaitedCallback(bytes32 id) view returns (address, uint32, uint64, uint256, address)",
  "function failedCallback(bytes32 id) view returns (bytes32)",
]>;

/** The ABI of Inbox, with all entries in its type. See `contracts/IInbox.sol`. */
export const inboxAbi: ParseAbi<[
  "error NoMessage()",
  "function thisShard() view returns (uint32)",
  "function isDelivering() view returns (bool)",
  "function messageSender() view returns (uint32, address)",
  "function aliasOf(uint32 shard, address account) pure returns (address)",
  "function nextNonce(uint32 shard) view returns (uint64)",
  "function taken(uint32 shard) view returns (uint64, uint256, bytes32)",
]>;
