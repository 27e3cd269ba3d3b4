// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {cheats} from "../Cheats.sol";
import {moreCheats} from "./RelayMemo.sol";

/// Lets dealt standard tokens leave their shard, or explains why they cannot.
///
/// forge-std's `deal` raises a balance but not the supply, so the token's `crosschainBurn` underflows, and reverts without data.
/// With `adjust` it raises the supply too, but then `crosschainMint` may exceed `supplyEverywhere`, and the tokens would never arrive.
/// The token's code cannot change. So the first function passes through `TokenBurn`, and the second runs in a copy without the bound.
library DealtTokens {
    /// `totalSupply -= amount` with its jump, and its place in the token's code.
    bytes16 private constant CHECK = 0x60035460243580820382811161152e57;
    uint256 private constant CHECK_OFFSET = 2202;
    /// The address of a copy is that of its token with these first bytes. `TokenBurn` is at that of the zero address.
    uint160 private constant COPY_PREFIX = 0xc0b1dea17c0b1dea;

    /// If `account` is a standard token, give the error its reason on the selected shard. `burnCode` is that of `TokenBurn`.
    function explain(address account, bytes memory burnCode) internal {
        bytes16 found;
        assembly ("memory-safe") {
            extcodecopy(account, 0, CHECK_OFFSET, 32)
            found := and(mload(0), shl(128, not(0)))
        }
        if (found != CHECK) return;
        bytes memory code = account.code;
        // `supplyEverywhere` is the last word of the token's code.
        for (uint256 i = code.length - 32; i < code.length; i++) code[i] = 0xff;
        if (copyOf(account).code.length == 0) cheats.etch(copyOf(account), code);
        address burn = copyOf(address(0));
        if (burn.code.length == 0) cheats.etch(burn, burnCode);
        moreCheats.allowCheatcodes(account);
        moreCheats.mockFunction(account, burn, abi.encodeWithSignature("crosschainBurn(address,uint256)"));
    }

    /// If `account` is a standard token that has reverted with `output` for its bound, lift that bound and return true.
    /// Until then `crosschainMint` stays in the token, where a test's `mockCall` and `expectCall` find it.
    function liftBound(address account, bytes memory output) internal view returns (bool isLifted) {
        isLifted = keccak256(output) == keccak256(abi.encodeWithSignature("Error(string)", "more than there is"))
            && copyOf(account).code.length != 0;
        if (isLifted) moreCheats.mockFunction(account, copyOf(account), abi.encodeWithSignature("crosschainMint(address,uint256)"));
    }

    /// Return whether `account` is a copy.
    function isCopy(address account) internal pure returns (bool) {
        return uint160(account) >> 96 == COPY_PREFIX;
    }

    function copyOf(address account) private pure returns (address) {
        return address(COPY_PREFIX << 96 | uint96(uint160(account)));
    }
}
