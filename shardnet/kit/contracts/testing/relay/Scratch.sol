// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {Delivery} from "../Deliveries.sol";

/// Reuses the memory in which the relay has worked. Solidity never frees memory, forge limits it, and its gas grows with the square.
library Scratch {
    /// Return the start of the free memory.
    function mark() internal pure returns (uint256 start) {
        assembly ("memory-safe") { start := mload(0x40) }
    }

    /// Free all memory that was allocated since `mark` returned `start`.
    function free(uint256 start) internal pure {
        assembly ("memory-safe") { mstore(0x40, start) }
    }

    /// Do what `free` does, and return a copy of `deliveries`, which must lie in the freed memory.
    function freeExcept(uint256 start, Delivery[] memory deliveries) internal pure returns (Delivery[] memory) {
        // The encoding lies behind the originals, so their copies do not reach it.
        bytes memory encoded = abi.encode(deliveries);
        free(start);
        return abi.decode(encoded, (Delivery[]));
    }
}
