// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ERC20Burnable} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Burnable.sol";
import {ERC20Capped} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Capped.sol";
import {ERC20Pausable} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Pausable.sol";
import {ERC20Permit} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Permit.sol";
import {ERC20Votes} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Votes.sol";
import {Nonces} from "@openzeppelin/contracts/utils/Nonces.sol";
import {GuardedShardERC20} from "shardnet-kit/contracts/tokens/GuardedShardERC20.sol";
import {ShardERC20} from "shardnet-kit/contracts/tokens/ShardERC20.sol";

/// All five extensions. The overrides are those that OpenZeppelin demands without the base.
contract Extended is GuardedShardERC20, ERC20Burnable, ERC20Capped, ERC20Pausable, ERC20Permit, ERC20Votes {
    constructor() ERC20("Extended", "EXT") ERC20Capped(1000e6) ERC20Permit("Extended") {}

    function decimals() public pure override returns (uint8) {
        return 6;
    }

    function mint(address to, uint256 amount) external {
        _mint(to, amount);
    }

    function pause(bool isPaused) external {
        if (isPaused) _pause();
        else _unpause();
    }

    function nonces(address owner) public view override(ERC20Permit, Nonces) returns (uint256) {
        return super.nonces(owner);
    }

    function _update(address from, address to, uint256 value) internal override(ERC20, ERC20Capped, ERC20Pausable, ERC20Votes) {
        super._update(from, to, value);
    }
}

/// The guide's example of an override.
contract Pausing is ShardERC20, ERC20Pausable {
    constructor() ERC20("Pausing", "PAU") {}

    function _update(address from, address to, uint256 value) internal override(ERC20, ERC20Pausable) {
        super._update(from, to, value);
    }
}
