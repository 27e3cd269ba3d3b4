// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

/// Reads packed bytes. A read beyond their end reverts without data.
library Fields {
    function part(bytes memory data, uint256 start, uint256 size) internal pure returns (bytes memory result) {
        require(start + size <= data.length);
        result = new bytes(size);
        assembly ("memory-safe") { mcopy(add(result, 32), add(add(data, 32), start), size) }
    }

    /// Return the big-endian number of `size` bytes at `start`. The size is at most 32.
    function number(bytes memory data, uint256 start, uint256 size) internal pure returns (uint256 result) {
        require(start + size <= data.length);
        assembly ("memory-safe") { result := shr(sub(256, shl(3, size)), mload(add(add(data, 32), start))) }
    }
}
