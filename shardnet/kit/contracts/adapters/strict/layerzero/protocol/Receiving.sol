// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {Adapter, Request} from "../../../Adapter.sol";
import {IAdapter} from "../../../IAdapter.sol";
import {ComposeOption, Drop} from "../../../layerzero/Options.sol";
import {ILzReceiver, Origin} from "../../../layerzero/Types.sol";
import {satelliteOf} from "../../Satellite.sol";
import {Attestations, guidOf, headerOf, ILzExecutor, ILzLibrary, Packet, payloadHashOf} from "../Interfaces.sol";
import {EXECUTOR} from "../Roles.sol";
import {Channels} from "./Channels.sol";
import {Contents, dropsIdOf} from "./Contents.sol";
import {DROP_GAS} from "./Sending.sol";

/// The next step of a job. `Discard` ends a job whose nonce was skipped before it arrived.
enum JobAction { Fail, Discard, PayDrops, Receive }

/// Does the off-chain work of LayerZero's verifiers and executor for the endpoint's jobs.
/// A message is committed when it arrives. If the receiver's settings prevent that, each attempt of its job tries again.
abstract contract Receiving is Channels {
    using Contents for bytes;

    /// Gas that an arrival keeps back from committing, to collect the job's coins and queue it.
    uint256 private constant QUEUEING_GAS = 270_000;
    uint256 private constant COMMIT_GAS_MAX = 2_000_000;
    uint256 private constant NEXT_NONCE_GAS = 50_000;
    uint256 private constant REASON_BYTES_MAX = 1024;

    mapping(bytes32 headerHash => mapping(bytes32 payloadHash => Attestations)) public attestations;

    /// A job's reason: the sender has chosen its own executor. Call the endpoint's `lzReceive`, or retry the job with gas.
    error ExecutorNotPaid();

    /// Check an arrived content against its id and source, try to commit its message, and return its job.
    function acceptJob(bytes32 id, uint256 srcEid, bytes memory content) external returns (Request memory request) {
        Packet memory packet = packetIn(content);
        bool isDrops = content.has(Contents.IS_DROPS);
        require(packet.srcEid == srcEid && id == (isDrops ? dropsIdOf(packet.guid) : packet.guid), Adapter.BadMessage(id));
        if (isDrops) return Request(executor(), ILzExecutor.nativeDrop.selector, content.gas(), content.value(), 0);
        request = Request(content.app(), ILzReceiver.lzReceive.selector, content.gas(), content.value(), 0);
        for (uint256 i; i < content.composeCount(); i++) request.laterValue += content.compose(i).value;
        bytes32 payloadHash = payloadHashOf(packet.guid, packet.message);
        attestations[keccak256(headerOf(packet))][payloadHash] = content.attestations();
        uint256 left = gasleft();
        if (left > QUEUEING_GAS) tryToCommit(packet, payloadHash, left - QUEUEING_GAS);
    }

    /// Prepare a job that runs with `gas`. Return its next step, with the data of its call or the reason for its failure.
    function startJob(bytes memory content, uint64 gas) external returns (JobAction, bytes memory) {
        Packet memory packet = packetIn(content);
        Origin memory origin = content.origin();
        if (content.has(Contents.IS_DROPS)) {
            Drop[] memory drops = abi.decode(packet.message, (Drop[]));
            return (JobAction.PayDrops, abi.encodeCall(ILzExecutor.nativeDrop, (origin, packet.dstEid, content.app(), drops, DROP_GAS)));
        }
        Channel storage channel = channelOf(content.app(), origin);
        if (isOver(channel, origin.nonce)) return (JobAction.Discard, "");
        bytes32 payloadHash = payloadHashOf(packet.guid, packet.message);
        if (channel.hashes[origin.nonce] == 0) {
            (bool success, bytes memory reason) = commitLate(packet, payloadHash, content.app());
            if (!success) return (JobAction.Fail, reason);
        }
        bytes32 stored = channel.hashes[origin.nonce];
        if (stored != payloadHash) return (JobAction.Fail, abi.encodeWithSelector(LZ_PayloadHashNotFound.selector, stored, payloadHash));
        if (gas == 0) return (JobAction.Fail, abi.encodeWithSelector(ExecutorNotPaid.selector));
        consume(channel, origin.nonce, payloadHash);
        return (JobAction.Receive, abi.encodeCall(ILzReceiver.lzReceive, (origin, packet.guid, packet.message, executor(), "")));
    }

    /// Return whether an earlier nonce is missing or, with the ordered option, whether the receiver expects an earlier one.
    function mustWait(bytes memory head) external view returns (bool) {
        Origin memory origin = head.origin();
        Channel storage channel = channelOf(head.app(), origin);
        if (firstMissing(channel) < origin.nonce) return true;
        if (!head.has(Contents.IS_ORDERED) || isOver(channel, origin.nonce)) return false;
        uint256 expected = nextNonceOf(head.app(), origin);
        return expected != 0 && expected < origin.nonce;
    }

    /// Return the gas and coins that a message's options give to a compose index. It is payable because `lzReceive` is.
    function composeTerms(bytes memory content, uint16 index) external payable returns (uint64 gas, uint256 value) {
        for (uint256 i; i < content.composeCount(); i++) {
            ComposeOption memory option = content.compose(i);
            if (option.index == index) return (uint64(option.gas), option.value);
        }
    }

    /// Commit a message within its job. Revert if the transaction lacks the gas, because that is no failure of the job.
    function commitLate(Packet memory packet, bytes32 payloadHash, address app) private returns (bool success, bytes memory reason) {
        uint256 before = gasleft();
        (success, reason) = tryToCommit(packet, payloadHash, COMMIT_GAS_MAX);
        if (success || reason.length != 0) return (success, reason);
        require(before > COMMIT_GAS_MAX || gasleft() > before / 4, IAdapter.GasShort(COMMIT_GAS_MAX));
        if (app.code.length == 0) reason = abi.encodeWithSelector(IAdapter.NoCode.selector, app);
    }

    function tryToCommit(Packet memory packet, bytes32 payloadHash, uint256 limit) private returns (bool success, bytes memory reason) {
        address lib = committingLibrary(address(uint160(uint256(packet.receiver))), packet.srcEid);
        bytes memory data = abi.encodeCall(ILzLibrary.commitVerification, (headerOf(packet), payloadHash));
        uint256 size;
        assembly ("memory-safe") {
            success := call(limit, lib, 0, add(data, 32), mload(data), 0, 0)
            size := returndatasize()
        }
        reason = new bytes(size < REASON_BYTES_MAX ? size : REASON_BYTES_MAX);
        assembly ("memory-safe") { returndatacopy(add(reason, 32), 0, mload(reason)) }
    }

    /// Return the receiver's `nextNonce`, or zero if that call fails.
    function nextNonceOf(address app, Origin memory origin) private view returns (uint256 nonce) {
        bytes memory data = abi.encodeWithSignature("nextNonce(uint32,bytes32)", origin.srcEid, origin.sender);
        assembly ("memory-safe") {
            let success := staticcall(NEXT_NONCE_GAS, app, add(data, 32), mload(data), 0, 32)
            if and(success, gt(returndatasize(), 31)) { nonce := mload(0) }
        }
    }

    function packetIn(bytes memory content) private view returns (Packet memory packet) {
        Origin memory origin = content.origin();
        packet = Packet(origin.nonce, origin.srcEid, address(uint160(uint256(origin.sender))), localEid(), content.receiver(), 0, content.body());
        packet.guid = guidOf(origin, packet.dstEid, packet.receiver);
    }

    function executor() private view returns (address) {
        return satelliteOf(address(this), EXECUTOR);
    }
}
