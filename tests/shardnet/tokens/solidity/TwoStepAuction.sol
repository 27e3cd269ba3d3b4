// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {IShardToken} from "shardnet-kit/contracts/IShardToken.sol";
import {ShardApp} from "shardnet-kit/contracts/ShardApp.sol";

/// The least that a bid in a standard token needs: a `sendTo`, and then a call through Outbox. It only serves to compare gas.
contract TwoStepAuction is ShardApp {
    struct Bidder { uint32 shard; address account; }

    IShardToken private immutable token;
    Bidder public leader;
    uint256 public price;
    uint256 private counted;
    mapping(uint32 => mapping(address => uint256)) public owed;

    constructor(IShardToken token_) {
        token = token_;
    }

    function bid(uint256 amount) external {
        (uint32 shard, address sender) = remoteCaller();
        counted += amount;
        require(amount > price && token.balanceOf(address(this)) >= counted);
        owed[leader.shard][leader.account] += price;
        leader = Bidder(shard, sender);
        price = amount;
    }
}
