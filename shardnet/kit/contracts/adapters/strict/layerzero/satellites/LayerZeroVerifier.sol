// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {Satellite} from "../../Satellite.sol";
import {ILzVerifier, VerifierJob} from "../Interfaces.sol";

/// Plays a verifier (DVN) with a fixed fee. It signs nothing: the receive library counts a message's arrival as its vote.
contract LayerZeroVerifier is Satellite, ILzVerifier {
    uint256 private constant FEE_WEI = 100_000 gwei;

    error DVN_UnsupportedOptionType(uint8 optionType);

    function getFee(uint32, uint64, address, bytes calldata options) external pure returns (uint256) {
        return feeFor(options);
    }

    function assignJob(VerifierJob calldata, bytes calldata options) external payable returns (uint256) {
        return feeFor(options);
    }

    /// Return the fee. No option is supported. An entry is a worker's id, a size in two bytes, the verifier's index and a type.
    function feeFor(bytes calldata options) private pure returns (uint256) {
        if (options.length == 0) return FEE_WEI;
        revert DVN_UnsupportedOptionType(uint8(options[4]));
    }
}
