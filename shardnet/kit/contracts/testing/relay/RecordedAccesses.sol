// SPDX-License-Identifier: MIT
pragma solidity ^0.8.22;

import {cheats} from "../Cheats.sol";
import {RelayMemo, moreCheats} from "./RelayMemo.sol";

/// Reads forge's recording of accesses in its encoded form. Solidity's decoder would take most of an invariant test's time.
/// An access has its account in word 3, its accessor in word 4, the offset of its slots in word 12, and its depth in word 13.
/// Each slot takes six words: account, slot, whether it is written, and three others.
library RecordedAccesses {
    /// A key is two words: an account, and a slot or this value.
    bytes32 internal constant WHOLE_ACCOUNT = keccak256("shardnet-kit.account");

    /// Return the encoded `Cheats.AccountAccess[]` since the recording began, and restart it.
    function take() internal view returns (bytes memory encoded) {
        (, encoded) = address(cheats).staticcall(abi.encodeCall(cheats.stopAndReturnStateDiff, ()));
        restart();
    }

    function restart() internal view {
        moreCheats.startStateDiffRecording();
    }

    /// Return the depth of the running call, which is 1 for the outermost one. This drops the recorded accesses.
    function depth() internal view returns (uint256 found) {
        restart();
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
    /// A read counts as an access, because forge-std's `deal` reads the slot that it then sets with a cheatcode.
    function keysIn(bytes memory encoded, address[] memory shared) internal pure returns (bytes memory keys, bytes memory writes) {
        keys = new bytes(encoded.length);
        writes = new bytes(encoded.length);
        address[2] memory ignored = [address(cheats), RelayMemo.ACCOUNT];
        bytes32 whole = WHOLE_ACCOUNT;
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
            mstore(keys, 0)
            mstore(writes, 0)
            for { let i } lt(i, mload(add(encoded, 64))) { i := add(i, 1) } {
                let at := add(add(encoded, 96), mload(add(add(encoded, 96), shl(5, i))))
                if iszero(or(eq(mload(add(at, 96)), mload(ignored)), eq(mload(add(at, 96)), mload(add(ignored, 32))))) {
                    push(keys, mload(add(at, 96)))
                    push(keys, whole)
                    push(keys, mload(add(at, 128)))
                    push(keys, whole)
                }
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
