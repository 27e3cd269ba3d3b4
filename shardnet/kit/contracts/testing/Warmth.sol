// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {Cheats, cheats} from "./Cheats.sol";

/// On a network, each delivery starts with cold accounts and storage (EIP-2929). In forge, they stay warm for the whole test.
/// Forge can cool the storage of a named account, but not the account itself. It can record which accounts a call accesses, but up
/// to version 1.7, it then warms every slot before pricing the access. So the relay adds the gas of first accesses itself: always for
/// accounts, and for slots if it has measured that forge warms them.
library Warmth {
    /// The extra gas of a first access.
    uint256 internal constant COLD_ACCOUNT_GAS = 2500;
    uint256 private constant COLD_READ_GAS = 2000;
    uint256 private constant COLD_WRITE_GAS = 2100;
    /// Precompiles, which are always warm, have addresses up to this one.
    address private constant LAST_PRECOMPILE = address(0x100);

    /// Make an account's storage cold, and the account itself warm.
    function cool(address account) internal {
        cheats.cool(account);
        // `cool` also marks the account as unchanged, and forge would then drop what `setUp` wrote to it.
        cheats.deal(account, account.balance);
    }

    /// Return the accounts in `accesses` that are cold at the start of a call from `caller` to `to`, each once.
    function coldAccounts(Cheats.AccountAccess[] memory accesses, address caller, address to) internal pure returns (address[] memory cold) {
        cold = new address[](accesses.length);
        uint256 count;
        for (uint256 i; i < accesses.length; i++) {
            address account = accesses[i].account;
            bool isWarm = account <= LAST_PRECOMPILE || account == address(cheats) || account == caller || account == to;
            for (uint256 j; j < count && !isWarm; j++) isWarm = cold[j] == account;
            if (!isWarm) cold[count++] = account;
        }
        assembly ("memory-safe") { mstore(cold, count) }
    }

    /// Return the extra gas of the first access to each slot in `accesses`, apart from the slot `freeSlot` of `freeAccount`.
    function coldSlotsGas(Cheats.AccountAccess[] memory accesses, address freeAccount, bytes32 freeSlot) internal pure returns (uint256 gas) {
        uint256 count = 1;
        for (uint256 i; i < accesses.length; i++) count += accesses[i].storageAccesses.length;
        bytes32[] memory seen = new bytes32[](count);
        (seen[0], count) = (keccak256(abi.encode(freeAccount, freeSlot)), 1);
        // A revert makes its slots cold again. So they are warm only within one run of reverted calls.
        uint256 revertedRun;
        for (uint256 i; i < accesses.length; i++) {
            if (!accesses[i].reverted) revertedRun++;
            for (uint256 j; j < accesses[i].storageAccesses.length; j++) {
                Cheats.StorageAccess memory access = accesses[i].storageAccesses[j];
                bytes32 key = keccak256(abi.encode(access.account, access.slot));
                bytes32 revertedKey = keccak256(abi.encode(key, revertedRun));
                bool isWarm;
                for (uint256 k; k < count && !isWarm; k++) isWarm = seen[k] == key || seen[k] == revertedKey;
                if (isWarm) continue;
                seen[count++] = access.reverted ? revertedKey : key;
                gas += access.isWrite ? COLD_WRITE_GAS : COLD_READ_GAS;
            }
        }
    }
}
