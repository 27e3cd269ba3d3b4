// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {INBOX} from "../IInbox.sol";
import {OUTBOX} from "../IOutbox.sol";
import {DIRECTORY, DIRECTORY_CODE} from "./DirectoryCode.sol";
import {Jobs} from "./Jobs.sol";
import {NumberSet, NumberSets} from "./NumberSets.sol";

/// The job that an arrived message requests.
struct Request {
    address app;
    bytes4 selector;
    uint64 gas;
    uint256 value;
    /// Wei for compose calls.
    uint256 laterValue;
}

/// Base of all adapters: carries a standard's messages over Outbox, and turns each into a job.
///
/// Outbox may skip a call, so calls carry only data, and a second copy does nothing. That lets anybody send one again.
/// Coins travel as a transfer, which cannot fail, to an address that only this adapter can empty, and only for that message.
abstract contract Adapter is Jobs {
    using NumberSets for NumberSet;

    struct SentPart {
        bytes32 hash;
        bytes32 carrier;
    }

    uint256 public constant PAYLOAD_BYTES_MAX = 16_384;
    uint256 public constant JOB_GAS_MAX = 10_000_000;
    /// One delivery can store this much, and still queue the largest job. After a loss, any part may be the last.
    uint256 private constant PART_BYTES = 2048;
    uint64 private constant DELIVERY_GAS = 1_000_000;
    /// Gas that a delivery has for storing content and for running jobs.
    uint256 private constant SPARE_GAS = 600_000;
    uint256 private constant GAS_PER_BYTE = 250;
    uint256 private constant PAGE_PARTS_MAX = 64;
    /// CALLER, SELFDESTRUCT
    bytes private constant ESCROW_CODE = hex"33ff";
    address private constant DEPLOYER = 0x4e59b44847b379578588920cA78FbF26c0B4956C;

    mapping(uint32 shard => SentPart[]) private sent;
    mapping(uint32 source => NumberSet) private arrived;

    error NotTwin(address caller);
    /// The message contradicts its id, its source or its coins. Only a corrupted shard sends such a message.
    error BadMessage(bytes32 id);

    constructor() {
        if (address(DIRECTORY).code.length == 0) {
            (bool success,) = DEPLOYER.call(bytes.concat(bytes32(0), DIRECTORY_CODE));
            require(success, "the directory of adapters cannot be deployed");
        }
        DIRECTORY.register();
    }

    receive() external payable {}

    fallback() external payable {
        revert NotModelled(msg.sig);
    }

    /// Store one part of a message. With the last one, queue its job and run it, unless it must wait. Only a twin calls this.
    function arrive(bytes32 id, uint64 number, uint8 index, uint8 count, bytes calldata part) external {
        uint32 source = twinShard();
        if (arrived[source].has(number)) return;
        arrived[source].add(number);
        if (storePart(source, id, index, part) != count) return;
        Request memory request = accept(id, source, contentOf(source, id));
        collect(id, request.value + request.laterValue);
        queue(id, source, request.app, request.selector, request.gas, request.value);
        if (!DIRECTORY.holdsJobs()) runWaiting(id);
    }

    /// Run the jobs of a message for which its arrival had too little gas left. Only a twin calls this.
    function proceed(bytes32 id) external {
        twinShard();
        if (!DIRECTORY.holdsJobs()) runWaiting(id);
    }

    function resend(uint32 shard, bytes calldata data) external {
        if (data.length < 68) revert UnknownPart();
        (bytes32 id, uint256 number) = abi.decode(data[4:], (bytes32, uint256));
        if (number >= sent[shard].length || sent[shard][number].hash != keccak256(data)) revert UnknownPart();
        sent[shard][number].carrier = carry(shard, data);
        emit Resent(id, shard, uint64(number));
    }

    function sentParts(uint32 shard) external view returns (uint64) {
        return uint64(sent[shard].length);
    }

    function carrierOf(uint32 shard, uint64 number) external view returns (bytes32) {
        return sent[shard][number].carrier;
    }

    function missingParts(uint32 source, uint64 start, uint64 end) external view returns (uint64[] memory numbers) {
        numbers = new uint64[](PAGE_PARTS_MAX);
        uint256 count;
        for (uint256 number = start; count < PAGE_PARTS_MAX; number++) {
            number = arrived[source].nextMissing(number);
            if (number >= end) break;
            numbers[count++] = uint64(number);
        }
        assembly ("memory-safe") { mstore(numbers, count) }
    }

    /// Check a complete message against its id and source, and return its job. This must need little gas, and call no application.
    function accept(bytes32 id, uint32 source, bytes memory content) internal virtual returns (Request memory);

    /// Revert if a payload or a job's gas exceeds its limit.
    function checkLimits(uint256 payloadBytes, uint256 gas) internal pure {
        if (payloadBytes > PAYLOAD_BYTES_MAX) revert PayloadTooLong(payloadBytes, PAYLOAD_BYTES_MAX);
        if (gas > JOB_GAS_MAX) revert GasTooHigh(gas, JOB_GAS_MAX);
    }

    /// Send a message with `value` wei. It causes `jobCount` jobs, which need `gas` together.
    function post(uint32 shard, bytes32 id, bytes memory content, uint256 value, uint256 gas, uint256 jobCount) internal {
        if (value != 0) OUTBOX.transfer{value: value}(shard, escrowOf(id));
        uint8 count = uint8((content.length + PART_BYTES - 1) / PART_BYTES);
        for (uint8 index; index < count; index++) {
            bytes memory part = slice(content, index * PART_BYTES, PART_BYTES);
            bytes memory data = abi.encodeCall(this.arrive, (id, uint64(sent[shard].length), index, count, part));
            sent[shard].push(SentPart(keccak256(data), carry(shard, data)));
        }
        if (gas + content.length * GAS_PER_BYTE <= SPARE_GAS || DIRECTORY.holdsJobs()) return;
        for (uint256 i; i < jobCount; i++) carry(shard, abi.encodeCall(this.proceed, (id)));
    }

    /// Return unused coins of the sender. Call this last, because `to` may run code.
    function refund(address to, uint256 amount) internal {
        if (amount == 0) return;
        (bool success,) = to.call{value: amount}("");
        if (!success) revert RefundFailed(to);
    }

    /// Return up to `size` bytes of `data`, from `start`.
    function slice(bytes memory data, uint256 start, uint256 size) internal pure returns (bytes memory part) {
        part = new bytes(size < data.length - start ? size : data.length - start);
        assembly ("memory-safe") { mcopy(add(part, 32), add(add(data, 32), start), mload(part)) }
    }

    /// Return the big-endian number of `size` bytes at `start`.
    function numberAt(bytes memory data, uint256 start, uint256 size) internal pure returns (uint256) {
        return uint256(bytes32(slice(data, start, size))) >> (256 - 8 * size);
    }

    /// Call the twin on `shard` at the pool's expense, and return the id of the Outbox message.
    function carry(uint32 shard, bytes memory data) private returns (bytes32) {
        uint256 fee = OUTBOX.quote(shard, DELIVERY_GAS);
        if (pool() < fee) revert PoolEmpty(fee, pool());
        return OUTBOX.send{value: fee}(shard, address(this), 0, DELIVERY_GAS, address(this), data);
    }

    /// Take a message's coins from their escrow, and reserve them.
    function collect(bytes32 id, uint256 amount) private {
        if (amount == 0) return;
        uint256 before = address(this).balance;
        bytes memory code = ESCROW_CODE;
        assembly ("memory-safe") { pop(create2(0, add(code, 32), mload(code), id)) }
        if (address(this).balance < before + amount) revert BadMessage(id);
        reserved += amount;
    }

    function escrowOf(bytes32 id) private view returns (address) {
        return address(uint160(uint256(keccak256(abi.encodePacked(hex"ff", this, id, keccak256(ESCROW_CODE))))));
    }

    /// Return the shard of the caller. Revert unless it is the adapter at this address on another shard.
    function twinShard() private view returns (uint32) {
        if (!INBOX.isDelivering()) revert NotTwin(msg.sender);
        (uint32 shard, address sender) = INBOX.messageSender();
        if (sender != address(this) || msg.sender != INBOX.aliasOf(shard, sender)) revert NotTwin(msg.sender);
        return shard;
    }
}
