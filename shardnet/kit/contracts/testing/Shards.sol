// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {OUTBOX} from "../IOutbox.sol";
import {Cheats, Log, cheats} from "./Cheats.sol";
import {Forge} from "./Forge.sol";
import {Genesis} from "./Genesis.sol";
import {Message, Messages} from "./Messages.sol";

struct Shard {
    /// The forge snapshot that holds the shard's state while another shard is selected.
    uint256 snapshot;
    uint256 baseFee;
    /// The number of its messages that have been queued so far, or that it had sent before `startShards`, as on a fork.
    uint256 queued;
}

/// All that must outlive a change of shard. It stays in memory while the relay works, and in storage while the test runs.
struct Network {
    Shard[] shards;
    uint32 selected;
    Message[] queue;
    /// The test contract's storage slots above `PLAIN_SLOTS` that were ever written.
    bytes32[] slots;
    /// The test's `startPrank`, which is suspended while the relay works.
    bool isPranking;
    address prankSender;
    address prankOrigin;
    /// The encoded `JobList` of `AdapterTest`, or nothing.
    bytes jobs;
}

/// Gives each shard a whole EVM state of its own, as a forge snapshot.
/// Restoring a snapshot would also reset the test contract's variables, so they are copied across.
library Shards {
    /// Stands for every shard in `oldest`.
    uint32 internal constant ANY = type(uint32).max;
    uint256 private constant SHARDS_MAX = 32;
    /// Slots that are always copied. Other slots are known from `record`, which forge-std's `deal` of tokens restarts.
    uint256 private constant PLAIN_SLOTS = 256;
    bytes32 private constant NETWORK_SLOT = keccak256("shardnet-kit.network");

    struct Stored { bytes network; }

    /// Create `count` shards as copies of the present state, and select shard 0.
    function start(uint32 count, uint32 rules, uint256 messagesPerBlock) internal {
        require(stored().network.length == 0, "startShards was already called: call it once, in setUp");
        require(count >= 1 && count <= SHARDS_MAX, "startShards takes 1 to 32 shards");
        require(messagesPerBlock >= 1 && messagesPerBlock <= Genesis.MESSAGES_PER_BLOCK_MAX, "startShards takes 1 to 4096 messages per block");
        Forge.showCalls(false);
        cheats.pauseGasMetering();
        Network memory network;
        network.shards = new Shard[](count);
        for (uint32 left = count; left > 0; left--) {
            uint32 shard = left - 1;
            Genesis.install(shard, count, rules, messagesPerBlock);
            network.shards[shard] = Shard(cheats.snapshotState(), Genesis.BASE_FEE, sentCount(count));
        }
        cheats.recordLogs();
        close(network);
    }

    /// Pause tracing, gas metering and any prank, and return the network. `close` must follow.
    function open() internal returns (Network memory network) {
        // A snapshot also restores the call depth.
        require(msg.sender.code.length == 0, "call the relay from the test function, not through an external call");
        Forge.showCalls(false);
        cheats.pauseGasMetering();
        require(stored().network.length != 0, "there are no shards yet: call startShards in setUp");
        network = abi.decode(stored().network, (Network));
        Cheats.CallerMode mode;
        (mode, network.prankSender, network.prankOrigin) = cheats.readCallers();
        network.isPranking = mode == Cheats.CallerMode.RecurrentPrank;
        cheats.stopPrank();
        // The optimizer may cache `block.basefee` across cheatcodes. Outbox quotes twice the base fee per unit of callback gas.
        network.shards[network.selected].baseFee = OUTBOX.quoteWithCallback(uint32(network.shards.length), 0, 1) / 2;
    }

    /// Store the network and return control to the test.
    function close(Network memory network) internal {
        noteWrites(network);
        stored().network = abi.encode(network);
        cheats.record();
        if (network.isPranking) cheats.startPrank(network.prankSender, network.prankOrigin);
        cheats.resumeGasMetering();
        Forge.showCalls(true);
    }

    /// Queue the messages that the selected shard has sent since the last call. Return all logs since then.
    function collect(Network memory network) internal returns (Log[] memory logs) {
        logs = cheats.getRecordedLogs();
        uint256 before = network.queue.length;
        network.queue = Messages.append(network.queue, logs, network.selected);
        Shard memory shard = network.shards[network.selected];
        shard.queued += network.queue.length - before;
        uint256 sent = sentCount(network.shards.length);
        require(shard.queued == sent, "the log of a message is lost: use takeLogs instead of recordLogs and getRecordedLogs");
    }

    /// Return the index in the queue of the oldest message from `source` to `destination`. Revert if there is none.
    function oldest(Network memory network, uint32 source, uint32 destination) internal pure returns (uint256 index) {
        require(network.queue.length != 0, "no message is pending: send one first, and call failMessage before relay");
        if (source == ANY && destination == ANY) return 0;
        for (; index < network.queue.length; index++) {
            if (network.queue[index].source == source && network.queue[index].destination == destination) return index;
        }
        revert("no message is pending from this source to this destination: check the two shards and their order");
    }

    /// Remove the oldest message from the queue and return it.
    function dequeue(Network memory network) internal pure returns (Message memory) {
        return dequeue(network, 0);
    }

    /// Remove the message at `index` from the queue and return it.
    function dequeue(Network memory network, uint256 index) internal pure returns (Message memory message) {
        Message[] memory queue = network.queue;
        message = queue[index];
        for (; index > 0; index--) queue[index] = queue[index - 1];
        // The array now starts one word later, so its length replaces the first element.
        assembly ("memory-safe") {
            mstore(add(queue, 32), sub(mload(queue), 1))
            queue := add(queue, 32)
        }
        network.queue = queue;
    }

    /// Save the selected shard's state and restore that of `shard`. Messages must have been collected.
    function select(Network memory network, uint32 shard) internal {
        require(shard < network.shards.length, "no such shard: pass a larger count to startShards");
        if (shard == network.selected) return;
        noteWrites(network);
        bytes32[] memory values = new bytes32[](PLAIN_SLOTS + network.slots.length);
        for (uint256 i; i < values.length; i++) {
            bytes32 slot = i < PLAIN_SLOTS ? bytes32(i) : network.slots[i - PLAIN_SLOTS];
            assembly ("memory-safe") { mstore(add(values, shl(5, add(i, 1))), sload(slot)) }
        }
        uint256 timestamp = cheats.getBlockTimestamp();
        network.shards[network.selected].snapshot = cheats.snapshotState();
        require(cheats.revertToState(network.shards[shard].snapshot), "a shard's state is lost: do not delete forge's snapshots");
        network.selected = shard;
        for (uint256 i; i < values.length; i++) {
            (bytes32 slot, bytes32 value) = (i < PLAIN_SLOTS ? bytes32(i) : network.slots[i - PLAIN_SLOTS], values[i]);
            assembly ("memory-safe") { if iszero(eq(sload(slot), value)) { sstore(slot, value) } }
        }
        cheats.record();
        cheats.warp(timestamp);
        cheats.chainId(Genesis.CHAIN_ID_BASE + shard);
        cheats.fee(network.shards[shard].baseFee);
    }

    /// Return the number of messages that the selected shard has ever sent to the first `count` shards.
    function sentCount(uint256 count) private view returns (uint256 sent) {
        for (uint256 destination; destination < count; destination++) sent += Messages.sentCount(destination);
    }

    /// Add the test contract's newly written slots to `network.slots`.
    function noteWrites(Network memory network) private view {
        (, bytes32[] memory writes) = cheats.accesses(address(this));
        uint256 count = network.slots.length;
        bytes32[] memory slots = new bytes32[](count + writes.length);
        for (uint256 i; i < count; i++) slots[i] = network.slots[i];
        for (uint256 i; i < writes.length; i++) {
            bool isKnown = uint256(writes[i]) < PLAIN_SLOTS;
            for (uint256 j; j < count && !isKnown; j++) isKnown = slots[j] == writes[i];
            if (!isKnown) slots[count++] = writes[i];
        }
        assembly ("memory-safe") { mstore(slots, count) }
        network.slots = slots;
    }

    function stored() private pure returns (Stored storage place) {
        bytes32 slot = NETWORK_SLOT;
        assembly ("memory-safe") { place.slot := slot }
    }
}
