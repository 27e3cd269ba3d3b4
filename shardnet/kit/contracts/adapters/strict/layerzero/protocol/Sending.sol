// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {IAdapter} from "../../../IAdapter.sol";
import {Drop, Options, OptionsCodec} from "../../../layerzero/Options.sol";
import {MessagingFee, MessagingParams, MessagingReceipt, Origin} from "../../../layerzero/Types.sol";
import {pay} from "../Coins.sol";
import {ExecutorOptions} from "../ExecutorOptions.sol";
import {Assignment, Attestations, guidOf, headerOf, ILzLibrary, Packet, padded} from "../Interfaces.sol";
import {Contents, dropsIdOf} from "./Contents.sol";
import {Libraries} from "./Libraries.sol";

/// The arguments of `Adapter.post` for one job and its compose calls.
struct Parcel {
    bytes32 id;
    bytes content;
    uint256 value;
    uint256 gas;
    uint256 jobCount;
}

// The gas that the receiver of a native drop gets.
uint256 constant DROP_GAS = 100_000;

/// Quotes and sends. The endpoint calls `send`, posts the parcels, and calls `finishSend`.
abstract contract Sending is Libraries {
    // The limits of `Adapter`, which a module cannot inherit.
    uint256 private constant PAYLOAD_BYTES_MAX = 16_384;
    uint256 private constant JOB_GAS_MAX = 10_000_000;
    /// Gas that the endpoint needs beyond other adapters, to verify a message and update its nonces.
    uint256 private constant RECEIVE_OVERHEAD_GAS = 350_000;
    /// Gas that the endpoint needs to store and start one compose job.
    uint256 private constant COMPOSE_OVERHEAD_GAS = 450_000;
    /// Gas that the executor needs for one drop, which may create an account.
    uint256 private constant DROP_OVERHEAD_GAS = 55_000;
    /// The transient slot of the send in progress, between the endpoint's variables and its buffer of compose calls.
    uint256 private constant CONTEXT_SLOT = 1024;

    mapping(address sender => mapping(uint32 dstEid => mapping(bytes32 receiver => uint64))) public outboundNonce;

    error LZ_SendReentrancy();
    error LZ_LzTokenUnavailable();
    error LZ_InsufficientFee(uint256 requiredNative, uint256 suppliedNative, uint256 requiredLzToken, uint256 suppliedLzToken);

    function quote(MessagingParams calldata params, address sender) external view returns (MessagingFee memory) {
        Packet memory packet = nextPacket(params, sender);
        return ILzLibrary(getSendLibrary(sender, packet.dstEid)).quote(packet, params.options, false);
    }

    /// Charge and log a message. Return its receipt and its parcels. `drops` has no jobs if the message has no native drops.
    function send(MessagingParams calldata params, address)
        external
        payable
        returns (MessagingReceipt memory receipt, Parcel memory drops, Parcel memory message)
    {
        require(!isSendingMessage(), LZ_SendReentrancy());
        setContext(uint256(params.dstEid) << 160 | uint160(msg.sender));
        Packet memory packet = nextPacket(params, msg.sender);
        outboundNonce[msg.sender][packet.dstEid][packet.receiver] = packet.nonce;
        Assignment memory assigned = assign(packet, params.options);
        Options memory options = ExecutorOptions.decode(assigned.executorOptions);
        checkLimits(packet, options);
        receipt = MessagingReceipt(packet.guid, packet.nonce, MessagingFee(assigned.fee, 0));
        if (options.drops.length != 0) drops = parcelOfDrops(packet, options.drops);
        message = parcelOfMessage(packet, options, assigned.attestations);
    }

    /// Refund the coins that exceed the fee, and allow the next send.
    function finishSend(address refundAddress, uint256 excess) external payable {
        if (excess != 0) pay(refundAddress, excess);
        setContext(0);
    }

    function nextGuid(address sender, uint32 dstEid, bytes32 receiver) public view returns (bytes32) {
        return guidOf(Origin(localEid(), padded(sender), outboundNonce[sender][dstEid][receiver] + 1), dstEid, receiver);
    }

    function isSendingMessage() public view returns (bool) {
        (, address sender) = getSendContext();
        return sender != address(0);
    }

    function getSendContext() public view returns (uint32 dstEid, address sender) {
        uint256 context;
        assembly ("memory-safe") { context := tload(CONTEXT_SLOT) }
        return (uint32(context >> 160), address(uint160(context)));
    }

    function setContext(uint256 context) private {
        assembly ("memory-safe") { tstore(CONTEXT_SLOT, context) }
    }

    function assign(Packet memory packet, bytes calldata options) private returns (Assignment memory assigned) {
        address lib = getSendLibrary(msg.sender, packet.dstEid);
        assigned = ILzLibrary(lib).assign(packet, options);
        require(msg.value >= assigned.fee, LZ_InsufficientFee(assigned.fee, msg.value, 0, 0));
        if (assigned.payout != 0) pay(lib, assigned.payout);
        emit PacketSent(abi.encodePacked(headerOf(packet), packet.guid, packet.message), options, lib);
    }

    function nextPacket(MessagingParams calldata params, address sender) private view returns (Packet memory packet) {
        require(!params.payInLzToken, LZ_LzTokenUnavailable());
        packet = Packet(0, localEid(), sender, params.dstEid, params.receiver, 0, params.message);
        packet.nonce = outboundNonce[sender][packet.dstEid][packet.receiver] + 1;
        packet.guid = guidOf(Origin(packet.srcEid, padded(sender), packet.nonce), packet.dstEid, packet.receiver);
    }

    function checkLimits(Packet memory packet, Options memory options) private pure {
        uint256 gas = options.gas;
        for (uint256 i; i < options.composes.length; i++) if (options.composes[i].gas > gas) gas = options.composes[i].gas;
        uint256 entries = OptionsCodec.ENTRIES_MAX;
        require(packet.message.length <= PAYLOAD_BYTES_MAX, IAdapter.PayloadTooLong(packet.message.length, PAYLOAD_BYTES_MAX));
        require(gas <= JOB_GAS_MAX, IAdapter.GasTooHigh(gas, JOB_GAS_MAX));
        require(options.drops.length <= entries && options.composes.length <= entries, OptionsCodec.TooManyOptions(entries));
    }

    function parcelOfDrops(Packet memory packet, Drop[] memory drops) private pure returns (Parcel memory) {
        uint256 total;
        for (uint256 i; i < drops.length; i++) total += drops[i].amount;
        uint256 gas = drops.length * (DROP_GAS + DROP_OVERHEAD_GAS);
        return Parcel(dropsIdOf(packet.guid), Contents.ofDrops(packet, drops, gas, total), total, gas + DROP_GAS, 1);
    }

    function parcelOfMessage(Packet memory packet, Options memory options, Attestations memory paid) private pure returns (Parcel memory parcel) {
        bytes memory content = Contents.ofMessage(packet, options, paid);
        parcel = Parcel(packet.guid, content, options.value, options.gas + RECEIVE_OVERHEAD_GAS, 1 + options.composes.length);
        for (uint256 i; i < options.composes.length; i++) {
            parcel.value += options.composes[i].value;
            parcel.gas += options.composes[i].gas + COMPOSE_OVERHEAD_GAS;
        }
    }
}
