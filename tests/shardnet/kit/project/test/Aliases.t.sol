// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {INBOX} from "shardnet-kit/contracts/IInbox.sol";
import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";
import {Forge} from "shardnet-kit/contracts/testing/relay/Forge.sol";
import {Delivery, MessageKind, ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {Probe} from "../src/Probe.sol";

/// The coins of an alias. Unlike the comparison with a network, these tests also run under `--isolate`. A block holds one message.
contract AliasesTest is ShardTest {
    address constant OWNER = address(0xa11ce);
    address constant BOB = address(0xb0b);
    Probe probe;
    address ownersAlias;

    function setUp() external {
        startShards(2, 5, 1);
        probe = Probe(deployEverywhere(type(Probe).creationCode));
        ownersAlias = INBOX.aliasOf(0, OWNER);
        cheats.deal(OWNER, 11 ether);
    }

    function test_onlyTheCalleesPaymentIsRefunded() external {
        expectPayments(abi.encodeCall(Probe.payOrigin, (3 ether, 2 ether)), 4 ether, 3 ether);
    }

    function testFuzz_anUndonePaymentIsNotRefunded(bool isHalt) external {
        expectPayments(abi.encodeCall(Probe.regretPayment, (3 ether, isHalt)), 3 ether, 0);
    }

    function test_aFullBlockStillPaysTheOwner() external {
        selectShard(1);
        cheats.deal(ownersAlias, 7);
        selectShard(0);
        expectPayments(abi.encodeCall(Probe.run, (address(OUTBOX), 0, abi.encodeCall(OUTBOX.transfer, (0, BOB)))), 7, 0);
        (bool hasRoom,) = address(OUTBOX).call(abi.encodeCall(OUTBOX.transfer, (0, BOB)));
        cheats.assertFalse(hasRoom);
    }

    function test_theOwnersTransferTakesNoRoomInABlock() external {
        expectPayments(abi.encodeCall(Probe.payOrigin, (0, 1)), 2, 0);
        OUTBOX.transfer(0, BOB);
    }

    function test_anIsolatedCallThatPaysNoAliasLeavesTheTestsRecordingAlone() external {
        if (!Forge.isolatesCalls()) return;
        cheats.startStateDiffRecording();
        probe.bump();
        expectPayments(abi.encodeCall(Probe.note, ()), 0, 0);
        cheats.assertEq(cheats.stopAndReturnStateDiff()[1].account, address(probe));
    }

    /// Call Probe on shard 1 with ten coins and a fee of one. Check the wei that the owner gets, and the wei that join the refund.
    function expectPayments(bytes memory data, uint256 owned, uint256 change) private {
        cheats.prank(OWNER);
        OUTBOX.send{value: 11 ether}(1, address(probe), 10 ether, 200_000, BOB, data);
        Delivery[] memory deliveries = relay();
        Delivery memory last = deliveries[deliveries.length - 1];
        cheats.assertTrue(deliveries[0].success);
        cheats.assertTrue(owned == 0 || (last.kind == MessageKind.Transfer && last.sender == ownersAlias));
        cheats.assertEq(OWNER.balance, owned);
        selectShard(1);
        cheats.assertEq(BOB.balance, change + 1 ether - deliveries[0].gasUsed * 1 gwei);
        cheats.assertEq(ownersAlias.balance, 0);
    }
}
