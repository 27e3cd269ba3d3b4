// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";
import {IShardToken, ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {Counter} from "../src/Counter.sol";
import {calls} from "./Support.sol";

address constant ALICE = address(0xa11ce);

interface Burnable {
    function crosschainBurn(address holder, uint256 amount) external;
}

contract TokenHabits is ShardTest {
    IShardToken token;

    function setUp() external {
        startShards(2);
        token = deployToken("Gold", "GLD", 1000, ALICE);
        cheats.deal(ALICE, 10 ether);
    }

    function test_broadcast() external {
        calls.startBroadcast(ALICE);
        token.sendTo{value: 0.1 ether}(1, ALICE, 5);
        calls.stopBroadcast();
        relay();
        selectShard(1);
        cheats.assertEq(token.balanceOf(ALICE), 5);
    }

    function test_expectedRevertsAndEventsOfAToken() external {
        cheats.startPrank(ALICE);
        cheats.expectRevert(abi.encodeWithSelector(IShardToken.ERC20InsufficientBalance.selector, ALICE, 1000, 5000));
        token.sendTo{value: 0.1 ether}(1, ALICE, 5000);
        cheats.expectRevert();
        Burnable(address(token)).crosschainBurn(ALICE, 1);
        cheats.expectEmit();
        emit IShardToken.Transfer(ALICE, address(0), 5);
        token.sendTo{value: 0.1 ether}(1, ALICE, 5);
    }

    function test_notIsolated_expectedBurn() external {
        calls.expectCall(address(token), abi.encodeCall(Burnable.crosschainBurn, (ALICE, 1)), 1);
        cheats.prank(address(token));
        Burnable(address(token)).crosschainBurn(ALICE, 1);
    }
}

/// Starts its shards in the constructor.
contract RelayHabits is ShardTest {
    Counter counter;

    constructor() {
        startShards(2);
        counter = Counter(deployEverywhere(bytes.concat(type(Counter).creationCode, abi.encode(1000))));
    }

    function test_clearedMocksWithMessages() external {
        counter.addOn{value: 0.01 ether}(1, 3);
        calls.clearMockedCalls();
        relay(1);
        calls.clearMockedCalls();
        relay();
        cheats.assertEq(counter.totalOn(1), 3);
    }

    function test_mockedOutbox() external {
        calls.mockCall(address(OUTBOX), abi.encodeWithSelector(OUTBOX.quote.selector), abi.encode(1));
        counter.addOn{value: 0.01 ether}(1, 3);
        cheats.assertGt(relay()[0].logs.length, 0);
    }

    function test_snapshot() external {
        uint256 snapshot = cheats.snapshotState();
        counter.addOn{value: 0.01 ether}(1, 3);
        relay();
        cheats.revertToState(snapshot);
        selectShard(1);
        cheats.assertEq(counter.total(), 0);
    }

    function test_manyMessagesAndRounds() external {
        for (uint256 i; i < 140; i++) {
            counter.addOn{value: 0.01 ether}(1, 1);
            if (i >= 100) relay();
        }
        cheats.assertEq(counter.totalOn(1), 140);
    }

    function test_prankedCallOfItself() external {
        cheats.prank(ALICE);
        this.readLogs();
    }

    function readLogs() external { takeLogs(); }

    receive() external payable {}
}
