// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

// A message is its version (1 byte), nonce (4), origin (4), sender (32), destination (4), recipient (32) and body.
uint256 constant ORIGIN_AT = 5;
uint256 constant SENDER_AT = 9;
uint256 constant DESTINATION_AT = 41;
uint256 constant RECIPIENT_AT = 45;
uint256 constant BODY_AT = 77;

// Hook metadata is its variant (2 bytes), a value (32), the gas (32) and a refund address (20). An incomplete field counts as missing.
uint256 constant GAS_AT = 34;
uint256 constant REFUND_AT = 66;

// The gas of a message whose metadata names none.
uint256 constant DEFAULT_GAS = 50_000;
// The gas that the paymaster adds for the mailbox and the security module.
uint96 constant OVERHEAD_GAS = 150_000;

/// Return the big-endian number of `size` bytes at `start`. Revert without data if `data` is too short.
function field(bytes calldata data, uint256 start, uint256 size) pure returns (uint256) {
    return uint256(bytes32(data[start:start + size])) >> (256 - 8 * size);
}

/// Return the sender or the recipient of a message. Revert unless it is an address that is padded on the left.
function accountAt(bytes calldata message, uint256 start) pure returns (address) {
    uint256 word = field(message, start, 32);
    require(word >> 160 == 0, "TypeCasts: bytes32ToAddress overflow");
    return address(uint160(word));
}

function requestedGas(bytes calldata metadata) pure returns (uint256) {
    return metadata.length < REFUND_AT ? DEFAULT_GAS : field(metadata, GAS_AT, 32);
}
