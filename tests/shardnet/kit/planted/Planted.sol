// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ShardApp} from "shardnet-kit/contracts/ShardApp.sol";

/// Pays a credit of shard 0 out on shard 1. The bug: only the callback debits it.
contract Vault is ShardApp {
    bool immutable isRepaired;
    uint256 public credit = 10;
    uint256 public paid;

    error NoCredit(uint256 credit);

    constructor(bool repaired) {
        isRepaired = repaired;
    }

    function withdraw() external payable {
        if (credit < 10) revert NoCredit(credit);
        if (isRepaired) credit = 0;
        callShardWithCallback(1, address(this), abi.encodeCall(this.pay, ()), 0, msg.value, 200_000, 100_000);
    }

    function pay() external onlyTwin {
        paid += 10;
    }

    function onResult(bytes32, bool success, bytes calldata) internal override {
        credit = success ? 0 : 10;
    }
}

/// Takes bids on shard 0 and counts them on shard 1. The bug: the deadline is checked again on arrival.
contract Auction is ShardApp {
    bool immutable isRepaired;
    uint256 immutable deadline;
    uint256 public accepted;
    uint256 public counted;

    constructor(bool repaired, uint256 deadline_) {
        (isRepaired, deadline) = (repaired, deadline_);
    }

    function bid() external payable {
        require(block.timestamp < deadline, "closed");
        accepted += 1;
        callShard(1, address(this), abi.encodeCall(this.count, ()), 0, msg.value, 200_000);
    }

    function count() external onlyTwin {
        require(isRepaired || block.timestamp < deadline, "too late");
        counted += 1;
    }
}

/// Users register, confirm and buy the only seat. The bug: shard 0 counts a sale only in its callback. A random sample rarely gets so far.
contract Seats is ShardApp {
    mapping(address => uint256) public stage;
    uint256 public sold;

    function act(uint256 next) external payable {
        require(stage[msg.sender] + 1 == next, "too early");
        require(next < 3 || sold == 0, "sold out");
        callShardWithCallback(1, address(this), abi.encodeCall(this.book, (msg.sender, next)), 0, msg.value, 100_000, 100_000);
    }

    function book(address user, uint256 next) external onlyTwin returns (address, uint256) {
        if (next == 3) sold++;
        return (user, next);
    }

    function onResult(bytes32, bool, bytes calldata data) internal override {
        (address user, uint256 next) = abi.decode(data, (address, uint256));
        stage[user] = next;
        if (next == 3) sold++;
    }
}
