// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {ILzReceiver, Origin} from "../../../layerzero/Types.sol";
import {NumberSet, NumberSets} from "../../../NumberSets.sol";
import {guidOf, padded, payloadHashOf} from "../Interfaces.sol";
import {Libraries} from "./Libraries.sol";

/// The receiving end of each path. A verified message has a payload hash until it runs, which it may once no earlier nonce is missing.
/// The functions that end a message return its guid, so that the endpoint can end its job.
abstract contract Channels is Libraries {
    using NumberSets for NumberSet;

    struct Channel {
        /// Each nonce, less one, that was ever verified, nilified or skipped.
        NumberSet seen;
        /// The highest nonce that has run, or was cleared or skipped.
        uint64 highestDone;
        mapping(uint64 nonce => bytes32) hashes;
    }

    bytes32 public constant NIL_PAYLOAD_HASH = ~bytes32(0);

    mapping(address receiver => mapping(uint32 srcEid => mapping(bytes32 sender => Channel))) private channels;

    error LZ_InvalidReceiveLibrary();
    /// The receiver's `allowInitializePath` rejects the sender. Call `setPeer` on the receiver.
    error LZ_PathNotInitializable();
    error LZ_PathNotVerifiable();
    error LZ_InvalidPayloadHash();
    error LZ_InvalidNonce(uint64 nonce);
    error LZ_PayloadHashNotFound(bytes32 expected, bytes32 actual);

    function verify(Origin memory origin, address receiver, bytes32 payloadHash) external {
        require(isValidReceiveLibrary(receiver, origin.srcEid, msg.sender), LZ_InvalidReceiveLibrary());
        require(initializable(origin, receiver), LZ_PathNotInitializable());
        require(verifiable(origin, receiver), LZ_PathNotVerifiable());
        require(payloadHash != 0, LZ_InvalidPayloadHash());
        store(channelOf(receiver, origin), origin.nonce, payloadHash);
        emit PacketVerified(origin, receiver, payloadHash);
    }

    /// Remove the payload hash of a message. The endpoint then calls the receiver.
    function lzReceive(Origin memory origin, address receiver, bytes32 guid, bytes memory message, bytes calldata) external payable {
        consume(channelOf(receiver, origin), origin.nonce, payloadHashOf(guid, message));
    }

    function clear(address oapp, Origin memory origin, bytes32 guid, bytes memory message) external returns (bytes32) {
        requireDelegate(oapp);
        consume(channelOf(oapp, origin), origin.nonce, payloadHashOf(guid, message));
        emit PacketDelivered(origin, oapp);
        return guid;
    }

    function skip(address oapp, uint32 srcEid, bytes32 sender, uint64 nonce) external returns (bytes32) {
        requireDelegate(oapp);
        Channel storage channel = channels[oapp][srcEid][sender];
        require(nonce == firstMissing(channel), LZ_InvalidNonce(nonce));
        channel.seen.add(nonce - 1);
        channel.highestDone = nonce;
        emit InboundNonceSkipped(srcEid, sender, oapp, nonce);
        return guidOf(Origin(srcEid, sender, nonce), localEid(), padded(oapp));
    }

    function nilify(address oapp, uint32 srcEid, bytes32 sender, uint64 nonce, bytes32 payloadHash) external {
        requireDelegate(oapp);
        Channel storage channel = channels[oapp][srcEid][sender];
        requireHash(channel, nonce, payloadHash);
        require(!isOver(channel, nonce), LZ_InvalidNonce(nonce));
        store(channel, nonce, NIL_PAYLOAD_HASH);
        emit PacketNilified(srcEid, sender, oapp, nonce, payloadHash);
    }

    function burn(address oapp, uint32 srcEid, bytes32 sender, uint64 nonce, bytes32 payloadHash) external returns (bytes32) {
        requireDelegate(oapp);
        Channel storage channel = channels[oapp][srcEid][sender];
        requireHash(channel, nonce, payloadHash);
        require(payloadHash != 0 && nonce <= channel.highestDone, LZ_InvalidNonce(nonce));
        delete channel.hashes[nonce];
        emit PacketBurnt(srcEid, sender, oapp, nonce, payloadHash);
        return guidOf(Origin(srcEid, sender, nonce), localEid(), padded(oapp));
    }

    function inboundNonce(address receiver, uint32 srcEid, bytes32 sender) external view returns (uint64) {
        return firstMissing(channels[receiver][srcEid][sender]) - 1;
    }

    function lazyInboundNonce(address receiver, uint32 srcEid, bytes32 sender) external view returns (uint64) {
        return channels[receiver][srcEid][sender].highestDone;
    }

    function inboundPayloadHash(address receiver, uint32 srcEid, bytes32 sender, uint64 nonce) external view returns (bytes32) {
        return channels[receiver][srcEid][sender].hashes[nonce];
    }

    function initializable(Origin memory origin, address receiver) public view returns (bool) {
        return channelOf(receiver, origin).highestDone != 0 || ILzReceiver(receiver).allowInitializePath(origin);
    }

    function verifiable(Origin memory origin, address receiver) public view returns (bool) {
        return !isOver(channelOf(receiver, origin), origin.nonce);
    }

    function consume(Channel storage channel, uint64 nonce, bytes32 payloadHash) internal {
        uint64 missing = firstMissing(channel);
        require(nonce < missing, LZ_InvalidNonce(missing));
        requireHash(channel, nonce, payloadHash);
        delete channel.hashes[nonce];
        if (nonce > channel.highestDone) channel.highestDone = nonce;
    }

    function channelOf(address receiver, Origin memory origin) internal view returns (Channel storage) {
        return channels[receiver][origin.srcEid][origin.sender];
    }

    function firstMissing(Channel storage channel) internal view returns (uint64) {
        return uint64(channel.seen.nextMissing(0) + 1);
    }

    /// Return whether a nonce has run, or was cleared, skipped or burnt.
    function isOver(Channel storage channel, uint64 nonce) internal view returns (bool) {
        return nonce <= channel.highestDone && channel.hashes[nonce] == 0;
    }

    function store(Channel storage channel, uint64 nonce, bytes32 payloadHash) private {
        channel.hashes[nonce] = payloadHash;
        channel.seen.add(nonce - 1);
    }

    function requireHash(Channel storage channel, uint64 nonce, bytes32 payloadHash) private view {
        require(channel.hashes[nonce] == payloadHash, LZ_PayloadHashNotFound(channel.hashes[nonce], payloadHash));
    }
}
