// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {ExecutorOptions} from "../ExecutorOptions.sol";
import {Fields} from "../Fields.sol";

/// Divides a message's options among its workers. An entry is a worker's id, a size in two bytes, and that many bytes.
library WorkerOptions {
    using Fields for bytes;

    uint8 private constant EXECUTOR_ID = 1;
    uint8 private constant VERIFIER_ID = 2;

    error LZ_ULN_InvalidWorkerOptions(uint256 cursor);
    error LZ_ULN_InvalidWorkerId(uint8 workerId);
    error LZ_ULN_InvalidLegacyType1Option();
    error LZ_ULN_InvalidLegacyType2Option();
    error LZ_ULN_UnsupportedOptionType(uint16 optionType);
    error DVN_InvalidDVNOptions(uint256 cursor);
    error DVN_InvalidDVNIdx();

    /// Return the entries of the executor, and those of all verifiers.
    function split(bytes memory options) internal pure returns (bytes memory executor, bytes memory verifiers) {
        require(options.length >= 2, LZ_ULN_InvalidWorkerOptions(0));
        uint16 format = uint16(options.number(0, 2));
        if (format != 3) return (fromVersion1(format, options), "");
        checkFraming(options);
        for (uint256 at = 2; at < options.length;) {
            bytes memory entry = entryAt(options, at);
            if (uint8(entry[0]) == EXECUTOR_ID) executor = bytes.concat(executor, entry);
            else verifiers = bytes.concat(verifiers, entry);
            at += entry.length;
        }
    }

    /// Return the entries of each of `count` verifiers. An entry names its verifier's position after its size.
    function byVerifier(bytes memory entries, uint256 count) internal pure returns (bytes[] memory groups) {
        groups = new bytes[](count);
        for (uint256 at; at < entries.length;) {
            bytes memory entry = entryAt(entries, at);
            require(entry.length > 4, DVN_InvalidDVNOptions(at + 3));
            uint8 position = uint8(entry[3]);
            require(position != type(uint8).max, DVN_InvalidDVNIdx());
            if (position < count) groups[position] = bytes.concat(groups[position], entry);
            at += entry.length;
        }
    }

    function entryAt(bytes memory entries, uint256 at) private pure returns (bytes memory) {
        return entries.part(at, 3 + entries.number(at + 1, 2));
    }

    /// Check the ids and sizes. As on LayerZero, an unknown id is reported only after all consecutive entries that have it.
    function checkFraming(bytes memory options) private pure {
        uint256 at = 2;
        uint8 previous;
        while (at < options.length) {
            uint8 worker = uint8(options[at]);
            require(worker != 0, LZ_ULN_InvalidWorkerId(0));
            require(worker == previous || previous <= VERIFIER_ID, LZ_ULN_InvalidWorkerId(previous));
            uint256 size = options.number(at + 1, 2);
            require(size != 0, LZ_ULN_InvalidWorkerOptions(at + 1));
            previous = worker;
            at += 3 + size;
        }
        require(at == options.length, LZ_ULN_InvalidWorkerOptions(at));
        require(previous <= VERIFIER_ID, LZ_ULN_InvalidWorkerId(previous));
    }

    /// Return the entries for a format of LayerZero V1: gas, and in format 2 also an amount and its receiver.
    function fromVersion1(uint16 format, bytes memory options) private pure returns (bytes memory entries) {
        uint256 size = options.length;
        if (format == 1) require(size == 34, LZ_ULN_InvalidLegacyType1Option());
        else if (format == 2) require(size > 66 && size <= 98, LZ_ULN_InvalidLegacyType2Option());
        else revert LZ_ULN_UnsupportedOptionType(format);
        entries = abi.encodePacked(EXECUTOR_ID, uint16(17), ExecutorOptions.RECEIVE, amountAt(options, 2));
        if (format == 1) return entries;
        return abi.encodePacked(entries, EXECUTOR_ID, uint16(49), ExecutorOptions.DROP, amountAt(options, 34), options.number(66, size - 66));
    }

    function amountAt(bytes memory options, uint256 at) private pure returns (uint128) {
        require(options.number(at, 16) == 0, "SafeCast: value doesn't fit in 128 bits");
        return uint128(options.number(at + 16, 16));
    }
}
