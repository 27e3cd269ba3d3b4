// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

/// Base of the contracts that a strict adapter's constructor creates, such as a message library or a hook. Inherit it first.
///
/// Tools also place a satellite without its constructor, and at further addresses. So it has no other initial state, and no immutables.
abstract contract Satellite {
    /// Development controls write this as slot 0.
    address internal adapter = msg.sender;
}

/// Return the address of the satellite that `adapter` has created with `nonce`, from 1 to 127.
function satelliteOf(address adapter, uint8 nonce) pure returns (address) {
    return address(uint160(uint256(keccak256(abi.encodePacked(hex"d694", adapter, nonce)))));
}
