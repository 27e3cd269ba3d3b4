// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {cheats} from "../Cheats.sol";
import {RelayMemo, moreCheats} from "./RelayMemo.sol";

/// Reads forge's recording of accesses in its encoded form. Solidity's decoder would take most of an invariant test's time.
/// An access has its account in word 3, its accessor in word 4, the offset of its slots in word 12, and its depth in word 13.
/// Each slot takes six words: account, slot, whether it is written, and three others.
library RecordedAccesses {
    /// A key is two words: an account, and a slot or this value.
    bytes32 internal constant WHOLE_ACCOUNT = keccak256("shardnet-kit.account");
    /// The addresses of `CheatHooks`: a helper's copy, the mark before the account and slot of a `store`, and a refused cheatcode's callee.
    address internal constant COPY = address(uint160(uint256(keccak256("shardnet-kit.copy"))));
    address internal constant STORE = address(uint160(uint256(keccak256("shardnet-kit.store"))));
    address internal constant REFUSED = address(uint160(uint256(keccak256("shardnet-kit.refused"))));
    /// What `keysIn` may find: a refused cheatcode, and a cheatcode of a contract that is no helper.
    uint256 internal constant HAS_REFUSED = 1;
    uint256 internal constant HAS_UNHOOKED = 2;
    /// The kind of an access that reads a balance.
    uint256 private constant BALANCE = 7;

    /// Return the encoded `Cheats.AccountAccess[]` since the recording began, and restart it.
    function take() internal view returns (bytes memory encoded) {
        (, encoded) = address(cheats).staticcall(abi.encodeCall(cheats.stopAndReturnStateDiff, ()));
        restart();
    }

    /// Drop the recorded accesses, and mark the new recording as the kit's own: its first access reads the cheatcodes' balance.
    function restart() internal view {
        moreCheats.startStateDiffRecording();
        assert(address(cheats).balance != type(uint256).max); // The optimizer would remove an unused read.
    }

    /// Return whether the encoded accesses are all since `restart`. Otherwise a contract has started or stopped the recording itself.
    function isWhole(bytes memory encoded) internal pure returns (bool isMarked) {
        uint256 marked = uint160(address(cheats));
        assembly ("memory-safe") {
            if mload(add(encoded, 64)) {
                let access := add(add(encoded, 96), mload(add(encoded, 96)))
                isMarked := and(eq(mload(add(access, 64)), BALANCE), eq(mload(add(access, 96)), marked))
            }
        }
    }

    /// Return the depth of the running call, which is 1 for the outermost one. This drops the recorded accesses.
    function depth() internal view returns (uint256 found) {
        moreCheats.startStateDiffRecording();
        RelayMemo.get(0);
        bytes memory encoded = take();
        assembly ("memory-safe") {
            let access := add(add(encoded, 96), mload(add(encoded, 96)))
            // The first offset, in word 8, tells the number of words.
            if and(gt(mload(add(encoded, 64)), 0), gt(mload(add(access, 256)), 416)) { found := mload(add(access, 416)) }
        }
        require(found != 0, "this forge does not report the depth of calls, which helpers need: update it");
    }

    /// Return the keys of all accessed accounts and slots. Of the accounts `shared`, return the written slots as `writes` instead.
    function keysIn(bytes memory encoded, address[] memory shared) internal pure returns (bytes memory keys, bytes memory writes, uint256 flags) {
        keys = new bytes(encoded.length);
        writes = new bytes(encoded.length);
        uint256[6] memory known =
            [uint160(address(cheats)), uint160(RelayMemo.ACCOUNT), uint160(COPY), uint160(STORE), uint160(REFUSED), uint256(WHOLE_ACCOUNT)];
        assembly ("memory-safe") {
            function push(list, word) {
                mstore(list, add(mload(list), 32))
                mstore(add(list, mload(list)), word)
            }
            function has(accounts, account) -> isFound {
                for { let at := shl(5, mload(accounts)) } at { at := sub(at, 32) } {
                    isFound := or(isFound, eq(mload(add(accounts, at)), account))
                }
            }
            function access(list, i) -> at { at := add(add(list, 96), mload(add(add(list, 96), shl(5, i)))) }
            function accountOf(list, i) -> account { account := mload(add(access(list, i), 96)) }
            mstore(keys, 0)
            mstore(writes, 0)
            for { let i } lt(i, mload(add(encoded, 64))) { i := add(i, 1) } {
                let at := accountOf(encoded, i)
                if eq(at, mload(add(known, 96))) {
                    at := or(accountOf(encoded, add(i, 2)), shl(160, accountOf(encoded, add(i, 3))))
                    switch has(shared, accountOf(encoded, add(i, 1)))
                    case 0 {
                        push(keys, accountOf(encoded, add(i, 1)))
                        push(keys, at)
                    }
                    default { push(writes, at) }
                    i := add(i, 3)
                    at := mload(add(known, 32))
                }
                if eq(at, mload(add(known, 128))) { flags := or(flags, HAS_REFUSED) }
                // Solidity checks the size of the callee's code before it calls a cheatcode that returns nothing.
                if and(eq(at, mload(known)), iszero(eq(BALANCE, mload(add(access(encoded, i), 64))))) {
                    if iszero(has(shared, mload(add(access(encoded, i), 128)))) { flags := or(flags, HAS_UNHOOKED) }
                }
                if iszero(or(or(eq(at, mload(known)), eq(at, mload(add(known, 32)))), eq(at, mload(add(known, 64))))) {
                    push(keys, at)
                    push(keys, mload(add(known, 160)))
                    push(keys, mload(add(access(encoded, i), 128)))
                    push(keys, mload(add(known, 160)))
                }
                at := access(encoded, i)
                at := add(at, mload(add(at, 384)))
                for { let left := mload(at) } left { left := sub(left, 1) } {
                    switch has(shared, mload(add(at, 32)))
                    case 0 {
                        push(keys, mload(add(at, 32)))
                        push(keys, mload(add(at, 64)))
                    }
                    default { if mload(add(at, 96)) { push(writes, mload(add(at, 64))) } }
                    at := add(at, 192)
                }
            }
        }
    }
}
