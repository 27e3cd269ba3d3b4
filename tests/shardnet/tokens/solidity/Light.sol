// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ERC20Burnable} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Burnable.sol";
import {ERC20Capped} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Capped.sol";
import {ERC20Pausable} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Pausable.sol";
import {ERC20Permit} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Permit.sol";
import {GuardedShardERC20} from "shardnet-kit/contracts/tokens/GuardedShardERC20.sol";

/// The extensions that fit the limit on code without the optimizer.
contract Light is GuardedShardERC20, ERC20Burnable, ERC20Capped, ERC20Pausable, ERC20Permit {
    constructor() ERC20("Light", "LGT") ERC20Capped(1) ERC20Permit("Light") {}

    function _update(address from, address to, uint256 value) internal override(ERC20, ERC20Capped, ERC20Pausable) {
        super._update(from, to, value);
    }
}
