// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {Satellite} from "../../Satellite.sol";

/// The library that an application selects to close a path, in either direction.
contract LayerZeroBlockedLibrary is Satellite {
    uint8 public constant messageLibType = 2;

    /// The application has selected the blocked library.
    error LZ_NotImplemented();

    fallback() external {
        revert LZ_NotImplemented();
    }

    function isSupportedEid(uint32) external pure returns (bool) {
        return true;
    }

    function version() external pure returns (uint64 major, uint8 minor, uint8 endpointVersion) {
        return (type(uint64).max, type(uint8).max, 2);
    }
}
