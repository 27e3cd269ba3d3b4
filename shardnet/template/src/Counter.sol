// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ShardApp} from "shardnet-kit/contracts/ShardApp.sol";

/// A counter with one address on all shards. Each shard has its own total, and only the counters of other shards can add to it.
contract Counter is ShardApp {
    uint256 public immutable limit;
    uint256 public total;
    /// The total that each other shard last reported.
    mapping(uint32 => uint256) public totalOn;

    event Added(uint256 amount, uint256 total);
    event Rejected(bytes32 indexed id, bytes reason);

    error OverLimit(uint256 wanted, uint256 left);

    constructor(uint256 limit_) {
        limit = limit_;
    }

    /// Add to the total of another shard. Attach a fee; the unused part comes back.
    function addOn(uint32 shard, uint256 amount) external payable returns (bytes32 id) {
        return callShardWithCallback({
            shard: shard,
            to: address(this),
            data: abi.encodeCall(this.add, (amount)),
            amount: 0,
            value: msg.value,
            gasLimit: 200_000,
            callbackGas: 100_000
        });
    }

    /// Runs on the other shard.
    function add(uint256 amount) external onlyTwin returns (uint32, uint256) {
        if (amount > limit - total) revert OverLimit(amount, limit - total);
        total += amount;
        emit Added(amount, total);
        return (thisShard(), total);
    }

    /// Runs on the first shard again, with the return or revert data of `add`.
    function onResult(bytes32 id, bool success, bytes calldata data) internal override {
        if (success) {
            (uint32 shard, uint256 reported) = abi.decode(data, (uint32, uint256));
            totalOn[shard] = reported;
        } else {
            emit Rejected(id, data);
        }
    }
}
