// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {INBOX} from "shardnet-kit/contracts/IInbox.sol";
import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";
import {Delivery, ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";

interface OtherSnapshots {
    function snapshot() external returns (uint256);
    function revertTo(uint256 id) external returns (bool);
    function revertToAndDelete(uint256 id) external returns (bool);
    function revertToStateAndDelete(uint256 id) external returns (bool);
    function clearMockedCalls() external;
    function prank(address sender) external;
}

/// A snapshot holds all shards, the selected one, and the messages in flight.
contract SnapshotsTest is ShardTest {
    OtherSnapshots constant other = OtherSnapshots(address(cheats));
    address constant BOB = address(0xb0b);
    mapping(uint256 => uint256) entries;

    /// What a snapshot must restore. It stays in memory.
    struct Model { uint256 snapshot; uint32 selected; uint256[3] sent; }

    function setUp() external {
        startShards(3);
    }

    function relayAndRevert() external {
        relay();
        revert("undone");
    }

    function test_notIsolated_revertOfAPrankedCallToTheTestKeepsAllShards() external {
        OUTBOX.transfer{value: 1}(1, BOB);
        relay();
        OUTBOX.transfer{value: 2}(1, BOB);
        relay(0);
        other.prank(BOB);
        try this.relayAndRevert() {} catch Error(string memory reason) { cheats.assertEq(bytes(reason).length, bytes("undone").length); }
        cheats.assertEq(relay().length, 1);
        selectShard(1);
        cheats.assertEq(BOB.balance, 3);
    }

    /// Send, select, relay, take snapshots and revert to any of them, in a drawn order.
    function testFuzz_anyRevertKeepsTheMessagesInFlight(uint256 seed) external {
        Model memory model;
        bytes[] memory saved = new bytes[](40);
        uint256 count;
        for (uint256 step; step < saved.length; step++) {
            seed = uint256(keccak256(abi.encode(seed)));
            (uint256 action, uint32 pick) = (seed % 8, uint32(seed >> 8));
            if (action < 3) {
                uint32 to = (model.selected + 1 + pick % 2) % 3;
                OUTBOX.transfer{value: 1 + pick}(to, BOB);
                model.sent[to] += 1 + pick;
            } else if (action == 3) {
                selectShard(model.selected = pick % 3);
            } else if (action == 4) {
                relay(pick % 3);
            } else if (action == 5) {
                model.snapshot = cheats.snapshotState();
                saved[count++] = abi.encode(model);
            } else if (count != 0) {
                model = abi.decode(saved[pick % count], (Model));
                cheats.revertToState(model.snapshot);
            }
        }
        cheats.assertEq(INBOX.thisShard(), model.selected);
        relay();
        for (uint32 shard; shard < 3; shard++) {
            selectShard(shard);
            cheats.assertEq(BOB.balance, model.sent[shard]);
        }
    }

    function test_theOtherCheatcodesDoTheSame() external {
        selectShard(2);
        for (uint256 form; form < 3; form++) {
            OUTBOX.transfer{value: 1 + form}(1, BOB);
            uint256 id = other.snapshot();
            relay();
            selectShard(0);
            cheats.assertTrue(form == 0 ? other.revertTo(id) : form == 1 ? other.revertToAndDelete(id) : other.revertToStateAndDelete(id));
            Delivery[] memory again = relay();
            cheats.assertTrue(again.length == 1 && again[0].amount == 1 + form && again[0].source == 2);
        }
    }

    function test_anEntryWrittenBeforeTheSnapshotStaysShared() external {
        entries[1] = 7;
        uint256 id = cheats.snapshotState();
        relay();
        cheats.revertToState(id);
        selectShard(1);
        cheats.assertEq(entries[1], 7);
    }

    function test_clearingMocksLosesNoQueuedMessage() external {
        OUTBOX.transfer{value: 1}(1, BOB);
        selectShard(2);
        other.clearMockedCalls();
        cheats.assertEq(relay().length, 1);
    }
}
