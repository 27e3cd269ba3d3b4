// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ShardERC20} from "shardnet-kit/contracts/tokens/ShardERC20.sol";

/// A cross-shard token for tests and measurements. Anybody can mint it.
contract TestToken is ShardERC20 {
    constructor(string memory symbol_) ERC20(symbol_, symbol_) {}

    function mint(address to, uint256 amount) external {
        _mint(to, amount);
    }
}
