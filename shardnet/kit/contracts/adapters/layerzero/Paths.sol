// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {INBOX} from "../../IInbox.sol";
import {Adapter} from "../Adapter.sol";
import {NumberSet, NumberSets} from "../NumberSets.sol";
import {Origin} from "./Types.sol";

/// The nonces of each path from one sender to one receiver, and the order that they impose. Nonces count from 1.
/// A message may run once all earlier ones have arrived. With the ordered option, they must also have run.
abstract contract Paths is Adapter {
    using NumberSets for NumberSet;

    /// The sets hold each nonce less one.
    struct Path {
        NumberSet arrived;
        NumberSet done;
        uint64 highestDone;
    }

    mapping(address sender => mapping(uint32 dstEid => mapping(bytes32 receiver => uint64))) public outboundNonce;
    mapping(address receiver => mapping(uint32 srcEid => mapping(bytes32 sender => Path))) private paths;

    function eid() public view returns (uint32) {
        return uint32(idOf(INBOX.thisShard()));
    }

    function nextGuid(address sender, uint32 dstEid, bytes32 receiver) public view returns (bytes32) {
        return guidOf(Origin(eid(), padded(sender), outboundNonce[sender][dstEid][receiver] + 1), dstEid, receiver);
    }

    /// Return the highest nonce up to which all messages have arrived.
    function inboundNonce(address receiver, uint32 srcEid, bytes32 sender) external view returns (uint64) {
        return uint64(paths[receiver][srcEid][sender].arrived.nextMissing(0));
    }

    /// Return the highest nonce that has run.
    function lazyInboundNonce(address receiver, uint32 srcEid, bytes32 sender) public view returns (uint64) {
        return paths[receiver][srcEid][sender].highestDone;
    }

    /// Return the guid of a message to this shard.
    function guidOf(address receiver, Origin memory origin) internal view returns (bytes32) {
        return guidOf(origin, eid(), padded(receiver));
    }

    /// Return whether a message before that of `origin` has yet to arrive or, if `isOrdered`, to run.
    function mustWait(address receiver, Origin memory origin, bool isOrdered) internal view returns (bool) {
        Path storage path = pathOf(receiver, origin);
        return (isOrdered ? path.done : path.arrived).nextMissing(0) + 1 < origin.nonce;
    }

    function noteArrival(address receiver, Origin memory origin) internal {
        pathOf(receiver, origin).arrived.add(origin.nonce - 1);
    }

    function noteDone(address receiver, Origin memory origin) internal {
        Path storage path = pathOf(receiver, origin);
        path.done.add(origin.nonce - 1);
        if (origin.nonce > path.highestDone) path.highestDone = origin.nonce;
    }

    function padded(address account) internal pure returns (bytes32) {
        return bytes32(uint256(uint160(account)));
    }

    function pathOf(address receiver, Origin memory origin) private view returns (Path storage) {
        return paths[receiver][origin.srcEid][origin.sender];
    }

    function guidOf(Origin memory origin, uint32 dstEid, bytes32 receiver) private pure returns (bytes32) {
        return keccak256(abi.encodePacked(origin.nonce, origin.srcEid, origin.sender, dstEid, receiver));
    }
}
