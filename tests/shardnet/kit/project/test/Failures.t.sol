// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {INBOX} from "shardnet-kit/contracts/IInbox.sol";
import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";
import {Genesis} from "shardnet-kit/contracts/testing/Genesis.sol";
import {Delivery, MessageKind, ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {Probe} from "../src/Probe.sol";

/// A forced failure equals a real one: a lack of gas in code that halts, or before protocol version 5, a skip after a rise of the base fee.
contract FailuresTest is ShardTest {
    address constant BOB = address(0xb0b);
    Probe probe;

    function setUp() external {
        startShards(3, rules());
        probe = Probe(deployEverywhere(type(Probe).creationCode));
    }

    function rules() internal pure virtual returns (uint32) { return Genesis.DEFAULT_RULES; }

    function testFuzz_aCall(bool isSkip, uint8 form, uint64 amount, uint16 gas, bytes calldata extra) external {
        bytes memory data = bytes.concat(abi.encodeCall(Probe.note, ()), extra);
        uint256 value = uint256(amount) + 0.001 ether;
        if (form % 3 == 0) probe.ask{value: value}(1, address(probe), data, amount, 100_000);
        else OUTBOX.send{value: value}(1, address(probe), amount, 100_000 + uint64(gas), form % 3 == 1 ? BOB : address(probe), data);
        compare(1, isSkip && rules() < 5);
    }

    function testFuzz_aCallback(bool isSkip, bool isRefused, uint64 amount, uint16 gas) external {
        bytes memory data = isRefused ? abi.encodeCall(Probe.refuse, ("no")) : abi.encodeCall(Probe.note, ());
        probe.ask{value: uint256(amount) + 0.01 ether}(1, address(probe), data, amount, 100_000 + uint64(gas));
        bytes32 id = relay(1)[0].id;
        // With --isolate a callback has no price, so no base fee skips it under any version.
        (,,, uint256 escrow,) = OUTBOX.awaitedCallback(id);
        if (!isSkip || (escrow != 0 && rules() < 5)) compare(0, isSkip);
        else cheats.assertEq(failMessage(MessageFailure.Skip).gasUsed, 21_000);
        cheats.assertTrue(OUTBOX.failedCallback(id) != 0 && probe.count() == 0);
    }

    function test_aimsAtOneChannel() external {
        OUTBOX.transfer{value: 1}(2, BOB);
        bytes32 first = OUTBOX.send{value: 1 ether}(1, BOB, 0, 50_000, BOB, "");
        OUTBOX.transfer{value: 2}(1, BOB);
        cheats.assertEq(failMessage(0, 1, MessageFailure.Skip).id, first);
        cheats.assertEq(INBOX.thisShard(), 0);
        Delivery[] memory rest = relay();
        cheats.assertTrue(rest.length == 3 && rest[0].amount == 1 && rest[1].amount == 2 && rest[2].kind == MessageKind.Refund);
        cheats.assertEq(BOB.balance, 1 ether);
    }

    function test_misuse_failNothing() external { failMessage(MessageFailure.Skip); }
    function test_misuse_failEmptyChannel() external { OUTBOX.transfer{value: 1}(1, BOB); failMessage(1, 0, MessageFailure.Skip); }
    function test_misuse_failTransfer() external { OUTBOX.transfer{value: 1}(1, BOB); failMessage(MessageFailure.Skip); }

    function test_misuse_failRefund() external {
        OUTBOX.send{value: 1 ether}(1, BOB, 0, 50_000, BOB, "");
        failMessage(MessageFailure.Skip);
        failMessage(MessageFailure.Skip);
    }

    function test_misuse_failWithoutCode() external {
        OUTBOX.send{value: 1 ether}(1, BOB, 0, 50_000, BOB, "");
        failMessage(MessageFailure.OutOfGas);
    }

    /// Fail the next message, which goes to `shard`, first really and then by force.
    function compare(uint32 shard, bool isSkip) private {
        selectShard(shard);
        uint256 snapshot = cheats.snapshotState();
        bytes memory code = address(probe).code;
        if (isSkip) cheats.fee(10_000 gwei);
        else cheats.etch(address(probe), hex"5f5f1952"); // Writes to the end of memory.
        Delivery memory real = relay(1)[0];
        cheats.fee(1 gwei);
        cheats.etch(address(probe), code);
        bytes memory expected = outcome(real);
        cheats.revertToState(snapshot);
        cheats.assertFalse(real.success);
        cheats.assertEq(outcome(failMessage(isSkip ? MessageFailure.Skip : MessageFailure.OutOfGas)), expected);
    }

    /// Relay the rest. Return all deliveries, and the balances and counters of two shards.
    function outcome(Delivery memory failed) private returns (bytes memory seen) {
        seen = abi.encode(failed, relay());
        for (uint32 left = 2; left > 0; left--) {
            selectShard(left - 1);
            seen = abi.encode(seen, BOB.balance, address(probe).balance, address(this).balance, address(OUTBOX).balance);
            seen = abi.encode(seen, INBOX.aliasOf(0, address(probe)).balance, probe.count(), OUTBOX.awaitedBy(address(probe)));
        }
    }
}

contract FailuresUnderRules3Test is FailuresTest {
    function rules() internal pure override returns (uint32) { return 3; }
}
