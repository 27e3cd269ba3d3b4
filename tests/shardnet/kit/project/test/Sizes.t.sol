// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";

/// Has no mark of its own that would exempt it from `forge build --sizes`.
contract UnmarkedHelper is ShardTest {
    function fund(address account) external {
        cheats.deal(account, 1 ether);
    }

    /// Adds enough code to exceed the limit on init code.
    function countLogs() external returns (uint256) {
        return takeLogs().length;
    }
}

/// Has the mark of forge-std's `Test`, with which that of the kit must not collide.
contract MarkedHelper is ShardTest {
    bool public IS_TEST = true;
}
