// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {INBOX} from "../../../IInbox.sol";
import {Adapter} from "../../Adapter.sol";
import {JobState} from "../../IAdapter.sol";
import {Attempt} from "../../Jobs.sol";
import {ILzComposer} from "../../layerzero/Types.sol";
import {satelliteOf} from "../Satellite.sol";
import {Forwarding} from "./Forwarding.sol";
import {Receiving} from "./protocol/Receiving.sol";
import {EXECUTOR} from "./Roles.sol";

/// Turns each `sendCompose` into a further job, with the gas and coins that its message's options give to its index.
///
/// Storing a job costs more than applications allow for `sendCompose`. So within a job, the call is buffered in transient storage until
/// the application has returned. An application may run other messages meanwhile, so the buffer is a stack.
abstract contract ComposeJobs is Adapter, Forwarding {
    /// An OFT adds a header to the payload.
    uint256 private constant COMPOSE_BYTES_MAX = PAYLOAD_BYTES_MAX + 1024;
    /// A compose job's content is its sender, recipient, guid, index and message. Its id is the hash of the first four.
    uint256 private constant TO_AT = 20;
    uint256 private constant GUID_AT = 40;
    uint256 private constant INDEX_AT = 72;
    uint256 private constant MESSAGE_AT = 74;
    /// The buffer's first slot of transient storage, far above those of the variables.
    uint256 private constant BUFFER_SLOT = 1 << 128;
    bytes32 private constant DELIVERED = bytes32(uint256(1));

    mapping(bytes32 id => bytes32) private composeHashes;
    /// The message from which a compose job stems.
    mapping(bytes32 id => bytes32 guid) private causeOf;
    mapping(bytes32 guid => mapping(uint16 index => bool)) private isOptionUsed;
    /// Number of words in the buffer. Each entry is its size, then its bytes.
    uint256 private transient buffered;

    event ComposeSent(address from, address to, bytes32 guid, uint16 index, bytes message);
    event ComposeDelivered(address from, address to, bytes32 guid, uint16 index);

    error LZ_ComposeExists();
    error LZ_ComposeNotFound(bytes32 expected, bytes32 actual);
    /// A job's reason: the options give this index no gas. Add `addExecutorLzComposeOption`, or retry the job with gas.
    error ComposeGasMissing(uint16 index);

    function sendCompose(address to, bytes32 guid, uint16 index, bytes memory message) external {
        bytes memory key = composeKey(msg.sender, to, guid, index);
        require(composeHashes[keccak256(key)] == 0, LZ_ComposeExists());
        require(message.length <= COMPOSE_BYTES_MAX, PayloadTooLong(message.length, COMPOSE_BYTES_MAX));
        composeHashes[keccak256(key)] = keccak256(message);
        emit ComposeSent(msg.sender, to, guid, index, message);
        bytes memory content = bytes.concat(key, message);
        if (running == 0) return queueCompose(content, 0);
        uint256 slot = BUFFER_SLOT + buffered;
        uint256 words = 1 + (content.length + 31) / 32;
        for (uint256 i; i < words; i++) {
            assembly ("memory-safe") { tstore(add(slot, i), mload(add(content, shl(5, i)))) }
        }
        buffered += words;
    }

    /// Run a pending compose call with only the caller's gas and coins. Revert if it fails.
    function lzCompose(address from, address to, bytes32 guid, uint16 index, bytes memory message, bytes memory extraData) external payable {
        bytes32 id = keccak256(composeKey(from, to, guid, index));
        require(composeHashes[id] == keccak256(message), LZ_ComposeNotFound(composeHashes[id], keccak256(message)));
        composeHashes[id] = DELIVERED;
        runManually(id, to, abi.encodeCall(ILzComposer.lzCompose, (from, guid, message, msg.sender, extraData)));
        emit ComposeDelivered(from, to, guid, index);
    }

    /// Return the hash of a pending compose call's message, or 1 once it has run.
    function composeQueue(address from, address to, bytes32 guid, uint16 index) external view returns (bytes32) {
        return composeHashes[keccak256(composeKey(from, to, guid, index))];
    }

    /// Call an application with the caller's gas and coins, in place of the job `id` if there is one. That job's own coins join the pool.
    function runManually(bytes32 id, address app, bytes memory data) internal {
        bytes32 outer = running;
        uint256 start = buffered;
        bool hasJob = isPending(id, app, bytes4(data));
        if (hasJob) {
            complete(id);
            running = id;
        }
        require(app.code.length != 0);
        (bool success, bytes memory output) = app.call{value: msg.value}(data);
        assembly ("memory-safe") { if iszero(success) { revert(add(output, 32), mload(output)) } }
        if (!hasJob) return;
        queueBuffered(id, start);
        running = outer;
        emit JobDone(id);
    }

    /// Return whether `id` is a pending call of this function. An application's own verifier can attest any guid, even another job's id.
    function isPending(bytes32 id, address app, bytes4 selector) internal view returns (bool) {
        Record storage record = records[id];
        return record.state == JobState.Pending && record.app == app && record.selector == selector;
    }

    function isCompose(bytes32 id) internal view returns (bool) {
        return records[id].selector == ILzComposer.lzCompose.selector;
    }

    function deliverCompose(bytes32 id, bytes memory content, Attempt memory terms) internal {
        address from = address(bytes20(content));
        address to = records[id].app;
        bytes32 guid = bytes32(numberAt(content, GUID_AT, 32));
        uint16 index = uint16(numberAt(content, INDEX_AT, 2));
        if (terms.gas == 0) fail(abi.encodeWithSelector(ComposeGasMissing.selector, index), terms);
        composeHashes[id] = DELIVERED;
        content = slice(content, MESSAGE_AT, content.length);
        callApp(to, abi.encodeCall(ILzComposer.lzCompose, (from, guid, content, satelliteOf(address(this), EXECUTOR), terms.extraData)), terms);
        emit ComposeDelivered(from, to, guid, index);
    }

    /// Queue the compose calls that the job `id` has buffered from the word `start` on. Those of its application come first, so that no
    /// contract that it calls can take their options.
    function queueBuffered(bytes32 id, uint256 start) internal {
        uint256 end = BUFFER_SLOT + buffered;
        buffered = start;
        for (uint256 pass; pass < 2; pass++) {
            for (uint256 slot = BUFFER_SLOT + start; slot < end; slot++) {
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

    /// Queue a compose job, unless it has run while it was buffered. `cause` is the message whose job has sent it, or zero.
    function queueCompose(bytes memory content, bytes32 cause) private {
        bytes32 id = keccak256(slice(content, 0, MESSAGE_AT));
        if (composeHashes[id] == DELIVERED) return;
        uint16 index = uint16(numberAt(content, INDEX_AT, 2));
        uint32 source = cause == 0 ? INBOX.thisShard() : records[cause].source;
        uint64 gas;
        uint256 value;
        if (cause != 0) {
            causeOf[id] = cause;
            followers[cause].push(id);
            if (uint256(cause) == numberAt(content, GUID_AT, 32) && !isOptionUsed[cause][index]) {
                isOptionUsed[cause][index] = true;
                (gas, value) = abi.decode(runModule(abi.encodeCall(Receiving.composeTerms, (contentOf(source, cause), index))), (uint64, uint256));
            }
        }
        storePart(source, id, 0, content);
        queue(id, source, address(uint160(numberAt(content, TO_AT, 20))), ILzComposer.lzCompose.selector, gas, value);
    }

    function composeKey(address from, address to, bytes32 guid, uint16 index) private pure returns (bytes memory) {
        return abi.encodePacked(from, to, guid, index);
    }
}
