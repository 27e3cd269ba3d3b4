// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ShardApp} from "shardnet-kit/contracts/ShardApp.sol";

/// Holds collateral on shard 1, for a lender on shard 0.
contract Vault is ShardApp {
    uint32 constant LENDER_SHARD = 0;
    address public immutable owner;
    address public lender;
    mapping(address => uint256) public free;
    mapping(address => uint256) public locked;

    constructor(address owner_) {
        owner = owner_;
    }

    function setLender(address lender_) external {
        require(msg.sender == owner && lender == address(0), "only the owner, and only once");
        lender = lender_;
    }

    function deposit() external payable {
        free[msg.sender] += msg.value;
    }

    function withdraw(uint256 amount) external {
        require(amount <= free[msg.sender], "too little collateral");
        free[msg.sender] -= amount;
        (bool paid,) = msg.sender.call{value: amount}("");
        require(paid, "payment failed");
    }

    function lock(address user, uint256 amount) external onlyRemote(LENDER_SHARD, lender) returns (uint256) {
        require(amount <= free[user], "too little collateral");
        free[user] -= amount;
        locked[user] += amount;
        return amount;
    }

    function unlock(address user) external onlyRemote(LENDER_SHARD, lender) {
        free[user] += locked[user];
        locked[user] = 0;
    }
}
