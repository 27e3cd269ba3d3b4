// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {ComposeOption, Drop, Options} from "../../../layerzero/Options.sol";
import {Origin} from "../../../layerzero/Types.sol";
import {Fields} from "../Fields.sol";
import {Attestations, Packet} from "../Interfaces.sol";

/// Return the id of the job that pays a message's native drops.
function dropsIdOf(bytes32 guid) pure returns (bytes32) {
    return keccak256(abi.encode(guid));
}

/// The bytes that travel to the other shard for one job: a head, the compose options, and a body.
/// The body is the application's message, or the list of its native drops. Storing a byte is expensive, so the fields are packed.
library Contents {
    using Fields for bytes;

    // The first byte holds these flags.
    uint8 internal constant IS_DROPS = 1;
    uint8 internal constant HAS_DROPS = 2;
    uint8 internal constant IS_ORDERED = 4;

    uint256 private constant NONCE_AT = 1;
    uint256 private constant SOURCE_AT = 9;
    uint256 private constant SENDER_AT = 13;
    uint256 private constant RECEIVER_AT = 33;
    uint256 private constant GAS_AT = 65;
    uint256 private constant VALUE_AT = 69;
    uint256 private constant VERIFIERS_AT = 85;
    uint256 private constant CONFIRMATIONS_AT = 86;
    uint256 private constant COMPOSE_COUNT_AT = 94;
    uint256 internal constant HEAD_BYTES = 95;
    /// A compose option is its index, gas and value.
    uint256 private constant COMPOSE_BYTES = 22;

    function ofMessage(Packet memory packet, Options memory options, Attestations memory paid) internal pure returns (bytes memory content) {
        uint8 flags = (options.isOrdered ? IS_ORDERED : 0) | (options.drops.length == 0 ? 0 : HAS_DROPS);
        content = start(flags, packet, options.gas, options.value);
        content = abi.encodePacked(content, paid.count, paid.confirmations, uint8(options.composes.length));
        for (uint256 i; i < options.composes.length; i++) {
            ComposeOption memory option = options.composes[i];
            content = abi.encodePacked(content, option.index, uint32(option.gas), uint128(option.value));
        }
        return bytes.concat(content, packet.message);
    }

    function ofDrops(Packet memory packet, Drop[] memory drops, uint256 jobGas, uint256 total) internal pure returns (bytes memory) {
        return bytes.concat(start(IS_DROPS, packet, jobGas, total), new bytes(HEAD_BYTES - VERIFIERS_AT), abi.encode(drops));
    }

    function has(bytes memory content, uint8 flag) internal pure returns (bool) {
        return uint8(content[0]) & flag != 0;
    }

    function origin(bytes memory content) internal pure returns (Origin memory) {
        return Origin(uint32(content.number(SOURCE_AT, 4)), bytes32(content.number(SENDER_AT, 20)), uint64(content.number(NONCE_AT, 8)));
    }

    function receiver(bytes memory content) internal pure returns (bytes32) {
        return bytes32(content.number(RECEIVER_AT, 32));
    }

    /// Return the receiver's last 20 bytes. LayerZero ignores the others.
    function app(bytes memory content) internal pure returns (address) {
        return address(uint160(uint256(receiver(content))));
    }

    function gas(bytes memory content) internal pure returns (uint64) {
        return uint64(content.number(GAS_AT, 4));
    }

    function value(bytes memory content) internal pure returns (uint256) {
        return content.number(VALUE_AT, 16);
    }

    function attestations(bytes memory content) internal pure returns (Attestations memory) {
        return Attestations(uint8(content[VERIFIERS_AT]), uint64(content.number(CONFIRMATIONS_AT, 8)));
    }

    function composeCount(bytes memory content) internal pure returns (uint256) {
        return uint8(content[COMPOSE_COUNT_AT]);
    }

    function compose(bytes memory content, uint256 position) internal pure returns (ComposeOption memory) {
        uint256 at = HEAD_BYTES + position * COMPOSE_BYTES;
        return ComposeOption(uint16(content.number(at, 2)), content.number(at + 2, 4), content.number(at + 6, 16));
    }

    function body(bytes memory content) internal pure returns (bytes memory) {
        uint256 at = HEAD_BYTES + composeCount(content) * COMPOSE_BYTES;
        return content.part(at, content.length - at);
    }

    function start(uint8 flags, Packet memory packet, uint256 jobGas, uint256 amount) private pure returns (bytes memory) {
        return abi.encodePacked(flags, packet.nonce, packet.srcEid, packet.sender, packet.receiver, uint32(jobGas), uint128(amount));
    }
}
