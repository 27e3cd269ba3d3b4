// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";
import {Forge, ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {RelayMemo} from "shardnet-kit/contracts/testing/relay/RelayMemo.sol";
import {Box} from "./Support.sol";

contract Traveller is ShardTest {
    function goTo(uint32 shard) external { selectShard(shard); }
}

/// Forge 1.7.1 stands in for 1.8, whose recordings warm no slots.
contract Forges is ShardTest {
    function setUp() external { startShards(2); }

    function test_theProbeTellsColdSlotsFromWarmedOnes() external {
        cheats.pauseGasMetering();
        cheats.assertApproxEqAbs(Forge.firstReadGas(), 2100, 10);
        cheats.assertApproxEqAbs(Forge.firstReadGas(), 2100, 10);
        cheats.assertTrue(Forge.warmsRecordedSlots());
    }

    function test_theRelayAddsNoGasForSlotsThatForgePrices() external {
        if (Forge.isolatesCalls()) return;
        address box = deployEverywhere(type(Box).creationCode);
        uint256 added = gasOfARead(box);
        RelayMemo.setNumber("recorded read gas", 2106);
        cheats.assertEq(gasOfARead(box), added - 2000);
    }

    function gasOfARead(address box) private returns (uint256) {
        OUTBOX.send{value: 1 ether}(1, box, 0, 100_000, address(0xb0b), abi.encodeWithSignature("last()"));
        return relay()[0].gasUsed;
    }
}

contract Selection is ShardTest {
    function test_aHelperSelectsAShard() external {
        startShards(2);
        new Traveller().goTo(1);
    }
}
