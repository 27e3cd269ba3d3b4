// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {Drop} from "../../layerzero/Options.sol";
import {MessagingFee, Origin, SetConfigParam} from "../../layerzero/Types.sol";

// The calls between the endpoint, its libraries and their workers. A worker is an executor or a verifier (DVN).

struct Packet {
    uint64 nonce;
    uint32 srcEid;
    address sender;
    uint32 dstEid;
    bytes32 receiver;
    bytes32 guid;
    bytes message;
}

/// The work that a sender has paid the adapter's own verifiers for.
struct Attestations {
    uint8 count;
    uint64 confirmations;
}

/// The result of assigning a message to its workers.
struct Assignment {
    uint256 fee;
    /// The part of the fee that belongs to the application's own workers.
    uint256 payout;
    Attestations attestations;
    /// Empty if the application has its own executor.
    bytes executorOptions;
}

struct VerifierJob {
    uint32 dstEid;
    bytes packetHeader;
    bytes32 payloadHash;
    uint64 confirmations;
    address sender;
}

/// Return the 81 bytes that name a packet's version, nonce and path.
function headerOf(Packet memory packet) pure returns (bytes memory) {
    return abi.encodePacked(uint8(1), packet.nonce, packet.srcEid, uint256(uint160(packet.sender)), packet.dstEid, packet.receiver);
}

function payloadHashOf(bytes32 guid, bytes memory message) pure returns (bytes32) {
    return keccak256(abi.encodePacked(guid, message));
}

function guidOf(Origin memory origin, uint32 dstEid, bytes32 receiver) pure returns (bytes32) {
    return keccak256(abi.encodePacked(origin.nonce, origin.srcEid, origin.sender, dstEid, receiver));
}

function padded(address account) pure returns (bytes32) {
    return bytes32(uint256(uint160(account)));
}

interface ILzEndpoint {
    function eid() external view returns (uint32);
    function isSupportedEid(uint32 other) external view returns (bool);
    function verify(Origin calldata origin, address receiver, bytes32 payloadHash) external;
    function chosenConfig(address oapp, address lib, uint32 other, uint32 configType) external view returns (bytes memory);
    function attestations(bytes32 headerHash, bytes32 payloadHash) external view returns (Attestations memory);
}

interface ILzLibrary {
    function belongsTo(address endpoint) external view returns (bool);
    function isSupportedEid(uint32 eid) external view returns (bool);
    function getConfig(uint32 eid, address oapp, uint32 configType) external view returns (bytes memory);
    function acceptConfigs(address oapp, SetConfigParam[] calldata params) external returns (bytes[] memory);
    function quote(Packet calldata packet, bytes calldata options, bool payInLzToken) external view returns (MessagingFee memory);
    function assign(Packet calldata packet, bytes calldata options) external returns (Assignment memory);
    function commitVerification(bytes calldata header, bytes32 payloadHash) external;
}

interface ILzExecutor {
    function getFee(uint32 dstEid, address sender, uint256 size, bytes calldata options) external view returns (uint256);
    function assignJob(uint32 dstEid, address sender, uint256 size, bytes calldata options) external returns (uint256);
    function nativeDrop(Origin calldata origin, uint32 dstEid, address oapp, Drop[] calldata drops, uint256 gas) external payable;
}

interface ILzVerifier {
    function getFee(uint32 dstEid, uint64 confirmations, address sender, bytes calldata options) external view returns (uint256);
    function assignJob(VerifierJob calldata job, bytes calldata options) external payable returns (uint256);
}

/// The events that the endpoint's module emits at the endpoint's address.
interface ILzEvents {
    event DelegateSet(address sender, address delegate);
    event SendLibrarySet(address sender, uint32 eid, address newLib);
    event ReceiveLibrarySet(address receiver, uint32 eid, address newLib);
    event ReceiveLibraryTimeoutSet(address receiver, uint32 eid, address oldLib, uint256 timeout);
    event PacketSent(bytes encodedPayload, bytes options, address sendLibrary);
    event PacketVerified(Origin origin, address receiver, bytes32 payloadHash);
    event PacketDelivered(Origin origin, address receiver);
    event InboundNonceSkipped(uint32 srcEid, bytes32 sender, address receiver, uint64 nonce);
    event PacketNilified(uint32 srcEid, bytes32 sender, address receiver, uint64 nonce, bytes32 payloadHash);
    event PacketBurnt(uint32 srcEid, bytes32 sender, address receiver, uint64 nonce, bytes32 payloadHash);
    event LzReceiveAlert(
        address indexed receiver, address indexed executor, Origin origin, bytes32 guid,
        uint256 gas, uint256 value, bytes message, bytes extraData, bytes reason
    );
    event LzComposeAlert(
        address indexed from, address indexed to, address indexed executor, bytes32 guid, uint16 index,
        uint256 gas, uint256 value, bytes message, bytes extraData, bytes reason
    );
}
