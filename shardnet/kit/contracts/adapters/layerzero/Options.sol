// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

struct Drop {
    address to;
    uint256 amount;
}

/// The gas and coins of the compose call with one index.
struct ComposeOption {
    uint16 index;
    uint256 gas;
    uint256 value;
}

/// A message's execution options. Repeated options are summed.
struct Options {
    uint256 gas;
    uint256 value;
    bool isOrdered;
    Drop[] drops;
    ComposeOption[] composes;
}

/// Reads LayerZero's options. Those of verifiers are skipped.
library OptionsCodec {
    /// Maximum number of native drops, and of compose indices, in one message.
    uint256 internal constant ENTRIES_MAX = 8;
    uint8 private constant EXECUTOR = 1;
    uint8 private constant VERIFIER = 2;
    uint8 private constant RECEIVE = 1;
    uint8 private constant DROP = 2;
    uint8 private constant COMPOSE = 3;
    uint8 private constant ORDERED = 4;

    /// The options are malformed at this byte.
    error InvalidOptions(uint256 position);
    error UnsupportedOption(uint8 optionType);
    /// The options give `lzReceive` no gas. Add `addExecutorLzReceiveOption`, or set enforced options.
    error ReceiveGasMissing();
    error TooManyOptions(uint256 limit);

    function decode(bytes calldata data) internal pure returns (Options memory options) {
        if (data.length == 0) revert ReceiveGasMissing();
        uint256 format = uint16(bytes2(data));
        if (format == 3) {
            readEntries(options, data);
        } else if ((format == 1 && data.length == 34) || (format == 2 && data.length > 66 && data.length <= 98)) {
            // The formats of LayerZero V1: gas, and in format 2 also an amount and its receiver.
            options.gas = number(data[2:34]);
            if (format == 2) addDrop(options, number(data[66:]), number(data[34:66]));
        } else {
            revert InvalidOptions(0);
        }
        if (options.gas == 0) revert ReceiveGasMissing();
    }

    /// Read entries that consist of a worker's id, a size in two bytes, and that many bytes.
    function readEntries(Options memory options, bytes calldata data) private pure {
        for (uint256 at = 2; at < data.length;) {
            if (at + 3 > data.length) revert InvalidOptions(at);
            uint256 end = at + 3 + number(data[at + 1:at + 3]);
            uint8 worker = uint8(data[at]);
            if (end == at + 3 || end > data.length || (worker != EXECUTOR && worker != VERIFIER)) revert InvalidOptions(at);
            if (worker == EXECUTOR && !readExecutorEntry(options, uint8(data[at + 3]), data[at + 4:end])) revert InvalidOptions(at);
            at = end;
        }
    }

    /// Add one option. Return false if its size is wrong. A value of zero may be left out.
    function readExecutorEntry(Options memory options, uint8 optionType, bytes calldata fields) private pure returns (bool) {
        if (optionType == RECEIVE) {
            if (fields.length != 16 && fields.length != 32) return false;
            options.gas += number(fields[:16]);
            options.value += number(fields[16:]);
        } else if (optionType == DROP) {
            if (fields.length != 48) return false;
            addDrop(options, number(fields[16:]), number(fields[:16]));
        } else if (optionType == COMPOSE) {
            if (fields.length != 18 && fields.length != 34) return false;
            ComposeOption memory compose = composeOption(options, uint16(bytes2(fields)));
            compose.gas += number(fields[2:18]);
            compose.value += number(fields[18:]);
        } else if (optionType == ORDERED) {
            options.isOrdered = true;
            return fields.length == 0;
        } else {
            revert UnsupportedOption(optionType);
        }
        return true;
    }

    function addDrop(Options memory options, uint256 receiver, uint256 amount) private pure {
        Drop[] memory earlier = options.drops;
        if (earlier.length == ENTRIES_MAX) revert TooManyOptions(ENTRIES_MAX);
        options.drops = new Drop[](earlier.length + 1);
        for (uint256 i; i < earlier.length; i++) options.drops[i] = earlier[i];
        options.drops[earlier.length] = Drop(address(uint160(receiver)), amount);
    }

    /// Return the entry for `index`, after adding it if it is new.
    function composeOption(Options memory options, uint16 index) private pure returns (ComposeOption memory added) {
        ComposeOption[] memory earlier = options.composes;
        for (uint256 i; i < earlier.length; i++) if (earlier[i].index == index) return earlier[i];
        if (earlier.length == ENTRIES_MAX) revert TooManyOptions(ENTRIES_MAX);
        options.composes = new ComposeOption[](earlier.length + 1);
        for (uint256 i; i < earlier.length; i++) options.composes[i] = earlier[i];
        added.index = index;
        options.composes[earlier.length] = added;
    }

    function number(bytes calldata data) private pure returns (uint256) {
        return uint256(bytes32(data)) >> (256 - 8 * data.length);
    }
}
