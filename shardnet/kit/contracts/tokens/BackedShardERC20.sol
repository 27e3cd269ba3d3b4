// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ShardERC20Base} from "./ShardERC20Base.sol";

/// A cross-shard token that assets back. The assets stay on one home shard, and only that shard issues and redeems the token.
/// `totalSupply` counts one shard, because the tools add it up. To divide the assets among the holders, use `supplyEverywhere`.
abstract contract BackedShardERC20 is ShardERC20Base {
    /// Only the shard `home` issues, redeems and prices this token.
    error NotHomeShard(uint32 home);

    /// On the home shard, the tokens that are on other shards, in flight, or waiting for `reclaim` or `settle`.
    uint256 public away;
    /// On another shard, the tokens that have arrived and not left. The supply there must never differ from it.
    uint256 private visiting;

    /// Return the shard that holds the assets. It must be a constant.
    function homeShard() public view virtual returns (uint32) {
        return 0;
    }

    /// Return the tokens on all shards and between them. Only the home shard knows that number, so this reverts on the others.
    function supplyEverywhere() public view returns (uint256) {
        if (!_isHome()) revert NotHomeShard(homeShard());
        return totalSupply() + away;
    }

    function _isHome() internal view returns (bool) {
        return thisShard() == homeShard();
    }

    function _burnDeparting(address from, uint256 amount) internal virtual override {
        if (_isHome()) {
            away += amount;
        } else {
            // If the holder has too few tokens, the burn reverts with the usual error.
            unchecked { visiting -= amount; }
        }
        super._burnDeparting(from, amount);
    }

    function _mintArriving(address to, uint256 amount) internal virtual override {
        if (_isHome()) away -= amount;
        else visiting += amount;
        super._mintArriving(to, amount);
    }

    /// Reject a mint or burn on another shard, unless it belongs to a cross-shard transfer. The home shard would not count it.
    function _update(address from, address to, uint256 value) internal virtual override {
        super._update(from, to, value);
        if (from != address(0) && to != address(0)) return;
        if (ERC20.totalSupply() != visiting && !_isHome()) revert NotHomeShard(homeShard());
    }
}
