// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ShardERC20} from "shardnet-kit/contracts/tokens/ShardERC20.sol";

contract Gold is ShardERC20 {
    constructor(address holder) ERC20("Gold", "GLD") {
        // The constructor runs on every shard.
        if (thisShard() == 0) _mint(holder, 1_000_000 ether);
    }
}
