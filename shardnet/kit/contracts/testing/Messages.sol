// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {IOutbox, OUTBOX} from "../IOutbox.sol";
import {Log, cheats} from "./Cheats.sol";

/// A message, as Outbox's `Sent` event describes it.
struct Message {
    bytes32 id;
    uint32 source;
    uint32 destination;
    Payload payload;
}

/// The fields of `Sent` that are not indexed.
struct Payload {
    SentKind kind;
    address sender;
    address to;
    uint256 amount;
    uint64 gasLimit;
    uint256 fee;
    address refundTo;
    bytes data;
}

enum SentKind { Credit, Call, CallRefundThere, CallWithCallback, Result }

/// Reads messages from forge's recorded logs.
library Messages {
    uint256 private constant CHANNELS = 64;
    uint256 private constant TOTALS_SLOT = 3;

    /// Return the number of messages that the selected shard has ever sent to `destination`.
    function sentCount(uint256 destination) internal view returns (uint64) {
        return uint64(uint256(cheats.load(address(OUTBOX), bytes32(TOTALS_SLOT + destination))));
    }

    /// Return `queue` followed by the messages in `logs`, which the selected shard `source` emitted.
    function append(Message[] memory queue, Log[] memory logs, uint32 source) internal view returns (Message[] memory all) {
        // Forge also records the logs of reverted calls. Read backwards, a channel's real messages count down from its last nonce.
        uint256[CHANNELS] memory found;
        Message[] memory newestFirst = new Message[](logs.length);
        uint256 count;
        for (uint256 i = logs.length; i > 0; i--) {
            Log memory log = logs[i - 1];
            if (log.emitter != address(OUTBOX) || log.topics[0] != IOutbox.Sent.selector) continue;
            uint32 destination = uint32(uint256(log.topics[2]));
            if (uint256(log.topics[3]) + found[destination] + 1 != sentCount(destination)) continue;
            found[destination]++;
            Payload memory payload = abi.decode(bytes.concat(bytes32(uint256(32)), log.data), (Payload));
            newestFirst[count++] = Message(log.topics[1], source, destination, payload);
        }
        if (count == 0) return queue;
        all = new Message[](queue.length + count);
        for (uint256 i; i < all.length; i++) all[i] = i < queue.length ? queue[i] : newestFirst[all.length - 1 - i];
    }

    /// Return whether a message only brings coins: a transfer or a refund.
    function isCredit(Message memory message) internal pure returns (bool) {
        return message.payload.kind == SentKind.Credit;
    }

    function isRefund(Message memory message) internal pure returns (bool) {
        return isCredit(message) && message.payload.sender == address(OUTBOX);
    }

    /// Return the bytes of `data` from `start` up to `end`, or up to its end if it is shorter.
    function slice(bytes memory data, uint256 start, uint256 end) internal pure returns (bytes memory part) {
        part = new bytes((end < data.length ? end : data.length) - start);
        for (uint256 i; i < part.length; i++) part[i] = data[start + i];
    }
}
