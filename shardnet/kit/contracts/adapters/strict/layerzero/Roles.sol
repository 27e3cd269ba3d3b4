// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {satelliteOf} from "../Satellite.sol";

// The nonces with which the endpoint creates its satellites. The published endpoint also creates its blocked library first.
uint8 constant BLOCKED_LIBRARY = 1;
uint8 constant SEND_LIBRARY = 2;
uint8 constant RECEIVE_LIBRARY = 3;
uint8 constant EXECUTOR = 4;
uint8 constant VERIFIER = 5;

/// Return whether `account` is a satellite of `endpoint`, or a copy of it at a hard-coded address.
function hasRole(address account, address endpoint, uint8 role) view returns (bool) {
    return account.codehash == satelliteOf(endpoint, role).codehash;
}
