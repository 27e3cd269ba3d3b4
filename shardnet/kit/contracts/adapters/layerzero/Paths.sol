// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {INBOX} from "../../IInbox.sol";
import {Adapter} from "../Adapter.sol";
import {JobState} from "../IAdapter.sol";
import {Origin} from "./Types.sol";

/// The nonces of each path from one sender to one receiver, and the order that they impose.
/// A message may run once all earlier ones have arrived. With the ordered option, they must also have run.
abstract contract Paths is Adapter {
    struct Path {
        /// All nonces up to this one have arrived. Later ones may have too.
        uint64 arrived;
        /// All nonces up to this one have run. Later ones may have too.
        uint64 done;
        uint64 highestDone;
    }

    /// Maximum number of nonces by which one arrival or job advances a path's counter. Readers continue from there.
    uint64 private constant STEPS_MAX = 8;

    mapping(address sender => mapping(uint32 dstEid => mapping(bytes32 receiver => uint64))) public outboundNonce;
    mapping(address receiver => mapping(uint32 srcEid => mapping(bytes32 sender => Path))) private paths;

    function eid() public view returns (uint32) {
        return uint32(idOf(INBOX.thisShard()));
    }

    function nextGuid(address sender, uint32 dstEid, bytes32 receiver) public view returns (bytes32) {
        return keccak256(abi.encodePacked(outboundNonce[sender][dstEid][receiver] + 1, eid(), padded(sender), dstEid, receiver));
    }

    /// Return the highest nonce up to which all messages have arrived.
    function inboundNonce(address receiver, uint32 srcEid, bytes32 sender) external view returns (uint64) {
        return lastWith(JobState.Pending, receiver, Origin(srcEid, sender, type(uint64).max), paths[receiver][srcEid][sender].arrived);
    }

    /// Return the highest nonce that has run.
    function lazyInboundNonce(address receiver, uint32 srcEid, bytes32 sender) public view returns (uint64) {
        return paths[receiver][srcEid][sender].highestDone;
    }

    function guidOf(address receiver, Origin memory origin) internal view returns (bytes32) {
        return guidOf(receiver, origin, origin.nonce, eid());
    }

    /// Return whether a message before that of `origin` has yet to arrive or, if `isOrdered`, to run.
    function mustWait(address receiver, Origin memory origin, bool isOrdered) internal view returns (bool) {
        Path storage path = paths[receiver][origin.srcEid][origin.sender];
        JobState least = isOrdered ? JobState.Done : JobState.Pending;
        return lastWith(least, receiver, origin, isOrdered ? path.done : path.arrived) + 1 < origin.nonce;
    }

    /// Record that the message of `origin` has run.
    function noteDone(address receiver, Origin memory origin) internal {
        Path storage path = paths[receiver][origin.srcEid][origin.sender];
        if (origin.nonce > path.highestDone) path.highestDone = origin.nonce;
        if (origin.nonce > path.arrived) path.arrived = origin.nonce;
        path.done = lastWith(JobState.Done, receiver, Origin(origin.srcEid, origin.sender, path.done + STEPS_MAX), path.done);
    }

    /// Count the messages that have arrived on a path so far.
    function noteArrivals(address receiver, Origin memory origin) internal {
        Path storage path = paths[receiver][origin.srcEid][origin.sender];
        path.arrived = lastWith(JobState.Pending, receiver, Origin(origin.srcEid, origin.sender, path.arrived + STEPS_MAX), path.arrived);
    }

    function padded(address account) internal pure returns (bytes32) {
        return bytes32(uint256(uint160(account)));
    }

    /// Count up from `nonce` to at most that of `end`, while the next message's job is in the state `least` or beyond. Return the count.
    function lastWith(JobState least, address receiver, Origin memory end, uint64 nonce) private view returns (uint64) {
        uint32 here = eid();
        while (nonce < end.nonce && records[guidOf(receiver, end, nonce + 1, here)].state >= least) nonce++;
        return nonce;
    }

    function guidOf(address receiver, Origin memory origin, uint64 nonce, uint32 here) private pure returns (bytes32) {
        return keccak256(abi.encodePacked(nonce, origin.srcEid, origin.sender, here, padded(receiver)));
    }
}
