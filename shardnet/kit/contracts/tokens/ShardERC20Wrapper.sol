// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {ERC20, IERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ERC20Wrapper} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Wrapper.sol";
import {BackedShardERC20} from "./BackedShardERC20.sol";

/// OpenZeppelin's wrapper, whose tokens move between shards. It wraps and unwraps only on the home shard.
abstract contract ShardERC20Wrapper is BackedShardERC20, ERC20Wrapper {
    uint8 private immutable underlyingDecimals;

    /// The underlying token's decimals are an argument, because that token may exist only on the home shard.
    constructor(IERC20 underlying_, uint8 underlyingDecimals_) ERC20Wrapper(underlying_) {
        underlyingDecimals = underlyingDecimals_;
    }

    function decimals() public view virtual override(ERC20, ERC20Wrapper) returns (uint8) {
        return underlyingDecimals;
    }

    /// Mint tokens for the underlying tokens that back no tokens on any shard, and return their amount.
    function _recover(address to) internal virtual override returns (uint256 surplus) {
        uint256 supply = supplyEverywhere();
        surplus = underlying().balanceOf(address(this)) - supply;
        _mint(to, surplus);
    }

    function _update(address from, address to, uint256 value) internal virtual override(ERC20, BackedShardERC20) {
        super._update(from, to, value);
    }
}
