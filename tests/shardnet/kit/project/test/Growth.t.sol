// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";
import {Delivery, ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";

address constant BOB = address(0xb0b);

contract Relayer is ShardTest {
    function relayTwice() external payable {
        relay();
        OUTBOX.transfer{value: msg.value}(1, BOB);
        relay();
    }
}

/// Is no helper, so only the EVM undoes its call.
contract Regretter {
    function relayAndRevert(Relayer relayer) external payable {
        relayer.relayTwice{value: msg.value}();
        revert("undone");
    }
}

/// A step of the relay costs the same, however many messages are pending or have been delivered.
contract GrowthTest is ShardTest {
    Relayer relayer = new Relayer();

    function setUp() external {
        startShards(3);
    }

    function test_relaysLeaveOneSnapshotForEachShard() external {
        for (uint256 i; i < 10; i++) {
            sendCall(uint32(1 + i % 2), 0);
            cheats.assertEq(relay().length, 1);
        }
        uint256 alive;
        for (uint256 id = cheats.snapshotState(); id > 0; id--) if (cheats.deleteStateSnapshot(id - 1)) alive++;
        cheats.assertEq(alive, 3);
    }

    function test_aStepTakesNoMoreMemoryWithALongQueue() external {
        cheats.assertEq(memoryOfAStep(4), memoryOfAStep(40));
    }

    function test_aRelayTakesOnlyTheMemoryOfItsOutcomes() external {
        for (uint256 i; i < 10; i++) sendCall(1, 0);
        uint256 size;
        assembly { size := mload(0x40) }
        relay();
        assembly { size := sub(mload(0x40), size) }
        cheats.assertLt(size, 10 * 1024);
    }

    function test_failedMessagesLeaveTheOthersInOrder() external {
        uint32[7] memory destinations = [uint32(1), 2, 2, 1, 2, 1, 2];
        for (uint256 i; i < destinations.length; i++) sendCall(destinations[i], i);
        for (uint256 i = 1; i <= 2; i++) cheats.assertEq(failMessage(0, 2, MessageFailure.Skip).amount, i);
        selectShard(1);
        cheats.assertTrue(canFailMessage(0, 2, MessageFailure.Skip));
        Delivery[] memory rest = relay(5);
        uint8[5] memory amounts = [0, 3, 4, 5, 6];
        for (uint256 i; i < amounts.length; i++) cheats.assertEq(rest[i].amount, amounts[i]);
    }

    function test_aCallersRevertBringsBackTheShardsAndTheQueue() external {
        OUTBOX.transfer{value: 1}(1, BOB);
        relay();
        OUTBOX.transfer{value: 2}(1, BOB);
        relay(0);
        Regretter regretter = new Regretter();
        cheats.expectRevert("undone");
        regretter.relayAndRevert{value: 4}(relayer);
        cheats.assertEq(relay().length, 1);
        selectShard(1);
        cheats.assertEq(BOB.balance, 3);
    }

    /// Return the bytes of memory that one step of each kind takes with `count` pending calls. The EVM never frees them.
    function memoryOfAStep(uint256 count) private returns (uint256 size) {
        for (uint256 i; i < count; i++) sendCall(i < count / 2 ? 1 : 2, 0);
        relay(0);
        assembly { size := mload(0x40) }
        relay(1);
        failMessage(0, 2, MessageFailure.Skip);
        selectShard(1);
        selectShard(0);
        assembly { size := sub(mload(0x40), size) }
        relay();
    }

    function sendCall(uint32 shard, uint256 amount) private {
        OUTBOX.send{value: 0.01 ether}(shard, BOB, amount, 50_000, BOB, "");
    }
}
