// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {INBOX} from "shardnet-kit/contracts/IInbox.sol";
import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";
import {Delivery, Forge, ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {Ledger, Probe} from "../src/Probe.sol";

interface Blocks {
    function coinbase(address account) external;
    function prevrandao(bytes32 value) external;
}

uint256 constant ACTORS = 3;

/// No argument, variable or access shows these addresses and slots to the kit.
function actor(uint256 number) pure returns (address) { return address(uint160(uint256(slotOf(number)))); }
function slotOf(uint256 number) pure returns (bytes32) { return keccak256(abi.encode("actor", number % ACTORS)); }

contract Walker is ShardTest {
    Probe immutable probe;
    uint256[] seeds;
    Ledger[] ledgers;
    bytes32 public outcomes;
    uint256 public received;

    constructor(Probe probe_) { probe = probe_; }

    function history() external view returns (uint256[] memory, Ledger[] memory) { return (seeds, ledgers); }

    function walk(uint256 seed) external {
        seeds.push(seed);
        for (uint256 i; i < 4; i++) step(uint256(keccak256(abi.encode(seed, seeds.length, i))));
    }

    function leaveAndRevert(uint32 shard) external {
        selectShard(shard);
        cheats.deal(actor(shard), 7);
        revert("undone");
    }

    function accept() external {
        received++;
        cheats.deal(actor(received), received);
    }

    receive() external payable {}

    function step(uint256 seed) private {
        (uint256 kind, uint32 shard, uint256 value) = (seed % 16, uint32(seed >> 8) % 3, seed >> 240);
        uint32 other = (INBOX.thisShard() + 1 + shard % 2) % 3;
        cheats.deal(address(this), 10 ether);
        if (kind <= 1) selectShard(shard);
        if (kind == 2) cheats.deal(actor(value), value);
        if (kind == 3) cheats.store(address(probe), slotOf(value), bytes32(value));
        if (kind == 4) cheats.etch(actor(value + 1), value % 2 == 0 ? bytes("") : abi.encode(value));
        if (kind == 5) cheats.setNonce(actor(value), cheats.getNonce(actor(value)) + 1);
        if (kind == 6) probe.ask{value: 1 ether}(other, address(probe), abi.encodeCall(Probe.note, ()), 0, 100_000);
        if (kind == 7) OUTBOX.send{value: 1 ether}(other, address(this), 0, 100_000, actor(value), abi.encodeCall(this.accept, ()));
        if (kind == 8 || kind == 9) deliver(relay(1 + value % 3));
        if (kind == 10 && canFailMessage(MessageFailure(value % 2))) failMessage(MessageFailure(value % 2));
        if (kind == 11) changeBlock(value);
        if (kind == 12) ledgers.push(new Ledger());
        if (kind == 13) try this.leaveAndRevert(shard) {} catch { probe.bump(); }
        if (kind == 14) undoAVisit(shard);
        if (kind == 15 && value % 2 == 0) revert("undone");
    }

    function deliver(Delivery[] memory done) private {
        for (uint256 i; i < done.length; i++) {
            cheats.assertTrue(done[i].success);
            outcomes = keccak256(abi.encode(outcomes, done[i].kind, done[i].source, done[i].destination, done[i].to));
        }
    }

    function changeBlock(uint256 value) private {
        cheats.warp(cheats.getBlockTimestamp() + value);
        cheats.roll(1000 * seeds.length + value % 1000);
        Blocks(address(cheats)).coinbase(actor(value));
        Blocks(address(cheats)).prevrandao(bytes32(value));
    }

    function undoAVisit(uint32 shard) private {
        uint256 snapshot = cheats.snapshotState();
        selectShard(shard);
        relay(1);
        cheats.revertToState(snapshot);
        probe.bump();
    }
}

/// The fuzzer's separate calls must leave the same shards as the same calls in one test.
contract Replay is ShardTest {
    Probe probe;
    Walker walker;
    uint256 start;

    function setUp() external {
        startShards(3);
        probe = Probe(deployEverywhere(type(Probe).creationCode));
        for (uint32 shard; shard < 3; shard++) {
            selectShard(shard);
            cheats.fee(0); // Refunds would depend on which accounts are warm.
            cheats.etch(actor(shard), hex"00");
        }
        walker = new Walker{salt: 0}(probe);
        start = cheats.snapshotState();
    }

    function targetContracts() external view returns (address[] memory targets) {
        targets = new address[](1);
        targets[0] = address(walker);
    }

    struct Selectors { address account; bytes4[] selectors; }

    function targetSelectors() external view returns (Selectors[] memory targets) {
        targets = new Selectors[](1);
        targets[0] = Selectors(address(walker), new bytes4[](1));
        targets[0].selectors[0] = Walker.walk.selector;
    }

    function invariant_oneTestGivesTheSameShards() external {}

    function afterInvariant() external {
        (uint256[] memory seeds,) = walker.history();
        cheats.assertGt(seeds.length, 10);
        // There, a test cannot let a helper select shards.
        if (Forge.isolatesCalls()) return;
        bytes[] memory fuzzed = describe();
        cheats.revertToState(start);
        for (uint256 i; i < seeds.length; i++) walker.walk(seeds[i]);
        bytes[] memory replayed = describe();
        for (uint256 i; i < fuzzed.length; i++) cheats.assertEq(fuzzed[i], replayed[i]);
    }

    function blockValues() external view returns (bytes memory) {
        return abi.encode(block.number, block.timestamp, block.coinbase, block.prevrandao, block.chainid);
    }

    function describe() private returns (bytes[] memory parts) {
        (, Ledger[] memory ledgers) = walker.history();
        parts = new bytes[](3 * (ACTORS + 2) + 1);
        uint256 count;
        parts[count++] = abi.encode(walker.outcomes(), walker.received(), ledgers, relay().length);
        for (uint32 shard; shard < 3; shard++) {
            selectShard(shard);
            parts[count++] = bytes.concat(this.blockValues(), abi.encode(probe.count(), probe.ledger().cells(0), cheats.getNonce(address(walker))));
            for (uint256 i; i < ledgers.length; i++) parts[count] = abi.encodePacked(parts[count], address(ledgers[i]).code.length);
            count++;
            for (uint256 i; i < ACTORS; i++) {
                parts[count++] = abi.encode(actor(i).balance, actor(i).code, cheats.getNonce(actor(i)), cheats.load(address(probe), slotOf(i)));
            }
        }
    }
}
