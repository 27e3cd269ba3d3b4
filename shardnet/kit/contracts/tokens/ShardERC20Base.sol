// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ShardERC20Core} from "./ShardERC20Core.sol";

/// Joins `ShardERC20Core` to OpenZeppelin's ERC-20. Inherit from `ShardERC20`, or from `BackedShardERC20` if assets back your token.
abstract contract ShardERC20Base is ERC20, ShardERC20Core {
    /// A transfer of `amount` changed the shard's supply by another amount. Let `_update` take no fee if `to` is the zero address.
    error InexactBurn(uint256 amount, uint256 supplyBefore, uint256 supplyAfter);

    /// The twin mints `amount`, whatever was burned here. This reads OpenZeppelin's own count, because a token may override `totalSupply`.
    function _burnDeparting(address from, uint256 amount) internal virtual override {
        uint256 supplyBefore = ERC20.totalSupply();
        _burn(from, amount);
        uint256 supplyAfter = ERC20.totalSupply();
        // OpenZeppelin lets the supply wrap around. Later arrivals would then overflow it.
        if (supplyBefore < amount) revert ShardSupplyTooLow(supplyBefore, amount);
        unchecked {
            if (supplyAfter != supplyBefore - amount) revert InexactBurn(amount, supplyBefore, supplyAfter);
        }
    }

    function _mintArriving(address to, uint256 amount) internal virtual override {
        _mint(to, amount);
    }
}
