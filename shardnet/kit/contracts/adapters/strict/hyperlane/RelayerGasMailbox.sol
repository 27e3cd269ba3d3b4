// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {OVERHEAD_GAS, requestedGas} from "./Formats.sol";
import {StrictHyperlaneMailbox} from "./StrictHyperlaneMailbox.sol";

/// A strict mailbox whose jobs get the most gas for which Hyperlane's relayer would still deliver them.
///
/// That relayer delivers once half of its estimate is paid. The overhead counts both as paid and as used.
contract RelayerGasMailbox is StrictHyperlaneMailbox {
    /// Lets forge tests recognize this mailbox without embedding its code.
    bool public constant HAS_RELAYER_GAS = true;

    function jobGas(bytes calldata metadata) internal pure override returns (uint256 gas) {
        gas = requestedGas(metadata);
        // `dispatch` rejects this amount, and its error must name the sender's own number.
        if (gas > JOB_GAS_MAX) return gas;
        gas = 2 * (gas + OVERHEAD_GAS) - OVERHEAD_GAS;
        return gas < JOB_GAS_MAX ? gas : JOB_GAS_MAX;
    }
}
