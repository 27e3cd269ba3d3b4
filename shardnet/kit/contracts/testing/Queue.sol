// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {cheats} from "./Cheats.sol";
import {Message} from "./Messages.sol";

using Queues for Queue global;

/// The messages in flight, in the order of sending. Each has a position, which it keeps until it is taken.
struct Queue {
    /// The position of the oldest pending message, and that of the next new one.
    uint256 first;
    uint256 end;
    /// For each shard but the selected one, the position up to which its state has the messages.
    uint256[] copied;
    /// One for each channel of which a message was taken ahead of older ones.
    Cursor[] cursors;
}

/// All messages of `channel` before `position` have been taken.
struct Cursor { uint256 channel; uint256 position; }

/// Stores each message as the code of an account, so that a step of the relay reads only the messages that it uses.
/// In the state, messages follow snapshots and reverts, and outlive `clearMockedCalls`. Each is copied to another shard at most once.
library Queues {
    /// As both source and destination, this stands for every channel.
    uint32 internal constant ANY = type(uint32).max;
    /// The address of a message is this prefix, followed by its position in 32 bits.
    uint128 private constant PREFIX = uint128(uint256(keccak256("shardnet-kit.queue")));

    function isEmpty(Queue memory queue) internal pure returns (bool) {
        return queue.first == queue.end;
    }

    /// Return the message at `position`, which must be from `first` up to `end`.
    function read(Queue memory, uint256 position) internal view returns (Message memory) {
        return abi.decode(accountOf(position).code, (Message));
    }

    function push(Queue memory queue, Message memory message) internal {
        cheats.etch(accountOf(queue.end++), abi.encode(message));
    }

    /// Remove the message at `position`, which must be the oldest of its channel, and return it.
    function take(Queue memory queue, uint256 position) internal view returns (Message memory message) {
        message = read(queue, position);
        if (position == queue.first) queue.first = findFrom(queue, ANY, ANY, position + 1);
        else setCursor(queue, channelAt(position), position + 1);
    }

    /// Let an empty queue reuse its accounts, which keeps the state and each snapshot small.
    /// Only a call that cannot be reverted may do this, because a revert of `etch` does not restore an account's earlier code.
    function rewind(Queue memory queue) internal pure {
        if (!isEmpty(queue)) return;
        delete queue.first;
        delete queue.end;
        delete queue.cursors;
        forgetCopies(queue);
    }

    /// Return the position of the oldest message from `source` to `destination`. Revert if there is none.
    function oldest(Queue memory queue, uint32 source, uint32 destination) internal view returns (uint256 position) {
        require(!isEmpty(queue), "no message is pending: send one first, and call failMessage before relay");
        position = find(queue, source, destination);
        require(position < queue.end, "no message is pending from this source to this destination: check the two shards and their order");
    }

    /// Return the position of the oldest message from `source` to `destination`, or `end`.
    function find(Queue memory queue, uint32 source, uint32 destination) internal view returns (uint256) {
        uint256 cursor = cursorOf(queue, channelOf(source, destination));
        return findFrom(queue, source, destination, cursor > queue.first ? cursor : queue.first);
    }

    /// Return the position of the first pending message from `source` to `destination` at or after `start`, or `end`.
    function findFrom(Queue memory queue, uint32 source, uint32 destination, uint256 start) internal view returns (uint256 position) {
        uint256 wanted = channelOf(source, destination);
        for (position = start; position < queue.end; position++) {
            uint256 channel = channelAt(position);
            if ((wanted == channel || wanted == channelOf(ANY, ANY)) && position >= cursorOf(queue, channel)) break;
        }
    }

    /// Record a change from the shard `from` to `to`. Return the position from which `to` lacks the messages.
    function move(Queue memory queue, uint32 from, uint32 to) internal pure returns (uint256) {
        queue.copied[from] = queue.end;
        return queue.copied[to] > queue.first ? queue.copied[to] : queue.first;
    }

    /// Record that only the selected shard has the messages.
    function forgetCopies(Queue memory queue) internal pure {
        for (uint256 shard; shard < queue.copied.length; shard++) queue.copied[shard] = 0;
    }

    /// Return the selected shard's encoded messages from `start` up to `end`.
    function load(uint256 start, uint256 end) internal view returns (bytes[] memory messages) {
        messages = new bytes[](end - start);
        for (uint256 i; i < messages.length; i++) messages[i] = accountOf(start + i).code;
    }

    /// Write the result of `load` to the selected shard.
    function store(uint256 start, bytes[] memory messages) internal {
        for (uint256 i; i < messages.length; i++) cheats.etch(accountOf(start + i), messages[i]);
    }

    function isMessageAccount(address account) internal pure returns (bool) {
        return uint160(account) >> 32 == PREFIX;
    }

    function accountOf(uint256 position) private pure returns (address) {
        return address(uint160(PREFIX) << 32 | uint32(position));
    }

    function channelOf(uint256 source, uint256 destination) private pure returns (uint256) {
        return source << 32 | destination;
    }

    /// Return the channel of the message at `position`. Decoding the message would take memory, which the EVM never frees.
    function channelAt(uint256 position) private view returns (uint256) {
        address account = accountOf(position);
        uint256 source;
        uint256 destination;
        assembly ("memory-safe") {
            extcodecopy(account, 0, 64, 64) // They follow the struct's offset and the id.
            source := mload(0)
            destination := mload(32)
        }
        return channelOf(source, destination);
    }

    function cursorOf(Queue memory queue, uint256 channel) private pure returns (uint256) {
        for (uint256 i; i < queue.cursors.length; i++) if (queue.cursors[i].channel == channel) return queue.cursors[i].position;
        return 0;
    }

    function setCursor(Queue memory queue, uint256 channel, uint256 position) private pure {
        Cursor[] memory earlier = queue.cursors;
        uint256 index;
        while (index < earlier.length && earlier[index].channel != channel) index++;
        if (index == earlier.length) {
            queue.cursors = new Cursor[](index + 1);
            for (uint256 i; i < index; i++) queue.cursors[i] = earlier[i];
        }
        queue.cursors[index] = Cursor(channel, position);
    }
}
