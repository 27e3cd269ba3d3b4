// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

error Transfer_ToAddressIsZero();
error Transfer_NativeFailed(address to, uint256 value);

/// Pay `to` with a call. Revert if it is the zero address, or rejects the coins.
function pay(address to, uint256 amount) {
    require(to != address(0), Transfer_ToAddressIsZero());
    (bool success,) = to.call{value: amount}("");
    require(success, Transfer_NativeFailed(to, amount));
}
