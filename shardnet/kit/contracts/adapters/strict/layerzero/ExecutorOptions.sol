// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {ComposeOption, Drop, Options} from "../../layerzero/Options.sol";
import {Fields} from "./Fields.sol";

/// Reads the executor's entries of a message's options. An entry is a worker's id, a size in two bytes, a type, and its fields.
library ExecutorOptions {
    using Fields for bytes;

    uint8 internal constant RECEIVE = 1;
    uint8 internal constant DROP = 2;
    uint8 private constant COMPOSE = 3;
    uint8 private constant ORDERED = 4;
    /// No drop or compose entry is shorter.
    uint256 private constant ENTRY_BYTES_MIN = 22;

    error Executor_InvalidLzReceiveOption();
    error Executor_InvalidNativeDropOption();
    error Executor_InvalidLzComposeOption();
    error Executor_ZeroLzComposeGasProvided();
    error Executor_UnsupportedOptionType(uint8 optionType);

    /// Return the sums of the entries, with one compose option for each index.
    function decode(bytes memory entries) internal pure returns (Options memory options) {
        Drop[] memory drops = new Drop[](entries.length / ENTRY_BYTES_MIN);
        ComposeOption[] memory composes = new ComposeOption[](drops.length);
        // Both arrays start empty, and grow within the memory that they were given.
        assembly ("memory-safe") {
            mstore(drops, 0)
            mstore(composes, 0)
        }
        options.drops = drops;
        options.composes = composes;
        for (uint256 at; at < entries.length;) {
            uint256 size = entries.number(at + 1, 2);
            add(options, uint8(entries[at + 3]), entries.part(at + 4, size - 1));
            at += 3 + size;
        }
    }

    function add(Options memory options, uint8 optionType, bytes memory fields) private pure {
        uint256 size = fields.length;
        if (optionType == RECEIVE) {
            require(size == 16 || size == 32, Executor_InvalidLzReceiveOption());
            options.gas += fields.number(0, 16);
            options.value += fields.number(16, size - 16);
        } else if (optionType == DROP) {
            require(size == 48, Executor_InvalidNativeDropOption());
            Drop[] memory drops = options.drops;
            assembly ("memory-safe") { mstore(drops, add(mload(drops), 1)) }
            drops[drops.length - 1] = Drop(address(uint160(fields.number(16, 32))), fields.number(0, 16));
        } else if (optionType == COMPOSE) {
            require(size == 18 || size == 34, Executor_InvalidLzComposeOption());
            uint256 gas = fields.number(2, 16);
            require(gas != 0, Executor_ZeroLzComposeGasProvided());
            ComposeOption memory compose = entryFor(options.composes, uint16(fields.number(0, 2)));
            compose.gas += gas;
            compose.value += fields.number(18, size - 18);
        } else {
            require(optionType == ORDERED, Executor_UnsupportedOptionType(optionType));
            options.isOrdered = true;
        }
    }

    /// Return the option with this index, after adding it if it is new.
    function entryFor(ComposeOption[] memory composes, uint16 index) private pure returns (ComposeOption memory entry) {
        for (uint256 i; i < composes.length; i++) if (composes[i].index == index) return composes[i];
        assembly ("memory-safe") { mstore(composes, add(mload(composes), 1)) }
        entry = composes[composes.length - 1];
        entry.index = index;
    }
}
