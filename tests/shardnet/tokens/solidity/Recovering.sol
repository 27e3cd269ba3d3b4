// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {IERC20, Wrapped} from "./Backed.sol";

/// The guide's wrapper, with a way to call `_recover`.
contract Recovering is Wrapped {
    constructor(IERC20 token) Wrapped(token) {}

    function recover(address to) external {
        _recover(to);
    }
}
