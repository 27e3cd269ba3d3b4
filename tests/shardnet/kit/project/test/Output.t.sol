// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {Delivery, ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {Probe} from "../src/Probe.sol";

/// Callbacks that reach a second contract. test_project.py reads their traces and their gas report.
contract OutputTest is ShardTest {
    Probe probe;

    function setUp() external {
        startShards(3);
        probe = Probe(deployEverywhere(type(Probe).creationCode));
    }

    function test_callbackSucceeds() external {
        probe.bumpAndAsk{value: 1 ether}(100_000);
        Delivery memory result = relay()[1];
        cheats.assertTrue(result.success);
        // A network charges about this much.
        cheats.assertApproxEqAbs(result.gasUsed, 46_000, 3000);
    }

    function test_callbackLacksGasForColdStorage() external {
        probe.bumpAndAsk{value: 1 ether}(35_000);
        Delivery memory result = relay()[1];
        cheats.assertFalse(result.success);
        // A caller keeps a 64th of its gas when an inner call runs out.
        cheats.assertApproxEqAbs(result.gasUsed, 35_000, 400);
    }

    function test_callThatRunsOutOfGasPaysForAllOfIt() external {
        probe.tell{value: 1 ether}(1, address(probe), abi.encodeCall(Probe.spin, ()), 0);
        cheats.assertApproxEqAbs(relay()[0].gasUsed, 200_000, 2300);
    }
}
