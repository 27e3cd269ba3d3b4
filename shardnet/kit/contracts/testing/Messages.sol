// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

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

    /// Return the message of a `Sent` log of the shard `source`.
    function fromLog(Log memory log, uint32 source) internal pure returns (Message memory) {
        Payload memory payload = abi.decode(bytes.concat(bytes32(uint256(32)), log.data), (Payload));
        return Message(log.topics[1], source, uint32(uint256(log.topics[2])), payload);
    }

    /// Return whether a message only brings coins: a transfer or a refund.
    function isCredit(Message memory message) internal pure returns (bool) {
        return message.payload.kind == SentKind.Credit;
    }

    function isRefund(Message memory message) internal pure returns (bool) {
        return isCredit(message) && message.payload.sender == address(OUTBOX);
    }

    /// Return whether a call of `account` runs any code. It may be that of a delegate (EIP-7702).
    function runsCode(address account) internal view returns (bool) {
        bytes memory code = account.code;
        if (code.length == 23 && bytes3(code) == 0xef0100) code = address(bytes20(bytes23(code) << 24)).code;
        return code.length != 0;
    }

    /// Return whether `account` is one of Osaka's precompiles.
    function isPrecompile(address account) internal pure returns (bool) {
        return (account >= address(0x01) && account <= address(0x11)) || account == address(0x100);
    }

    /// Return the bytes of `data` from `start` up to `end`, or up to its end if it is shorter.
    function slice(bytes memory data, uint256 start, uint256 end) internal pure returns (bytes memory part) {
        part = new bytes((end < data.length ? end : data.length) - start);
        for (uint256 i; i < part.length; i++) part[i] = data[start + i];
    }
}
