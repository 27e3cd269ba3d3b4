// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {Drop, Options} from "../../../layerzero/Options.sol";
import {Origin} from "../../../layerzero/Types.sol";
import {Satellite} from "../../Satellite.sol";
import {ExecutorOptions} from "../ExecutorOptions.sol";
import {ILzEndpoint, ILzExecutor} from "../Interfaces.sol";

/// Plays LayerZero's executor: prices a message's options, and pays its native drops.
/// Prices are fixed, because applications must pay a quote exactly, and the base fee changes before their transaction.
contract LayerZeroExecutor is Satellite, ILzExecutor {
    uint256 private constant WEI_PER_GAS = 1 gwei;
    uint256 private constant GAS_PER_BYTE = 16;
    uint64 private constant BASE_GAS = 5000;
    uint256 private constant ORDERED_SURCHARGE_PERCENT = 2;
    uint128 private constant OPTIONS_WEI_MAX = 10 ether;

    event NativeDropApplied(Origin origin, uint32 dstEid, address oapp, Drop[] params, bool[] success);

    error Executor_NoOptions();
    error Executor_NativeAmountExceedsCap(uint256 amount, uint256 cap);
    error Executor_ZeroLzReceiveGasProvided();
    error NotEndpoint(address caller);

    function assignJob(uint32 dstEid, address sender, uint256 size, bytes calldata entries) external view returns (uint256) {
        return getFee(dstEid, sender, size, entries);
    }

    /// Pay each drop with a call. The executor keeps the coins that a receiver rejects.
    function nativeDrop(Origin memory origin, uint32 dstEid, address oapp, Drop[] memory drops, uint256 gas) external payable {
        require(msg.sender == adapter, NotEndpoint(msg.sender));
        bool[] memory outcomes = new bool[](drops.length);
        for (uint256 i; i < drops.length; i++) outcomes[i] = tryToPay(drops[i].to, drops[i].amount, gas);
        emit NativeDropApplied(origin, dstEid, oapp, drops, outcomes);
    }

    function dstConfig(uint32 dstEid)
        external
        view
        returns (uint64 lzReceiveBaseGas, uint16 multiplierBps, uint128 floorMarginUSD, uint128 nativeCap, uint64 lzComposeBaseGas)
    {
        if (ILzEndpoint(adapter).isSupportedEid(dstEid)) return (BASE_GAS, 10_000, 0, OPTIONS_WEI_MAX, 0);
    }

    /// Return the options' coins, plus the price of their gas and of the message's `size` bytes.
    function getFee(uint32, address, uint256 size, bytes calldata entries) public pure returns (uint256) {
        require(entries.length != 0, Executor_NoOptions());
        Options memory options = ExecutorOptions.decode(entries);
        uint256 gas = BASE_GAS + options.gas;
        uint256 coins = options.value;
        for (uint256 i; i < options.drops.length; i++) coins += options.drops[i].amount;
        for (uint256 i; i < options.composes.length; i++) {
            gas += options.composes[i].gas;
            coins += options.composes[i].value;
        }
        require(coins <= OPTIONS_WEI_MAX, Executor_NativeAmountExceedsCap(coins, OPTIONS_WEI_MAX));
        require(options.gas != 0, Executor_ZeroLzReceiveGasProvided());
        if (options.isOrdered) gas += gas * ORDERED_SURCHARGE_PERCENT / 100;
        return coins + (gas + size * GAS_PER_BYTE) * WEI_PER_GAS;
    }

    /// Call `to` without copying its output, which could use up the job's gas. Return whether it accepted the coins.
    function tryToPay(address to, uint256 amount, uint256 limit) private returns (bool success) {
        assembly ("memory-safe") { success := call(limit, to, amount, 0, 0, 0, 0) }
    }
}
