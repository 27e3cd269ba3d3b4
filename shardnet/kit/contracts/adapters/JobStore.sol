// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {Blobs} from "./Blobs.sol";
import {Job, JobState} from "./IAdapter.sol";
import {Ids} from "./Ids.sol";

/// Stores jobs with their content and coins. Everything is in the state, so a job outlives the pruning of its block.
abstract contract JobStore is Ids {
    struct Record {
        JobState state;
        uint32 source;
        /// Index in `pending`.
        uint32 position;
        uint40 number;
        uint48 queuedIn;
        uint48 triedIn;
        uint32 failures;
        address app;
        bytes4 selector;
        uint64 gas;
        uint256 value;
    }

    /// The parts of a job's content, as blobs.
    struct Content {
        uint8 stored;
        mapping(uint256 index => address) parts;
    }

    uint256 private constant PAGE_JOBS_MAX = 64;

    mapping(bytes32 id => Record) internal records;
    /// The further jobs that a message has caused on this shard.
    mapping(bytes32 id => bytes32[]) internal followers;
    /// Wei that belong to jobs, and not to the pool.
    uint256 internal reserved;
    /// Keyed by source, so that no shard can add a part to another shard's message.
    mapping(uint32 source => mapping(bytes32 id => Content)) private contents;
    bytes32[] private pending;
    uint40 private jobCount;

    function pool() public view returns (uint256) {
        return address(this).balance - reserved;
    }

    function getJob(bytes32 id) public view returns (Job memory job) {
        Record storage record = records[id];
        job.id = id;
        job.state = record.state;
        job.number = record.number;
        job.source = record.source;
        job.app = record.app;
        job.selector = record.selector;
        job.gas = record.gas;
        job.value = record.value;
        job.failures = record.failures;
        job.queuedIn = record.queuedIn;
        job.triedIn = record.triedIn;
        job.isBlocked = record.state == JobState.Pending && isBlocked(id);
    }

    function jobsOf(bytes32 id) external view returns (Job[] memory jobs) {
        if (records[id].state == JobState.Unknown) return jobs;
        jobs = new Job[](1 + followers[id].length);
        for (uint256 i; i < jobs.length; i++) jobs[i] = getJob(i == 0 ? id : followers[id][i - 1]);
    }

    function pendingJobs(uint256 start) external view returns (Job[] memory jobs) {
        uint256 left = start < pending.length ? pending.length - start : 0;
        jobs = new Job[](left < PAGE_JOBS_MAX ? left : PAGE_JOBS_MAX);
        for (uint256 i; i < jobs.length; i++) jobs[i] = getJob(pending[start + i]);
    }

    /// Return whether the standard forbids running a pending job now.
    function isBlocked(bytes32 id) internal view virtual returns (bool) {}

    /// Store one part of a job's content, and return the number of parts that are stored.
    function storePart(uint32 source, bytes32 id, uint256 index, bytes memory data) internal returns (uint8) {
        Content storage content = contents[source][id];
        content.parts[index] = Blobs.store(data);
        return ++content.stored;
    }

    /// Return the content of a job whose parts are all stored.
    function contentOf(uint32 source, bytes32 id) internal view returns (bytes memory data) {
        Content storage content = contents[source][id];
        for (uint256 i; i < content.stored; i++) {
            data = bytes.concat(data, Blobs.load(content.parts[i], type(uint256).max));
        }
    }

    /// Return up to `size` bytes from the first part of a job's content.
    function headOf(uint32 source, bytes32 id, uint256 size) internal view returns (bytes memory) {
        return Blobs.load(contents[source][id].parts[0], size);
    }

    /// Add a pending job. Its `value` must be reserved already.
    function queue(bytes32 id, uint32 source, address app, bytes4 selector, uint64 gas, uint256 value) internal {
        assert(records[id].state == JobState.Unknown);
        records[id] = Record(JobState.Pending, source, uint32(pending.length), ++jobCount, uint48(block.number), 0, 0, app, selector, gas, value);
        pending.push(id);
        emit JobQueued(id, app, selector);
    }

    /// Mark a pending job as done, and release its coins.
    function complete(bytes32 id) internal {
        Record storage record = records[id];
        if (record.state != JobState.Pending) revert JobNotPending(id);
        record.state = JobState.Done;
        record.triedIn = uint48(block.number);
        reserved -= record.value;
        bytes32 last = pending[pending.length - 1];
        pending[record.position] = last;
        records[last].position = record.position;
        pending.pop();
    }
}
