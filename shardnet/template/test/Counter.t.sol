// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {Delivery, ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {Counter} from "../src/Counter.sol";

contract CounterTest is ShardTest {
    uint256 constant FEE = 0.01 ether;
    Counter counter;

    function setUp() public {
        startShards(2);
        counter = Counter(deployEverywhere(bytes.concat(type(Counter).creationCode, abi.encode(10))));
    }

    function test_addsOnTheOtherShard() public {
        counter.addOn{value: FEE}(1, 3);
        relay();
        cheats.assertEq(counter.totalOn(1), 3);
        cheats.assertEq(counter.total(), 0);
        selectShard(1);
        cheats.assertEq(counter.total(), 3);
    }

    function test_failsOverTheLimit() public {
        counter.addOn{value: FEE}(1, 11);
        Delivery memory call = relay()[0];
        cheats.assertFalse(call.success);
        cheats.assertEq(call.output, abi.encodeWithSelector(Counter.OverLimit.selector, 11, 10));
    }
}
