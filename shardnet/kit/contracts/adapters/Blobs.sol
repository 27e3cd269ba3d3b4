// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

/// Keeps bytes as the code of a contract, which costs less than a third of storage.
library Blobs {
    /// The creation ran out of gas.
    error BlobNotStored();

    /// Store `data`, and return its address. The code starts with STOP, so it cannot be run.
    function store(bytes memory data) internal returns (address blob) {
        // PUSH2 size, DUP1, PUSH1 10, PUSH0, CODECOPY, PUSH0, RETURN
        bytes memory creation = abi.encodePacked(hex"61", uint16(data.length + 1), hex"80600a5f395ff3", hex"00", data);
        assembly ("memory-safe") { blob := create(0, add(creation, 32), mload(creation)) }
        if (blob == address(0)) revert BlobNotStored();
    }

    /// Return a blob's first `size` bytes, or all if it has fewer.
    function load(address blob, uint256 size) internal view returns (bytes memory data) {
        data = new bytes(size < blob.code.length ? size : blob.code.length - 1);
        assembly ("memory-safe") { extcodecopy(blob, add(data, 32), 1, mload(data)) }
    }
}
