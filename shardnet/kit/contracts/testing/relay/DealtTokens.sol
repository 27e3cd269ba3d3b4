// SPDX-License-Identifier: MIT
pragma solidity ^0.8.22;

import {cheats} from "../Cheats.sol";
import {moreCheats} from "./RelayMemo.sol";

/// Explains why dealt standard tokens cannot leave their shard.
///
/// forge-std's `deal` raises a balance but not the supply, so the token's `crosschainBurn` underflows, and reverts without data.
/// The token's code cannot change. So that one function runs in a copy, which differs only in where the failed check jumps.
library DealtTokens {
    /// `totalSupply -= amount` with its jump, and its place in the token's code.
    bytes16 private constant CHECK = 0x60035460243580820382811161152e57;
    uint256 private constant CHECK_OFFSET = 2202;
    /// The address of a copy is that of its token with these first bytes.
    uint160 private constant COPY_PREFIX = 0xc0b1dea17c0b1dea;

    /// If `account` is a standard token, give the error its reason on the selected shard.
    function explain(address account) internal {
        bytes16 found;
        assembly ("memory-safe") {
            extcodecopy(account, 0, CHECK_OFFSET, 32)
            found := and(mload(0), shl(128, not(0)))
        }
        if (found != CHECK) return;
        bytes memory reason = abi.encodeWithSignature(
            "Error(string)",
            "the amount exceeds the token's supply on this shard: after deal, raise it too, with deal(token, to, amount, true)"
        );
        // The padding ends any PUSH that the token's data seem to begin.
        bytes memory code = bytes.concat(account.code, bytes32(0));
        bytes2 target = bytes2(uint16(code.length));
        (code[CHECK_OFFSET + 13], code[CHECK_OFFSET + 14]) = (target[0], target[1]);
        // These instructions copy the reason, which follows their 17 bytes, and revert with it.
        code = bytes.concat(code, hex"5b61", bytes2(uint16(reason.length)), hex"8061", bytes2(uint16(code.length + 17)), hex"6000396000fd000000", reason);
        address copy = address(COPY_PREFIX << 96 | uint96(uint160(account)));
        if (copy.code.length == 0) cheats.etch(copy, code);
        moreCheats.mockFunction(account, copy, abi.encodeWithSignature("crosschainBurn(address,uint256)"));
    }

    /// Return whether `account` is a copy, which a network would not access.
    function isCopy(address account) internal pure returns (bool) {
        return uint160(account) >> 96 == COPY_PREFIX;
    }
}
