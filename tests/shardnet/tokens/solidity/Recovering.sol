// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {IERC20, Wrapped} from "./Backed.sol";

/// The guide's wrapper, with ways to call `_recover`, to mint and to burn.
contract Recovering is Wrapped {
    constructor(IERC20 token) Wrapped(token) {}

    function recover(address to) external {
        _recover(to);
    }

    function mint(address to, uint256 amount) external {
        _mint(to, amount);
    }

    function burn(address from, uint256 amount) external {
        _burn(from, amount);
    }
}
