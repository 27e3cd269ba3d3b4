// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {INBOX} from "../../IInbox.sol";
import {Attempt} from "../Jobs.sol";
import {Paths} from "./Paths.sol";
import {ILzComposer} from "./Types.sol";

/// Turns each `sendCompose` into a further job, with the gas and coins that its message's options give to its index.
///
/// Storing a job costs more than applications allow for `sendCompose`. So within a job, the call only writes to transient storage,
/// and the endpoint stores it after the application has returned.
abstract contract Composes is Paths {
    /// An OFT adds a header to the payload.
    uint256 private constant COMPOSE_BYTES_MAX = PAYLOAD_BYTES_MAX + 1024;
    /// A compose job's content is its sender, recipient, guid, index and message.
    uint256 private constant TO_AT = 20;
    uint256 private constant GUID_AT = 40;
    uint256 private constant INDEX_AT = 72;
    uint256 private constant MESSAGE_AT = 74;
    /// The buffer's first slot of transient storage, far above those of the variables.
    uint256 private constant BUFFER_SLOT = 1 << 128;
    bytes32 private constant DELIVERED = bytes32(uint256(1));

    /// The hash of a pending compose call's message, or 1 once it has run.
    mapping(address from => mapping(address to => mapping(bytes32 guid => mapping(uint16 index => bytes32)))) public composeQueue;
    /// The message from which a compose job stems.
    mapping(bytes32 id => bytes32 guid) private causeOf;
    mapping(bytes32 guid => mapping(uint16 index => bool)) private isOptionUsed;
    /// Number of words in the buffer. Each entry is its size, then its bytes.
    uint256 private transient buffered;

    event ComposeSent(address from, address to, bytes32 guid, uint16 index, bytes message);
    event ComposeDelivered(address from, address to, bytes32 guid, uint16 index);

    error ComposeExists(bytes32 guid, uint16 index);
    error ComposeNotFound(bytes32 guid, uint16 index);
    /// A job's reason: the options give this index no gas. Add `addExecutorLzComposeOption`, or retry the job with gas.
    error ComposeGasMissing(uint16 index);

    function sendCompose(address to, bytes32 guid, uint16 index, bytes calldata message) external {
        if (message.length > COMPOSE_BYTES_MAX) revert PayloadTooLong(message.length, COMPOSE_BYTES_MAX);
        if (composeQueue[msg.sender][to][guid][index] != 0) revert ComposeExists(guid, index);
        composeQueue[msg.sender][to][guid][index] = keccak256(message);
        emit ComposeSent(msg.sender, to, guid, index, message);
        bytes memory content = abi.encodePacked(msg.sender, to, guid, index, message);
        if (running == 0) return queueCompose(content, 0);
        uint256 slot = BUFFER_SLOT + buffered;
        uint256 words = 1 + (content.length + 31) / 32;
        for (uint256 i; i < words; i++) {
            assembly ("memory-safe") { tstore(add(slot, i), mload(add(content, shl(5, i)))) }
        }
        buffered += words;
    }

    /// Run a pending compose call with the caller's gas and coins. Revert if it fails.
    function lzCompose(address from, address to, bytes32 guid, uint16 index, bytes calldata message, bytes calldata extraData) external payable {
        if (composeQueue[from][to][guid][index] != keccak256(message)) revert ComposeNotFound(guid, index);
        retry(keccak256(abi.encodePacked(from, to, guid, index)), extraData);
    }

    /// Return the gas and coins that the options of an arrived message give to a compose index.
    function composeTerms(bytes32 guid, uint16 index) internal view virtual returns (uint64 gas, uint256 value);

    function isCompose(bytes32 id) internal view returns (bool) {
        return records[id].selector == ILzComposer.lzCompose.selector;
    }

    function deliverCompose(bytes32 id, bytes memory content, Attempt memory terms) internal {
        address from = address(bytes20(content));
        address to = records[id].app;
        bytes32 guid = bytes32(numberAt(content, GUID_AT, 32));
        uint16 index = uint16(numberAt(content, INDEX_AT, 2));
        if (terms.gas == 0) fail(abi.encodeWithSelector(ComposeGasMissing.selector, index), terms);
        composeQueue[from][to][guid][index] = DELIVERED;
        content = slice(content, MESSAGE_AT, content.length);
        callApp(to, abi.encodeCall(ILzComposer.lzCompose, (from, guid, content, terms.executor, terms.extraData)), terms);
        emit ComposeDelivered(from, to, guid, index);
    }

    /// Queue the compose calls that were sent during the job `id`. Those of its application come first, so that no contract that it calls
    /// can take their options. Others may have the remaining options, because some applications compose through a second contract.
    function queueBuffered(bytes32 id) internal {
        uint256 end = BUFFER_SLOT + buffered;
        buffered = 0;
        for (uint256 pass; pass < 2; pass++) {
            for (uint256 slot = BUFFER_SLOT; slot < end; slot++) {
                uint256 size;
                assembly ("memory-safe") { size := tload(slot) }
                bytes memory content = new bytes(size);
                for (uint256 at; at < size; at += 32) {
                    slot++;
                    assembly ("memory-safe") { mstore(add(add(content, 32), at), tload(slot)) }
                }
                bool isOwn = address(bytes20(content)) == records[id].app;
                if (isOwn == (pass == 0)) queueCompose(content, isCompose(id) ? causeOf[id] : id);
            }
        }
    }

    /// Queue a compose job. `cause` is the message whose job has sent it, or zero. Each option of that message pays for one job.
    function queueCompose(bytes memory content, bytes32 cause) private {
        bytes32 id = keccak256(slice(content, 0, MESSAGE_AT));
        uint16 index = uint16(numberAt(content, INDEX_AT, 2));
        uint32 source = cause == 0 ? INBOX.thisShard() : records[cause].source;
        uint64 gas;
        uint256 value;
        if (cause != 0) {
            causeOf[id] = cause;
            followers[cause].push(id);
            if (uint256(cause) == numberAt(content, GUID_AT, 32) && !isOptionUsed[cause][index]) {
                isOptionUsed[cause][index] = true;
                (gas, value) = composeTerms(cause, index);
            }
        }
        storePart(source, id, 0, content);
        queue(id, source, address(uint160(numberAt(content, TO_AT, 20))), ILzComposer.lzCompose.selector, gas, value);
    }
}
