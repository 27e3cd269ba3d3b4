// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {Application} from "./Applications.sol";
import {OUTBOX} from "./IOutbox.sol";

/// An application whose bug needs a failed message. It pays the fees itself, and trusts its callers.
abstract contract Mendable is Application {
    bool internal immutable isMended;
    /// The user of each call whose result has not been handled.
    mapping(bytes32 => address) public pending;
    /// On shard 0, the units that have left. On shard 1, those that have arrived.
    uint256 public moved;

    event Requested(bytes32 id);

    constructor(bool isMended_) {
        isMended = isMended_;
    }

    function onArrival() external {
        moved++;
    }

    function onCrossShardResult(bytes32 id, bool success, bytes calldata) external {
        handleResult(id, success);
    }

    function request(bytes memory data) internal returns (bytes32 id) {
        id = OUTBOX.callWithCallback{value: 0.01 ether}(1, address(this), 0, 300_000, 200_000, address(this), data);
        pending[id] = msg.sender;
        emit Requested(id);
    }

    /// Return whether the callback of `id` has failed, and had this outcome to report.
    function wasMissed(bytes32 id, bool success) internal view returns (bool) {
        return pending[id] != address(0) && OUTBOX.failedCallback(id) == keccak256(abi.encodePacked(id, success));
    }

    function handleResult(bytes32 id, bool success) internal virtual {}
}

/// Moves a unit to shard 1. The bug: the callback ignores `success`, because the callee never reverts.
contract Transfers is Mendable {
    constructor(bool isMended_) Mendable(isMended_) {}

    function transfer() external {
        moved++;
        request(abi.encodeCall(this.onArrival, ()));
    }

    function handleResult(bytes32, bool success) internal override {
        if (isMended && !success) moved--;
    }
}

/// Locks collateral until shard 1 has answered. The bug: nothing but the callback unlocks it.
contract Collateral is Mendable {
    uint256 public locked;

    constructor(bool isMended_) Mendable(isMended_) {}

    function lock() external {
        locked++;
        request(abi.encodeCall(this.onArrival, ()));
    }

    function settle(bytes32 id) external {
        if (isMended && (wasMissed(id, true) || wasMissed(id, false))) handleResult(id, false);
    }

    function handleResult(bytes32 id, bool) internal override {
        delete pending[id];
        locked--;
    }
}

/// Takes bids from shard 0. The bug: the payment and the bid are two messages, and only the payment has a way back.
contract Auction is Mendable {
    uint256 public bids;

    constructor(bool isMended_) Mendable(isMended_) {}

    function bid() external {
        moved++;
        request(isMended ? abi.encodeCall(this.onPaidBid, ()) : abi.encodeCall(this.onArrival, ()));
        if (!isMended) send(abi.encodeCall(this.onBid, ()));
    }

    function onPaidBid() external {
        moved++;
        bids++;
    }

    function onBid() external {
        require(bids < moved, "not paid");
        bids++;
    }

    function handleResult(bytes32, bool success) internal override {
        if (!success) moved--;
    }
}

/// Pays a user on shard 1 once. The bug: a retry takes a failed callback for a failed call, and pays again.
contract Payouts is Mendable {
    mapping(address => bytes32) private latest;
    mapping(address => bool) private isConfirmed;
    mapping(address => uint256) public payments;

    constructor(bool isMended_) Mendable(isMended_) {}

    /// Request the payment, or retry it once the previous attempt is over.
    function claim() external {
        (address waiting,,,,) = OUTBOX.awaitedCallback(latest[msg.sender]);
        require(waiting == address(0) && !isConfirmed[msg.sender], "nothing to retry");
        latest[msg.sender] = request(abi.encodeCall(this.onClaim, (msg.sender)));
    }

    function onClaim(address user) external {
        if (!isMended || payments[user] == 0) payments[user]++;
    }

    function handleResult(bytes32 id, bool success) internal override {
        isConfirmed[pending[id]] = success;
    }
}

/// Moves a unit, and returns it after a failure. The bug: `settle` handles a missed result only if the call succeeded.
contract Refunds is Mendable {
    constructor(bool isMended_) Mendable(isMended_) {}

    function transfer() external {
        moved++;
        request(abi.encodeCall(this.onArrival, ()));
    }

    function settle(bytes32 id) external {
        if (wasMissed(id, true)) handleResult(id, true);
        if (isMended && wasMissed(id, false)) handleResult(id, false);
    }

    function handleResult(bytes32 id, bool success) internal override {
        delete pending[id];
        if (!success) moved--;
    }
}

/// Mirrors a total through jobs that nobody retries. The bug: it sends differences, so no later report makes up for a lost one.
contract Mirror is Mendable {
    uint256 private reported;

    constructor(bool isMended_) Mendable(isMended_) {}

    function deposit() external {
        moved++;
        report();
    }

    function report() public {
        send(abi.encodeCall(this.onReport, (isMended ? moved : moved - reported)));
        reported = moved;
    }

    function onReport(uint256 value) external {
        if (!isMended) moved += value;
        else if (value > moved) moved = value;
    }
}
