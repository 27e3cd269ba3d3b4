// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {IInbox, INBOX} from "shardnet-kit/contracts/IInbox.sol";
import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";
import {ShardApp} from "shardnet-kit/contracts/ShardApp.sol";
import {console} from "shardnet-kit/contracts/console.sol";
import {Delivery, MessageKind, ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {Picky, Probe} from "../src/Probe.sol";

/// The parts of the relay and of ShardApp that have no counterpart on a network.
contract RelayTest is ShardTest {
    address constant BOB = address(0xb0b);
    Probe probe;
    uint256 plain;
    mapping(uint256 => uint256) entries;

    function setUp() external {
        startShards(3);
        probe = Probe(deployEverywhere(type(Probe).creationCode));
        entries[1] = 11;
        OUTBOX.transfer{value: 5}(2, BOB);
    }

    function test_eachShardHasItsOwnState() external {
        cheats.deal(BOB, 1);
        address local = address(new Picky(2));
        selectShard(1);
        cheats.assertEq(INBOX.thisShard(), 1);
        cheats.assertEq(BOB.balance + local.code.length, 0);
        selectShard(0);
        cheats.assertEq(BOB.balance, 1);
        cheats.assertGt(local.code.length, 0);
    }

    function test_console() external pure {
        console.log("bid %d", 7);
        console.log("by", BOB);
        console.logInt(-1);
    }

    function test_expectsAnErrorByItsSelector() external {
        cheats.expectRevert(IInbox.NoMessage.selector);
        INBOX.messageSender();
    }

    function test_variablesAndTheClockAreShared() external {
        selectShard(1);
        (entries[2], entries[1]) = (entries[1] + 11, 0);
        cheats.warp(1000);
        selectShard(2);
        plain = 7;
        cheats.record(); // as forge-std's deal of tokens does
        selectShard(0);
        cheats.assertEq(abi.encode(plain, entries[1], entries[2], cheats.getBlockTimestamp()), abi.encode(7, 0, 22, 1000));
    }

    function testFuzz_deliversWhatSetUpSent(uint64 amount) external {
        selectShard(1);
        OUTBOX.transfer{value: amount}(2, BOB);
        cheats.assertEq(relay().length, 2);
        cheats.assertEq(relay().length, 0);
        cheats.assertEq(INBOX.thisShard(), 1);
        selectShard(2);
        cheats.assertEq(BOB.balance, uint256(amount) + 5);
    }

    function test_deliversStepByStep() external {
        probe.ask{value: 1 ether}(1, address(probe), abi.encodeCall(Probe.note, ()), 0, 100_000);
        cheats.assertTrue(relay(2)[1].kind == MessageKind.Call);
        cheats.assertEq(OUTBOX.awaitedBy(address(probe)), 1);
        cheats.assertTrue(relay(2)[0].kind == MessageKind.Result);
        cheats.assertEq(probe.count(), 100);
    }

    function test_recordsAFailedCallback() external {
        probe.ask{value: 1 ether}(1, address(probe), abi.encodeCall(Probe.note, ()), 0, 21_000);
        bytes32 id = relay()[1].id;
        cheats.assertEq(OUTBOX.failedCallback(id), keccak256(abi.encodePacked(id, true, uint256(1))));
    }

    function test_deliversInTheOrderOfSending() external {
        for (uint256 i = 1; i < 30; i++) OUTBOX.transfer{value: 5 + i}(uint32(1 + i % 2), BOB);
        Delivery[] memory deliveries = relay();
        for (uint256 i; i < 30; i++) cheats.assertEq(deliveries[i].amount, 5 + i);
    }

    /// A copy of the queue for each result would exceed forge's memory limit.
    function test_relaysAThousandCalls() external {
        for (uint256 i; i < 1000; i++) probe.ask{value: 0.01 ether}(1, address(probe), abi.encodeCall(Probe.note, ()), 0, 100_000);
        Delivery[] memory deliveries = relay(2001);
        cheats.assertTrue(deliveries[2000].kind == MessageKind.Result);
        cheats.assertEq(OUTBOX.awaitedBy(address(probe)), 0);
    }

    function test_keepsAPrankAndLogs() external {
        takeLogs();
        cheats.deal(BOB, 1);
        cheats.startPrank(BOB);
        relay();
        OUTBOX.transfer{value: 1}(1, BOB);
        cheats.assertEq(takeLogs().length, 1);
        cheats.assertEq(relay()[0].sender, BOB);
    }

    function test_deploysAgainOnlyWithoutASalt() external {
        cheats.assertEq(deployEverywhere(type(Probe).creationCode, 0), address(probe));
        cheats.assertTrue(deployEverywhere(type(Probe).creationCode) != address(probe));
    }

    function test_rejectsLocalCallers() external {
        cheats.expectRevert(abi.encodeWithSelector(ShardApp.NotInbox.selector, this));
        probe.onCrossShardResult(0, true, "");
        cheats.expectRevert(abi.encodeWithSelector(ShardApp.NotRemoteCall.selector, this));
        probe.twinOnly();
    }

    function test_rejectsALocalCallerWithATrustedAddress() external {
        cheats.expectRevert(abi.encodeWithSelector(ShardApp.NotRemoteCall.selector, this));
        probe.trusting(0, address(this));
    }

    // test_project.py expects these to fail, each with its own sentence.
    function test_misuse_lostLog() external { cheats.getRecordedLogs(); relay(); }
    function test_misuse_unknownShard() external { selectShard(3); }
    function test_misuse_secondStart() external { startShards(2); }
    function test_misuse_externalCall() external { this.test_deliversStepByStep(); }
    function test_misuse_constructor() external { deployEverywhere(bytes.concat(type(Picky).creationCode, abi.encode(1))); }
    function test_misuse_silentCreation() external { deployEverywhere(hex"5f5ffd"); }
    function test_misuse_noSupply() external { deployToken("Gold", "G", 0, address(this)); }
    function test_misuse_longSymbol() external { deployNft("Stones", "NINEBYTES", address(this)); }
    function test_misuse_lostOwner() external { deployEverywhere(type(OwnedByCreator).creationCode); }
    function test_misuse_lostSupply() external { deployEverywhere(type(HeldByCreator).creationCode); }
    function test_lossCanBeAllowed() external { deployEverywhere(type(OwnedByCreator).creationCode, 0, true); }
    function test_misuse_wrongShard() external { selectShard(1); Probe remote = new Probe{salt: 0}(); selectShard(0); remote.bump(); }
    function test_misuse_assertion() external { selectShard(1); cheats.assertEq(probe.count(), 1); }
}

/// A chain that has sent a message before `startShards`, like a fork, and a `setUp` that relays.
contract UsedChainTest is ShardTest {
    Probe probe;

    function setUp() external {
        cheats.store(address(OUTBOX), bytes32(uint256(4)), bytes32(uint256(7))); // seven messages to shard 1
        startShards(2);
        probe = Probe(deployEverywhere(type(Probe).creationCode));
        probe.bump();
        probe.ask{value: 1 ether}(1, address(probe), abi.encodeCall(Probe.note, ()), 0, 100_000);
        cheats.assertEq(relay().length, 2);
    }

    function test_keepsTheStorageThatTheRelayCooledInSetUp() external view {
        cheats.assertEq(probe.ledger().cells(0), 1);
        cheats.assertEq(probe.count(), 100);
    }
}

contract OwnedByCreator {
    address public owner = msg.sender;
}

contract HeldByCreator {
    mapping(address => uint256) public balanceOf;

    constructor() { balanceOf[msg.sender] = 1; }
}
