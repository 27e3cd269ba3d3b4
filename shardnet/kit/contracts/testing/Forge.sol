// SPDX-License-Identifier: MIT
pragma solidity ^0.8.22;

import {cheats} from "./Cheats.sol";

/// Controls what forge's traces show, and tells how forge runs calls.
library Forge {
    address private constant PROBE = address(uint160(uint256(keccak256("shardnet-kit.probe"))));
    /// Returns the transient slot 0, and sets it to 1.
    bytes private constant PROBE_RUNTIME = hex"5f5c5f5260015f5d60205ff3";

    /// Choose whether traces show the following calls. A test runner that lacks these cheatcodes shows all calls.
    function showCalls(bool isShown) internal view {
        (bool isSupported,) = address(cheats).staticcall(abi.encodeWithSignature(isShown ? "resumeTracing()" : "pauseTracing()"));
        isSupported; // Solidity warns of an unused result.
    }

    /// Make traces show `account` as `name`. Return `account`.
    function labeled(address account, string memory name) internal returns (address) {
        showCalls(false);
        cheats.label(account, name);
        showCalls(true);
        return account;
    }

    /// Return whether each call of the test is a transaction of its own, as with `--isolate` or `--gas-report`.
    function isolatesCalls() internal returns (bool) {
        cheats.etch(PROBE, PROBE_RUNTIME);
        bool success;
        bytes memory output;
        for (uint256 i; i < 2; i++) {
            cheats.prank(PROBE, PROBE); // A transaction would raise the test's own nonce.
            (success, output) = PROBE.call("");
        }
        return success && bytes32(output) == 0;
    }
}
