// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

/// A set of numbers that mostly fills from 0 upwards, as a bitmap.
struct NumberSet {
    /// At least this many leading words have all their bits set.
    uint256 fullWords;
    mapping(uint256 index => uint256 bits) words;
}

library NumberSets {
    /// Maximum number of full words that one `add` counts, which bounds its gas. Readers continue from there.
    uint256 private constant WORDS_PER_ADD_MAX = 8;

    function add(NumberSet storage set, uint256 number) internal {
        set.words[number >> 8] |= 1 << (number & 255);
        for (uint256 i; i < WORDS_PER_ADD_MAX && set.words[set.fullWords] == type(uint256).max; i++) set.fullWords++;
    }

    function has(NumberSet storage set, uint256 number) internal view returns (bool) {
        return set.words[number >> 8] >> (number & 255) & 1 != 0;
    }

    /// Return the lowest number from `start` on that the set lacks.
    function nextMissing(NumberSet storage set, uint256 start) internal view returns (uint256 number) {
        number = start > set.fullWords << 8 ? start : set.fullWords << 8;
        unchecked {
            uint256 gaps;
            while ((gaps = ~set.words[number >> 8] >> (number & 255)) == 0) number = (number | 255) + 1;
            for (; gaps & 1 == 0; gaps >>= 1) number++;
        }
    }
}
