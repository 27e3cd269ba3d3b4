// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";

address constant BOB = address(0xb0b);

library Funding {
    function fund() public { cheats.deal(BOB, 1); }
}

/// Pays Bob on shard 1 twice, in ways that the shards follow. Its third call uses a way that they cannot follow.
contract Funder is ShardTest {
    uint256 public calls;

    function act() external {
        selectShard(1);
        if (++calls <= 2) cheats.deal(BOB, BOB.balance + 1);
        else Funding.fund();
    }
}

/// The gate's only invariant test. The others are in the folder invariants.
contract FuzzedTest is ShardTest {
    Funder funder;

    function setUp() external {
        startShards(2);
        funder = new Funder();
    }

    function invariant_bobKeepsHisCoins() external {
        selectShard(1);
        cheats.assertEq(BOB.balance, funder.calls());
    }
}
