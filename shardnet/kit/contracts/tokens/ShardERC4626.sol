// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {ERC20, IERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ERC4626} from "@openzeppelin/contracts/token/ERC20/extensions/ERC4626.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {BackedShardERC20} from "./BackedShardERC20.sol";

/// OpenZeppelin's ERC-4626 vault, whose shares move between shards and keep their claim on the assets.
/// On shards other than the home shard, the limits are zero, and the conversions and previews revert.
abstract contract ShardERC4626 is BackedShardERC20, ERC4626 {
    uint8 private immutable assetDecimals;

    /// The asset's decimals are an argument, because the asset may exist only on the home shard.
    constructor(IERC20 asset_, uint8 assetDecimals_) ERC4626(asset_) {
        assetDecimals = assetDecimals_;
    }

    function decimals() public view virtual override(ERC20, ERC4626) returns (uint8) {
        return assetDecimals + _decimalsOffset();
    }

    function maxDeposit(address to) public view virtual override returns (uint256) {
        return _isHome() ? super.maxDeposit(to) : 0;
    }

    function maxMint(address to) public view virtual override returns (uint256) {
        return _isHome() ? super.maxMint(to) : 0;
    }

    function maxWithdraw(address owner) public view virtual override returns (uint256) {
        return _isHome() ? super.maxWithdraw(owner) : 0;
    }

    function maxRedeem(address owner) public view virtual override returns (uint256) {
        return _isHome() ? super.maxRedeem(owner) : 0;
    }

    function _convertToShares(uint256 assets, Math.Rounding rounding) internal view virtual override returns (uint256) {
        uint256 allShares = _allShares();
        return Math.mulDiv(assets, allShares, totalAssets() + 1, rounding);
    }

    function _convertToAssets(uint256 shares, Math.Rounding rounding) internal view virtual override returns (uint256) {
        uint256 allShares = _allShares();
        return Math.mulDiv(shares, totalAssets() + 1, allShares, rounding);
    }

    function _update(address from, address to, uint256 value) internal virtual override(ERC20, BackedShardERC20) {
        super._update(from, to, value);
    }

    /// Return the shares on all shards, plus OpenZeppelin's virtual ones.
    function _allShares() private view returns (uint256) {
        return supplyEverywhere() + 10 ** _decimalsOffset();
    }
}
