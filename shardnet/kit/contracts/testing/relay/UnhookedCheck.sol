// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {cheats} from "../Cheats.sol";
import {Cheating, CodePaths} from "./CodePaths.sol";
import {IHelperEntry} from "./IHelperEntry.sol";
import {RecordedAccesses} from "./RecordedAccesses.sol";
import {RelayHelpers} from "./RelayHelpers.sol";
import {RelayMemo, moreCheats} from "./RelayMemo.sol";

/// The part of `HelperEntry` that checks code without hooks: libraries, constructors, fallbacks and other contracts.
abstract contract UnhookedCheck is IHelperEntry {
    /// The key in `RelayMemo` of the running calls that can change accounts, with one bit for each depth.
    bytes32 private constant CHEATING_CALLS = "cheating calls";
    /// The kinds of accesses. Those below `CREATE` are calls.
    uint256 private constant CREATE = 4;
    uint256 private constant RESUME = 6;
    uint256 private constant EXTCODESIZE = 8;
    /// The words of an access.
    uint256 private constant KIND = 2;
    uint256 private constant ACCOUNT = 3;
    uint256 private constant DATA = 10;
    uint256 private constant DEPTH = 13;

    /// Return whether code without hooks may have changed an account with a cheatcode, in the encoded `Cheats.AccountAccess[]`.
    /// Every recording must pass here, because a call can begin in an earlier one.
    function shardnetHasUnhookedChange(bytes calldata encoded) external view returns (bool isFound) {
        uint256 calls = RelayMemo.number(CHEATING_CALLS);
        uint256 list;
        assembly ("memory-safe") { list := add(encoded.offset, 64) }
        uint256 count = word(list - 32, 0);
        for (uint256 i; i < count; i++) {
            uint256 access = list + word(list, i);
            uint256 kind = word(access, KIND);
            if (kind == RESUME) continue;
            address account = address(uint160(word(access, ACCOUNT)));
            uint256 running = 1 << word(access, DEPTH);
            calls &= (running << 1) - 1; // All deeper calls have ended.
            if (kind == EXTCODESIZE && account == address(cheats) && calls & running != 0) isFound = true;
            if (kind > CREATE || account == RelayMemo.ACCOUNT || account == RelayHelpers.ENTRY || account == RecordedAccesses.COPY) continue;
            Cheating cheating = cheatingOf(account, dataOf(access), kind == CREATE);
            if (cheating != Cheating.None) calls |= running << 1;
            if (cheating == Cheating.Unchecked) isFound = true;
        }
        RelayMemo.setNumber(CHEATING_CALLS, calls);
    }

    /// Search the function of `account` that `data` selects, or else the creation code `data`.
    function cheatingOf(address account, bytes calldata data, bool isCreation) private view returns (Cheating cheating) {
        if (isCreation) return namesCheatcodes(data) ? CodePaths.search(data, 0) : Cheating.None;
        if (account.code.length == 0) return Cheating.None;
        uint32 selector = data.length < 4 ? 0 : uint32(bytes4(data));
        bytes32 key = keccak256(abi.encode("cheating", account.codehash, selector));
        uint256 known = RelayMemo.number(key);
        if (known != 0) return Cheating(known - 1);
        bytes memory code = account.code;
        cheating = CodePaths.search(code, CodePaths.entryOf(code, selector));
        RelayMemo.setNumber(key, uint256(cheating) + 1);
    }

    /// Return whether `code` contains the cheatcodes' address. Forge finds that far faster than a search in Solidity.
    function namesCheatcodes(bytes calldata code) private pure returns (bool) {
        return moreCheats.indexOf(moreCheats.toString(code), "7109709ecfa91a80626ff3989d68f67f5b1dd12d") != type(uint256).max;
    }

    function dataOf(uint256 access) private pure returns (bytes calldata data) {
        uint256 start = access + word(access, DATA);
        assembly ("memory-safe") {
            data.offset := add(start, 32)
            data.length := calldataload(start)
        }
    }

    /// Return the word `index` after the offset `start` of the call data.
    function word(uint256 start, uint256 index) private pure returns (uint256 value) {
        assembly ("memory-safe") { value := calldataload(add(start, shl(5, index))) }
    }
}
