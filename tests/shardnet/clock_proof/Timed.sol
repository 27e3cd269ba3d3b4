// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {INBOX} from "./IInbox.sol";
import {OUTBOX} from "./IOutbox.sol";

/// `ask` runs one of the other functions on the other shard. Most of them use the time to decide whether `count` grows.
contract Timed {
    struct Lock { uint32 uses; uint64 until; bool isSet; }

    uint256 private endsAt;
    uint256 private mark;
    Lock private lock;
    uint256 public count;

    event Stamped(uint256 time);

    receive() external payable {}

    function ask(bytes calldata data) external {
        OUTBOX.send{value: 0.01 ether}(1 - INBOX.thisShard(), address(this), 0, 1_000_000, address(0xFEE00), data);
    }

    function open(uint256 duration) external {
        endsAt = block.timestamp + duration;
    }

    function bid() external {
        require(block.timestamp < endsAt, "ended");
        count++;
    }

    function permit(uint256 deadline) external {
        require(block.timestamp <= deadline, "expired");
        count += uint256(keccak256(abi.encode(deadline))) % 2 + 1;
    }

    function claim() external {
        require(block.timestamp - mark >= 1 hours, "cooling down");
        mark = block.timestamp;
        count++;
    }

    function queue() external {
        require(!lock.isSet, "queued");
        lock = Lock(lock.uses + 1, uint64(block.timestamp + 1 hours), true);
    }

    function execute() external {
        Lock memory queued = lock;
        require(queued.isSet && block.timestamp >= queued.until, "locked");
        lock.isSet = false;
        count++;
    }

    function stamp() external {
        emit Stamped(block.timestamp);
        count++;
    }

    /// Receives a Hyperlane message.
    function handle(uint32, bytes32, bytes calldata) external payable {
        emit Stamped(block.timestamp);
        if (block.timestamp >= mark + 2) count++;
    }

    function note() external {
        mark = block.timestamp;
    }

    function noteAgain() external {
        endsAt = block.timestamp;
    }

    function addAfterExactly(uint256 gap) external {
        if (block.timestamp == mark + gap) count++;
    }

    function addAfter(uint256 gap) external {
        if (mark != 0 && block.timestamp >= mark + gap) count++;
    }

    function addIfParityChanged() external {
        if (mark != 0 && block.timestamp % 2 != mark % 2) count++;
    }

    function addIfHashChanged() external {
        if (mark != 0 && keccak256(abi.encode(block.timestamp)) != keccak256(abi.encode(mark))) count++;
    }

    /// Reads only stored times.
    function addIfNotesDiffer() external {
        if (mark != 0 && endsAt == mark + 1) count++;
    }

    function sendTime() external {
        this.ask(abi.encodeCall(this.addIfLaterThan, block.timestamp));
    }

    function addIfLaterThan(uint256 time) external {
        if (block.timestamp > time) count++;
    }

    function age() external view returns (uint256) {
        return mark == 0 ? 0 : block.timestamp - mark;
    }
}
