// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {JobState} from "./IAdapter.sol";
import {JobStore} from "./JobStore.sol";

/// The terms of one attempt to run a job.
struct Attempt {
    /// The application's gas. `ALL_GAS` gives it all that is left, and lets its failure revert the caller.
    uint64 gas;
    uint256 value;
    address executor;
    bytes extraData;
}

uint64 constant ALL_GAS = type(uint64).max;

/// Runs jobs. A job is marked as done before its application runs, in the same call frame, so it succeeds at most once.
abstract contract Jobs is JobStore {
    enum Outcome { NotRun, Failed, Succeeded }

    /// Gas that is kept back from an attempt, to record its failure.
    uint256 private constant RECORDING_GAS = 40_000;
    /// Gas for the CALL instruction, and for reporting the application's failure.
    uint256 private constant CALLING_GAS = 25_000;
    uint256 private constant REASON_BYTES_MAX = 1024;

    /// The job whose application is running, or zero.
    bytes32 internal transient running;

    /// Tells the application's failure from the adapter's own lack of gas. It never leaves the adapter.
    error AppFailed(bytes reason);
    error NotSelf(address caller);

    function execute(bytes32 id, uint64 gas) external returns (bool success) {
        if (running != 0) revert JobRunning();
        if (records[id].state != JobState.Pending) revert JobNotPending(id);
        if (isBlocked(id)) revert JobBlocked(id);
        if (gas < records[id].gas) revert JobGasTooLow(records[id].gas);
        Outcome outcome = attempt(id, gas);
        if (outcome == Outcome.NotRun) revert GasShort(gas);
        return outcome == Outcome.Succeeded;
    }

    /// Run a job in a frame of its own, which a failure reverts as a whole. Only the adapter calls this.
    function runJob(bytes32 id, uint64 gas, address executor) external {
        if (msg.sender != address(this)) revert NotSelf(msg.sender);
        if (isBlocked(id)) revert JobBlocked(id);
        perform(id, Attempt(gas, records[id].value, executor, ""));
    }

    /// Call the job's application with `callApp`, and update the standard's own records.
    function deliver(bytes32 id, bytes memory content, Attempt memory terms) internal virtual;

    /// Run the jobs of the message `id` that have had no attempt yet, as far as the gas allows. This never reverts.
    function runWaiting(bytes32 id) internal {
        for (uint256 i; gasleft() > 2 * RECORDING_GAS && i <= followers[id].length; i++) {
            bytes32 next = i == 0 ? id : followers[id][i - 1];
            if (records[next].state == JobState.Pending && records[next].failures == 0) attempt(next, records[next].gas);
        }
    }

    /// Run a job as the standard's own retry function does: with the caller's gas and coins, and reverting if it fails.
    /// The job has its own coins, so as many of the caller's return. If the caller rejects them, they join the pool.
    function retry(bytes32 id, bytes memory extraData) internal {
        uint256 own = records[id].value;
        uint256 spare = msg.value < own ? msg.value : own;
        reserved += spare;
        perform(id, Attempt(ALL_GAS, own + msg.value - spare, msg.sender, extraData));
        reserved -= spare;
        assembly ("memory-safe") { if spare { pop(call(gas(), caller(), spare, 0, 0, 0, 0)) } }
    }

    /// Call the application, and return the first word that it returns. Revert if it fails.
    function callApp(address app, bytes memory data, Attempt memory terms) internal returns (bytes32 word) {
        if (app.code.length == 0) fail(abi.encodeWithSelector(NoCode.selector, app), terms);
        uint256 limit = terms.gas;
        uint256 value = terms.value;
        uint256 before = gasleft();
        if (limit != ALL_GAS && before < limit * 64 / 63 + CALLING_GAS) revert GasShort(limit);
        bool success;
        uint256 size;
        assembly ("memory-safe") {
            mstore(0, 0)
            success := call(limit, app, value, add(data, 32), mload(data), 0, 32)
            word := mload(0)
            size := returndatasize()
        }
        if (success) return size < 32 ? bytes32(0) : word;
        // A contract reverts without data if its inner call runs out of gas, and keeps 1/64 at each level.
        if (size == 0 && before - gasleft() >= limit - limit / 16) fail(abi.encodeWithSelector(JobOutOfGas.selector, limit), terms);
        bytes memory reason = new bytes(size < REASON_BYTES_MAX ? size : REASON_BYTES_MAX);
        assembly ("memory-safe") { returndatacopy(add(reason, 32), 0, mload(reason)) }
        fail(reason, terms);
    }

    /// Revert the running job as failed.
    function fail(bytes memory reason, Attempt memory terms) internal pure {
        if (terms.gas != ALL_GAS) revert AppFailed(reason);
        assembly ("memory-safe") { revert(add(reason, 32), mload(reason)) }
    }

    function perform(bytes32 id, Attempt memory terms) private {
        if (running != 0) revert JobRunning();
        complete(id);
        running = id;
        deliver(id, contentOf(records[id].source, id), terms);
        running = 0;
        emit JobDone(id);
    }

    function attempt(bytes32 id, uint64 gas) private returns (Outcome) {
        if (gasleft() < uint256(gas) + RECORDING_GAS + CALLING_GAS) return Outcome.NotRun;
        try this.runJob{gas: gasleft() - RECORDING_GAS}(id, gas, msg.sender) {
            return Outcome.Succeeded;
        } catch (bytes memory error) {
            if (bytes4(error) != AppFailed.selector) return Outcome.NotRun;
            // The reason's length and bytes follow the selector and an offset.
            bytes memory reason;
            assembly ("memory-safe") { reason := add(error, 68) }
            Record storage record = records[id];
            if (record.failures < type(uint32).max) record.failures++;
            record.triedIn = uint48(block.number);
            emit JobFailed(id, reason);
            return Outcome.Failed;
        }
    }
}
