// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {OUTBOX} from "../IOutbox.sol";
import {Request} from "./Adapter.sol";
import {JobState} from "./IAdapter.sol";
import {Attempt} from "./Jobs.sol";
import {Composes} from "./layerzero/Composes.sol";
import {Configuration} from "./layerzero/Configuration.sol";
import {ComposeOption, Options, OptionsCodec} from "./layerzero/Options.sol";
import {ILzReceiver, MessagingFee, MessagingParams, MessagingReceipt, Origin} from "./layerzero/Types.sol";

/// A LayerZero V2 endpoint between shards, which is also the executor. Endpoint ids count from 1.
/// It fits the size limit only with `via_ir` and few optimizer runs. The kit has it compiled.
contract LayerZeroEndpoint is Composes, Configuration {
    /// A quote that followed the base fee would change before the transaction, and applications must pay it exactly.
    uint256 private constant WEI_PER_GAS = 1 gwei;
    /// Gas that the endpoint needs beyond other adapters, for its nonces and the check of the path.
    uint256 private constant RECEIVE_OVERHEAD_GAS = 200_000;
    /// Gas that the endpoint needs to store and start one compose job.
    uint256 private constant COMPOSE_OVERHEAD_GAS = 450_000;
    uint256 private constant PATH_CHECK_GAS = 100_000;
    /// A message's content is its nonce, sender, receiver, gas, value, the ordered flag, the number of compose options, those, and the
    /// payload. A compose option is its index, gas and value.
    uint256 private constant SENDER_AT = 8;
    uint256 private constant RECEIVER_AT = 28;
    uint256 private constant GAS_AT = 48;
    uint256 private constant VALUE_AT = 56;
    uint256 private constant ORDERED_AT = 88;
    uint256 private constant COUNT_AT = 89;
    uint256 private constant COMPOSES_AT = 90;
    uint256 private constant COMPOSE_BYTES = 42;

    event PacketSent(bytes encodedPayload, bytes options, address sendLibrary);
    event PacketVerified(Origin origin, address receiver, bytes32 payloadHash);
    event PacketDelivered(Origin origin, address receiver);

    /// The attached coins are less than `quote` returns.
    error FeeTooLow(uint256 required, uint256 supplied);
    error LzTokenUnavailable();
    /// The receiver is not an address that is padded on the left.
    error InvalidReceiver(bytes32 receiver);
    /// No pending message has this origin, guid and payload.
    error PayloadNotFound(bytes32 guid);
    /// A job's reason: the receiver's `allowInitializePath` rejects the sender. Call `setPeer` on the receiver.
    error PathNotAllowed(uint32 srcEid, bytes32 sender);

    function standard() external pure returns (string memory) {
        return "layerzero";
    }

    function isSupportedEid(uint32 other) external view returns (bool) {
        return isOtherShard(shardOf(other));
    }

    /// Return the fee: the coins in the options, and 1 gwei for each unit of their gas.
    function quote(MessagingParams calldata params, address) external view returns (MessagingFee memory) {
        destinationOf(params.dstEid);
        return MessagingFee(feeOf(params, OptionsCodec.decode(params.options)), 0);
    }

    function send(MessagingParams calldata params, address refundAddress) external payable returns (MessagingReceipt memory receipt) {
        Options memory options = OptionsCodec.decode(params.options);
        receipt.fee.nativeFee = feeOf(params, options);
        if (msg.value < receipt.fee.nativeFee) revert FeeTooLow(receipt.fee.nativeFee, msg.value);
        receipt.guid = nextGuid(msg.sender, params.dstEid, params.receiver);
        receipt.nonce = ++outboundNonce[msg.sender][params.dstEid][params.receiver];
        bytes memory header = abi.encodePacked(uint8(1), receipt.nonce, eid(), padded(msg.sender), params.dstEid, params.receiver);
        emit PacketSent(abi.encodePacked(header, receipt.guid, params.message), params.options, getSendLibrary(msg.sender, params.dstEid));
        uint256 excess = msg.value - receipt.fee.nativeFee;
        // The refund is not part of the pool.
        reserved += excess;
        forward(params, options, receipt);
        reserved -= excess;
        refund(refundAddress, excess);
    }

    /// Run a pending message with the caller's gas and coins, even if it has the ordered option. Revert if it fails.
    function lzReceive(Origin memory origin, address receiver, bytes32 guid, bytes memory message, bytes memory extraData) external payable {
        requireRunnable(origin, receiver, guid, message);
        retry(guid, extraData);
    }

    /// Discard a pending message without running it. Only the receiver or its delegate may.
    function clear(address oapp, Origin memory origin, bytes32 guid, bytes memory message) external {
        requireDelegate(oapp);
        requireRunnable(origin, oapp, guid, message);
        complete(guid);
        noteDone(oapp, origin);
        emit PacketDelivered(origin, oapp);
        emit JobDone(guid);
    }

    /// Return the hash of a pending message's guid and payload, or zero.
    function inboundPayloadHash(address receiver, uint32 srcEid, bytes32 sender, uint64 nonce) public view returns (bytes32) {
        bytes32 guid = guidOf(receiver, Origin(srcEid, sender, nonce));
        return records[guid].state == JobState.Pending ? keccak256(abi.encodePacked(guid, payloadIn(contentOf(records[guid].source, guid)))) : bytes32(0);
    }

    /// Return whether the receiver accepts messages on this path.
    function initializable(Origin memory origin, address receiver) public view returns (bool isAllowed) {
        if (lazyInboundNonce(receiver, origin.srcEid, origin.sender) != 0) return true;
        bytes memory data = abi.encodeCall(ILzReceiver.allowInitializePath, (origin));
        if (gasleft() < PATH_CHECK_GAS + PATH_CHECK_GAS / 8) revert GasShort(PATH_CHECK_GAS);
        assembly ("memory-safe") {
            let success := staticcall(PATH_CHECK_GAS, receiver, add(data, 32), mload(data), 0, 32)
            isAllowed := and(and(success, gt(returndatasize(), 31)), eq(mload(0), 1))
        }
    }

    function firstId() internal pure override returns (uint256) {
        return 1;
    }

    function accept(bytes32 id, uint32 source, bytes memory content) internal override returns (Request memory request) {
        Origin memory origin = originIn(source, content);
        request.app = address(uint160(numberAt(content, RECEIVER_AT, 20)));
        if (id != guidOf(request.app, origin)) revert BadMessage(id);
        request.selector = ILzReceiver.lzReceive.selector;
        request.gas = uint64(numberAt(content, GAS_AT, 8));
        request.value = numberAt(content, VALUE_AT, 32);
        for (uint256 i; i < uint8(content[COUNT_AT]); i++) request.laterValue += composeIn(content, i).value;
        noteArrival(request.app, origin);
        emit PacketVerified(origin, request.app, keccak256(abi.encodePacked(id, payloadIn(content))));
    }

    function isBlocked(bytes32 id) internal view override returns (bool) {
        if (isCompose(id)) return false;
        Record storage record = records[id];
        bytes memory head = headOf(record.source, id, COMPOSES_AT);
        return mustWait(record.app, originIn(record.source, head), head[ORDERED_AT] != 0);
    }

    function deliver(bytes32 id, bytes memory content, Attempt memory terms) internal override {
        if (isCompose(id)) deliverCompose(id, content, terms);
        else deliverMessage(id, content, terms);
        queueBuffered(id);
    }

    function composeTerms(bytes32 guid, uint16 index) internal view override returns (uint64 gas, uint256 value) {
        bytes memory content = contentOf(records[guid].source, guid);
        for (uint256 i; i < uint8(content[COUNT_AT]); i++) {
            ComposeOption memory option = composeIn(content, i);
            if (option.index == index) return (uint64(option.gas), option.value);
        }
    }

    function deliverMessage(bytes32 guid, bytes memory content, Attempt memory terms) private {
        Origin memory origin = originIn(records[guid].source, content);
        address receiver = records[guid].app;
        if (receiver.code.length != 0 && !initializable(origin, receiver)) {
            fail(abi.encodeWithSelector(PathNotAllowed.selector, origin.srcEid, origin.sender), terms);
        }
        noteDone(receiver, origin);
        callApp(receiver, abi.encodeCall(ILzReceiver.lzReceive, (origin, guid, payloadIn(content), terms.executor, terms.extraData)), terms);
        emit PacketDelivered(origin, receiver);
    }

    /// Send the native drops as transfers, and then the message.
    function forward(MessagingParams calldata params, Options memory options, MessagingReceipt memory receipt) private {
        uint32 shard = destinationOf(params.dstEid);
        for (uint256 i; i < options.drops.length; i++) OUTBOX.transfer{value: options.drops[i].amount}(shard, options.drops[i].to);
        uint256 gas = options.gas;
        uint256 value = options.value;
        bytes memory content = abi.encodePacked(receipt.nonce, msg.sender, uint160(uint256(params.receiver)), uint64(gas), value);
        content = abi.encodePacked(content, options.isOrdered, uint8(options.composes.length));
        for (uint256 i; i < options.composes.length; i++) {
            ComposeOption memory option = options.composes[i];
            content = abi.encodePacked(content, option.index, uint64(option.gas), option.value);
            gas += option.gas + COMPOSE_OVERHEAD_GAS;
            value += option.value;
        }
        post(shard, receipt.guid, bytes.concat(content, params.message), value, gas + RECEIVE_OVERHEAD_GAS, 1 + options.composes.length);
    }

    /// Check a message's parameters, and return its fee.
    function feeOf(MessagingParams calldata params, Options memory options) private pure returns (uint256 fee) {
        if (params.payInLzToken) revert LzTokenUnavailable();
        if (uint256(params.receiver) >> 160 != 0) revert InvalidReceiver(params.receiver);
        checkLimits(params.message.length, options.gas);
        fee = options.value + options.gas * WEI_PER_GAS;
        for (uint256 i; i < options.drops.length; i++) fee += options.drops[i].amount;
        for (uint256 i; i < options.composes.length; i++) {
            checkLimits(0, options.composes[i].gas);
            fee += options.composes[i].value + options.composes[i].gas * WEI_PER_GAS;
        }
    }

    function requireRunnable(Origin memory origin, address receiver, bytes32 guid, bytes memory message) private view {
        bytes32 hash = inboundPayloadHash(receiver, origin.srcEid, origin.sender, origin.nonce);
        if (hash != keccak256(abi.encodePacked(guid, message))) revert PayloadNotFound(guid);
        if (mustWait(receiver, origin, false)) revert JobBlocked(guid);
    }

    function originIn(uint32 source, bytes memory content) private view returns (Origin memory) {
        return Origin(uint32(idOf(source)), bytes32(numberAt(content, SENDER_AT, 20)), uint64(bytes8(content)));
    }

    function composeIn(bytes memory content, uint256 position) private pure returns (ComposeOption memory) {
        uint256 at = COMPOSES_AT + position * COMPOSE_BYTES;
        return ComposeOption(uint16(numberAt(content, at, 2)), numberAt(content, at + 2, 8), numberAt(content, at + 10, 32));
    }

    function payloadIn(bytes memory content) private pure returns (bytes memory) {
        return slice(content, COMPOSES_AT + uint8(content[COUNT_AT]) * COMPOSE_BYTES, content.length);
    }
}
