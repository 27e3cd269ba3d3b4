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
    uint256 private constant TOTALS_SLOT = 3;

    /// Return the number of messages that the selected shard has ever sent to `destination`.
    function sentCount(uint256 destination) internal view returns (uint64) {
        return uint64(uint256(cheats.load(address(OUTBOX), bytes32(TOTALS_SLOT + destination))));
    }

    /// Return `queue` followed by the messages in `logs`, which the selected shard `source` emitted.
    function append(Message[] memory queue, Log[] memory logs, uint32 source) internal view returns (Message[] memory all) {
        all = new Message[](queue.length + logs.length);
        uint256 count;
        for (; count < queue.length; count++) all[count] = queue[count];
        for (uint256 i; i < logs.length; i++) {
            if (!isSent(logs[i]) || wasReverted(logs, i)) continue;
            Payload memory payload = abi.decode(bytes.concat(bytes32(uint256(32)), logs[i].data), (Payload));
            all[count++] = Message(logs[i].topics[1], source, uint32(uint256(logs[i].topics[2])), payload);
        }
        assembly ("memory-safe") { mstore(all, count) }
    }

    /// Return the bytes of `data` from `start` up to `end`, or up to its end if it is shorter.
    function slice(bytes memory data, uint256 start, uint256 end) internal pure returns (bytes memory part) {
        part = new bytes((end < data.length ? end : data.length) - start);
        for (uint256 i; i < part.length; i++) part[i] = data[start + i];
    }

    function isSent(Log memory log) private pure returns (bool) {
        return log.emitter == address(OUTBOX) && log.topics[0] == IOutbox.Sent.selector;
    }

    /// Forge also records the logs of reverted calls. The nonce of a reverted message is still unused, or a later message took it.
    function wasReverted(Log[] memory logs, uint256 index) private view returns (bool) {
        bytes32[] memory topics = logs[index].topics;
        if (uint256(topics[3]) >= sentCount(uint256(topics[2]))) return true;
        for (uint256 i = index + 1; i < logs.length; i++) {
            if (isSent(logs[i]) && logs[i].topics[2] == topics[2] && logs[i].topics[3] == topics[3]) return true;
        }
        return false;
    }
}
