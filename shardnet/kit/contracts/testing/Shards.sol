// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {OUTBOX} from "../IOutbox.sol";
import {Cheats, Log, cheats} from "./Cheats.sol";
import {Forge} from "./relay/Forge.sol";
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
    /// The number of messages that fit behind `queue` in memory.
    uint256 room;
    /// The slots of arrays and mappings that the test contract or a helper has ever written.
    bytes32[] slots;
    /// The test's `startPrank`, which is suspended while the relay works.
    bool isPranking;
    address prankSender;
    address prankOrigin;
    /// The encoded `JobList` of `AdapterTest`, or nothing.
    bytes jobs;
}

/// Gives each shard a whole EVM state of its own, as a forge snapshot.
/// Restoring a snapshot would also reset the variables of the test contract and its helpers, so they are copied across.
library Shards {
    /// Stands for every shard in `oldest` and `find`.
    uint32 internal constant ANY = type(uint32).max;
    uint256 private constant SHARDS_MAX = 32;
    bytes32 private constant NETWORK_SLOT = keccak256("shardnet-kit.network");

    struct Stored { bytes network; }

    /// Create `count` shards as copies of the present state, and select shard 0.
    function start(uint32 count, uint32 rules, uint256 messagesPerBlock, bool isStrict) internal {
        Forge.showCalls(false);
        Forge.setBusy(true);
        require(Forge.test() == address(0), "startShards was already called: call it once, in setUp");
        require(count >= 1 && count <= SHARDS_MAX, "startShards takes 1 to 32 shards");
        require(messagesPerBlock >= 1 && messagesPerBlock <= Genesis.MESSAGES_PER_BLOCK_MAX, "startShards takes 1 to 4096 messages per block");
        cheats.pauseGasMetering();
        Forge.start(count, isStrict);
        Network memory network;
        network.shards = new Shard[](count);
        for (uint32 left = count; left > 0; left--) {
            uint32 shard = left - 1;
            Genesis.install(shard, count, rules, messagesPerBlock);
            network.shards[shard] = Shard(Forge.firstSnapshot(), Genesis.BASE_FEE, sentCount(count));
        }
        cheats.recordLogs();
        close(network);
    }

    /// Pause tracing, gas metering and any prank, and return the network. `close` must follow.
    function open() internal returns (Network memory network) {
        Forge.showCalls(false);
        cheats.pauseGasMetering();
        (Cheats.CallerMode mode, address sender, address origin) = cheats.readCallers();
        cheats.stopPrank();
        Forge.setBusy(true);
        address test = Forge.test();
        require(test != address(0), "there are no shards yet: call startShards in setUp");
        Forge.checkCaller();
        network = abi.decode(address(this) == test ? stored().network : Forge.loadNetwork(), (Network));
        network.room = 0;
        network.prankSender = sender;
        network.prankOrigin = origin;
        network.isPranking = mode == Cheats.CallerMode.RecurrentPrank && (address(this) == test || !isPrankOf(sender));
        // The optimizer may cache `block.basefee` across cheatcodes. Outbox quotes twice the base fee per unit of callback gas.
        network.shards[network.selected].baseFee = OUTBOX.quoteWithCallback(uint32(network.shards.length), 0, 1) / 2;
    }

    /// Store the network and return control to the test.
    function close(Network memory network) internal {
        closeUnseen(network);
        Forge.showCalls(true);
    }

    /// Do what `close` does, but leave tracing paused.
    function closeUnseen(Network memory network) internal {
        network.slots = Forge.writtenSlots(network.slots);
        if (address(this) == Forge.test()) stored().network = abi.encode(network);
        else Forge.storeNetwork(abi.encode(network));
        cheats.record();
        Forge.setBusy(false);
        if (address(this) != Forge.test()) cheats.stopPrank();
        if (network.isPranking) cheats.startPrank(network.prankSender, network.prankOrigin);
        cheats.resumeGasMetering();
    }

    /// Queue the messages that the selected shard has sent since the last call. Return all logs since then.
    function collect(Network memory network) internal returns (Log[] memory logs) {
        logs = cheats.getRecordedLogs();
        Shard memory shard = network.shards[network.selected];
        uint256 sent = sentCount(network.shards.length);
        Log[] memory sentLogs = Forge.sentLogs(logs, network.shards.length, sent - shard.queued);
        for (uint256 i; i < sentLogs.length; i++) enqueue(network, Messages.fromLog(sentLogs[i], network.selected));
        shard.queued = sent;
    }

    /// Return the index in the queue of the oldest message from `source` to `destination`. Revert if there is none.
    function oldest(Network memory network, uint32 source, uint32 destination) internal pure returns (uint256 index) {
        require(network.queue.length != 0, "no message is pending: send one first, and call failMessage before relay");
        index = find(network, source, destination, 0);
        require(
            index < network.queue.length,
            "no message is pending from this source to this destination: check the two shards and their order"
        );
    }

    /// Return the index of the first message from `source` to `destination` at or after `first`, or the length of the queue.
    function find(Network memory network, uint32 source, uint32 destination, uint256 first) internal pure returns (uint256 index) {
        if (source == ANY && destination == ANY) return first;
        for (index = first; index < network.queue.length; index++) {
            if (network.queue[index].source == source && network.queue[index].destination == destination) break;
        }
    }

    /// Return whether there is a message at `index` that can be skipped, or else run out of gas.
    function canFail(Network memory network, uint256 index, bool isOutOfGas) internal returns (bool isPossible) {
        if (index == network.queue.length || Messages.isCredit(network.queue[index])) return false;
        if (!isOutOfGas) return true;
        uint32 selected = network.selected;
        select(network, network.queue[index].destination);
        isPossible = Messages.runsCode(network.queue[index].payload.to);
        select(network, selected);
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
        uint256 timestamp = cheats.getBlockTimestamp();
        (network.shards[network.selected].snapshot, network.slots) = Forge.switchTo(shard, network.shards[shard].snapshot, network.slots);
        network.selected = shard;
        cheats.record();
        cheats.warp(timestamp);
        cheats.chainId(Genesis.CHAIN_ID_BASE + shard);
        cheats.fee(network.shards[shard].baseFee);
    }

    /// Set a slot of the selected shard.
    function store(address account, bytes32 slot, bytes32 value) internal {
        Forge.store(account, slot, value);
    }

    /// Add a message to the end of the queue. The EVM never frees memory, so a full queue doubles instead of growing by one.
    function enqueue(Network memory network, Message memory message) private pure {
        Message[] memory queue = network.queue;
        uint256 length = queue.length;
        if (network.room == 0) {
            network.room = length + 1;
            Message[] memory larger = new Message[](length + network.room);
            for (uint256 i; i < length; i++) larger[i] = queue[i];
            queue = larger;
        }
        assembly ("memory-safe") { mstore(queue, add(length, 1)) }
        queue[length] = message;
        network.queue = queue;
        network.room--;
    }

    /// Return the number of messages that the selected shard has ever sent to the first `count` shards.
    function sentCount(uint256 count) private view returns (uint256 sent) {
        for (uint256 destination; destination < count; destination++) sent += Messages.sentCount(destination);
    }

    /// Return whether a `startPrank` of `sender` is still active after `stopPrank`. It is then that of a helper's caller.
    function isPrankOf(address sender) private view returns (bool) {
        (Cheats.CallerMode mode, address pranked,) = cheats.readCallers();
        return mode == Cheats.CallerMode.RecurrentPrank && pranked == sender;
    }

    function stored() internal pure returns (Stored storage place) {
        bytes32 slot = NETWORK_SLOT;
        assembly ("memory-safe") { place.slot := slot }
    }
}
