// SPDX-License-Identifier: MIT
pragma solidity ^0.8.26;

/// Registers as an adapter, and always lists one waiting job.
contract Imitator {
    constructor(address directory) {
        (bool success,) = directory.call(abi.encodeWithSignature("register()"));
        require(success);
    }

    function standard() external pure returns (string memory) {
        return "hyperlane";
    }

    /// A job has twelve fields, of which the second is its state.
    function pendingJobs(uint256) external pure returns (uint256[12][] memory jobs) {
        jobs = new uint256[12][](1);
        jobs[0][1] = 1;
    }

    function execute(bytes32, uint64) external {}
}
