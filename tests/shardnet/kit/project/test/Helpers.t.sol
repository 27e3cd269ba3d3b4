// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {INBOX} from "shardnet-kit/contracts/IInbox.sol";
import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";
import {ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {Probe} from "../src/Probe.sol";

address constant BOB = address(0xb0b);

contract Helper is ShardTest {
    mapping(uint256 => uint256) public relayed;

    function relayAt(uint256 depth) external returns (uint256) {
        return depth == 0 ? relayed[7] = relay().length : this.relayAt(depth - 1);
    }

    function goTo(uint32 shard) external { selectShard(shard); }

    function relayAndRevertOn(uint32 shard) external {
        relay();
        selectShard(shard);
        revert("undone");
    }

    function nothing() external pure {}

    function refuse() external pure { revert("refused"); }

    function relayAndSend() external payable {
        relay();
        OUTBOX.transfer{value: msg.value}(1, BOB);
    }
}

contract SelectsTooEarly is ShardTest {
    constructor() { selectShard(1); }
}

/// Contracts other than the test that use the relay.
contract HelpersTest is ShardTest {
    Helper early = new Helper();
    Helper helper;
    Probe probe;
    mapping(uint256 => uint256) entries;

    function setUp() external {
        startShards(3);
        probe = Probe(deployEverywhere(type(Probe).creationCode));
        helper = new Helper();
        probe.ask{value: 1 ether}(1, address(probe), abi.encodeCall(Probe.note, ()), 0, 100_000);
    }

    function testFuzz_aHelperRelaysAtAnyDepth(uint8 depth, bool isEarly) external {
        Helper chosen = isEarly ? early : helper;
        entries[1] = 5;
        cheats.assertEq(chosen.relayAt(depth % 4), 2);
        cheats.assertEq(probe.count(), 100);
        selectShard(1);
        cheats.assertEq(abi.encode(probe.count(), chosen.relayed(7), entries[1], relay().length), abi.encode(1, 2, 5, 0));
    }

    function test_aHelperReceivesMessages() external {
        relay();
        OUTBOX.send{value: 1 ether}(1, address(helper), 0, 100_000, BOB, abi.encodeCall(Helper.refuse, ()));
        cheats.assertEq(relay()[0].output, abi.encodeWithSignature("Error(string)", "refused"));
    }

    function test_aDeliveryPaysOnlyForTheHelpersOwnCode() external {
        relay();
        OUTBOX.send{value: 1 ether}(1, address(helper), 0, 100_000, BOB, abi.encodeCall(Helper.nothing, ()));
        cheats.assertLt(relay()[0].gasUsed, 25_000);
    }

    function test_theTestsPrankStaysOutsideTheHelper() external {
        cheats.deal(BOB, 3);
        cheats.startPrank(BOB);
        helper.relayAndSend{value: 1}();
        OUTBOX.transfer{value: 2}(1, BOB);
        cheats.assertEq(relay(1)[0].sender, address(helper));
        cheats.assertEq(relay(1)[0].sender, BOB);
    }

    function test_notIsolated_aHelperSelectsAShard() external {
        entries[1] = 5;
        helper.goTo(2);
        cheats.assertEq(abi.encode(INBOX.thisShard(), entries[1]), abi.encode(2, 5));
        cheats.assertEq(relay().length, 2);
        selectShard(0);
        cheats.assertEq(probe.count(), 100);
    }

    function test_notIsolated_aRevertUndoesAllShards() external {
        try helper.relayAndRevertOn(1) {} catch Error(string memory reason) {
            cheats.assertEq(reason, "undone");
        }
        cheats.assertEq(abi.encode(INBOX.thisShard(), probe.count()), abi.encode(0, 0));
        cheats.assertEq(relay().length, 2);
        selectShard(1);
        cheats.assertEq(probe.count(), 1);
    }

    function test_misuse_selectInAConstructor() external { new SelectsTooEarly(); }
}
