// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {Cheats} from "../Cheats.sol";

/// Finds a call's change, the wei that its callee has paid to the caller's alias, in forge's recording of accesses.
///
/// Forge does not mark the accesses of a frame that halts, for example for lack of gas, as reverted. But an alias cannot spend, so its
/// balance falls only when a payment is undone. A payment has therefore lasted if no later balance is below the one that it led to.
library AliasPayments {
    /// The kinds of accesses that can pay an alias.
    uint8 private constant CALL = 0;
    uint8 private constant SELF_DESTRUCT = 5;

    /// Return the wei that `callee` has paid to `caller` with CALL. `accesses` must be those of the call that has just ended.
    function changeIn(Cheats.AccountAccess[] memory accesses, address callee, address caller) internal view returns (uint256 change) {
        uint256 lowest = caller.balance;
        for (uint256 i = accesses.length; i > 0; i--) {
            Cheats.AccountAccess memory access = accesses[i - 1];
            if (access.account != caller || (access.kind != CALL && access.kind != SELF_DESTRUCT)) continue;
            bool hasLasted = access.oldBalance <= lowest && access.value <= lowest - access.oldBalance;
            if (hasLasted && access.kind == CALL && access.accessor == callee) change += access.value;
            if (access.oldBalance < lowest) lowest = access.oldBalance;
        }
    }
}
