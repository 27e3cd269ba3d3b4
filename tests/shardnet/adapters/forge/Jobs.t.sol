// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ILayerZeroEndpointV2, Origin} from "@layerzerolabs/lz-evm-protocol-v2/contracts/interfaces/ILayerZeroEndpointV2.sol";
import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";
import {Delivery, IAdapter, JobErrors, JobStatus, MessageKind, PendingJob, cheats} from "shardnet-kit/contracts/testing/AdapterTest.sol";
import {Recorder} from "../src/Recorder.sol";
import {Support} from "./Support.sol";

/// Holding, failing, retrying and losing jobs. Each test named `test_misuse_` must fail, as test_forge.py lists.
contract JobsTest is Support {
    bytes refused = abi.encodeWithSelector(Recorder.Refused.selector);

    function test_heldJobsOfAllShardsAreListedOldestFirst() external {
        holdJobs();
        bytes32[3] memory ids = [send(2, "a"), send(1, "b"), send(2, "compose c", bytes.concat(options(200_000, 0), composeOption(100_000)))];
        cheats.assertEq(relay().length, 0);
        PendingJob[] memory jobs = pendingJobs();
        cheats.assertEq(jobs.length, 3);
        for (uint256 i; i < 3; i++) cheats.assertTrue(jobs[i].id == ids[i] && jobs[i].destination == (i == 1 ? 1 : 2));
        cheats.assertEq(runJob(jobs[2]).id, ids[2]);
        cheats.assertEq(pendingJobs()[2].selector, Recorder.lzCompose.selector);
        Delivery[] memory rest = releaseJobs();
        cheats.assertTrue(rest.length == 3 && rest[0].id == ids[0] && rest[1].id == ids[1]);
        cheats.assertEq(pendingJobs().length, 0);
    }

    function test_moreJobsThanOnePageKeepTheirOrder() external {
        holdJobs();
        bytes32[70] memory ids;
        for (uint256 i; i < ids.length; i++) ids[i] = send(1, abi.encode(i));
        relay();
        runJob(pendingJobs()[0]);
        Delivery[] memory rest = releaseJobs();
        cheats.assertEq(rest.length, 69);
        for (uint256 i; i < rest.length; i++) cheats.assertEq(rest[i].id, ids[i + 1]);
    }

    function test_twiceAsManyHeldJobsTakeAboutTwiceTheMemory() external {
        uint256[2] memory sizes;
        for (uint256 round; round < 2; round++) {
            holdJobs();
            for (uint256 i; i < 15 << round; i++) send(1, abi.encode(round, i));
            uint256 size;
            assembly { size := mload(0x40) }
            relay();
            releaseJobs();
            assembly { size := sub(mload(0x40), size) }
            sizes[round] = size;
        }
        cheats.assertLt(sizes[1], sizes[0] * 21 / 10);
    }

    function test_aFailedJobKeepsItsCoinsUntilARetry() external {
        allowFailedJobs(true);
        setMode(Recorder.Mode.Revert);
        send(1, "a", options(200_000, 7));
        assertJob(relay(), refused);
        cheats.assertEq(relay().length, 0);
        cheats.assertEq(runJob(pendingJobs()[0]).output, refused);
        PendingJob memory job = pendingJobs()[0];
        cheats.assertTrue(job.status == JobStatus.Failed && job.failures == 2 && job.value == 7 && job.app == address(recorder));
        cheats.assertEq(job.reason, refused);
        setMode(Recorder.Mode.Accept);
        Delivery memory retried = runJob(job);
        cheats.assertTrue(retried.success && retried.amount == 7 && retried.logs[0].emitter == address(recorder));
        selectShard(1);
        cheats.assertEq(address(recorder).balance, 7);
        cheats.assertEq(count("a"), 1);
    }

    function test_aJobThatRanOutOfGasSucceedsWithMore() external {
        allowFailedJobs(true);
        send(1, "a", options(10_000, 0));
        assertJob(relay(), abi.encodeWithSelector(IAdapter.JobOutOfGas.selector, 10_000));
        cheats.assertTrue(runJob(pendingJobs()[0], 200_000).success);
    }

    function test_aJobTooLargeForADeliveryRunsOnce() external {
        send(1, "a", options(3_000_000, 0));
        assertJob(relay(), "");
        cheats.assertEq(count("a"), 1);
    }

    function test_aBlockedJobIsAFailureAndRunsOnceItIsFree() external {
        allowFailedJobs(true);
        setMode(Recorder.Mode.Revert);
        send(1, "a");
        assertJob(relay(), refused);
        setMode(Recorder.Mode.Accept);
        bytes memory blocked = abi.encodeWithSelector(IAdapter.JobBlocked.selector, send(1, "b", bytes.concat(options(200_000, 0), ORDERED)));
        assertJob(relay(), blocked);
        PendingJob[] memory jobs = pendingJobs();
        cheats.assertTrue(jobs[1].status == JobStatus.Blocked);
        cheats.assertEq(runJob(jobs[1]).output, blocked);
        runJob(jobs[0]);
        assertJob(relay(), "");
        cheats.assertEq(count("b"), 1);
    }

    function test_theLogsOfARevertedCallAreNoOutcome() external {
        allowFailedJobs(true);
        holdJobs();
        Origin memory origin = Origin(1, padded(address(this)), 1);
        bytes32 id = send(1, "a");
        relay();
        selectShard(1);
        cheats.prank(address(recorder));
        ILayerZeroEndpointV2(endpoint).setDelegate(address(this));
        selectShard(0);
        OUTBOX.send{value: 1 ether}(1, address(this), 0, 900_000, BOB, abi.encodeCall(this.clearAndRevert, (origin, id)));
        Delivery[] memory outcomes = relay();
        cheats.assertTrue(outcomes.length == 1 && outcomes[0].success && pendingJobs().length == 1);
    }

    /// Catch a call that logs JobDone and then reverts.
    function clearAndRevert(Origin memory origin, bytes32 id) external {
        if (msg.sender == address(this)) {
            ILayerZeroEndpointV2(endpoint).clear(address(recorder), origin, id, "a");
            revert("cleared");
        }
        try this.clearAndRevert(origin, id) {} catch Error(string memory reason) {
            cheats.assertEq(reason, "cleared");
        }
    }

    function test_aLongPayloadWithCoinsIsOneMessage() external {
        bytes memory payload = new bytes(10_000);
        for (uint256 i; i < payload.length; i += 7) payload[i] = bytes1(uint8(i));
        send(1, payload, options(200_000, 5));
        send(1, "later");
        assertJob(relay(1), "");
        cheats.assertTrue(count(payload) == 1 && count("later") == 0);
    }

    function test_nativeDropsAndPlainMessagesAreReturned() external {
        send(1, "a", abi.encodePacked(options(200_000, 3), hex"01003102", uint128(5), padded(BOB)));
        OUTBOX.transfer{value: 9}(2, BOB);
        Delivery[] memory outcomes = relay();
        cheats.assertEq(outcomes.length, 3);
        cheats.assertTrue(outcomes[0].kind == MessageKind.Transfer && outcomes[0].amount == 5);
        cheats.assertTrue(outcomes[1].kind == MessageKind.Job && outcomes[1].amount == 3 && outcomes[2].amount == 9);
    }

    function testFuzz_aFailedCarrierGivesAnUndeliveredJob(bool isSkip, bool isLong, bool hasCoins) external {
        bytes memory payload = new bytes(isLong ? 10_000 : 1);
        OUTBOX.transfer{value: 9}(2, BOB);
        bytes32 id = send(1, payload, options(200_000, hasCoins ? 5 : 0));
        cheats.assertTrue(canFailMessage(0, 1, MessageFailure.OutOfGas) && !canFailMessage(MessageFailure.Skip));
        Delivery memory lost = failMessage(0, 1, isSkip ? MessageFailure.Skip : MessageFailure.OutOfGas);
        cheats.assertTrue(lost.kind == MessageKind.Job && lost.id == id && !lost.success);
        cheats.assertEq(lost.output, abi.encodeWithSelector(JobErrors.MessageUndelivered.selector, id, ""));
        cheats.assertEq(relay().length, 1);
        PendingJob[] memory jobs = pendingJobs();
        cheats.assertTrue(jobs.length == 1 && jobs[0].status == JobStatus.Undelivered && count(payload) == 0);
        resendJob(jobs[0]);
        assertJob(relay(), "");
        cheats.assertEq(count(payload), 1);
    }

    function test_misuse_failedJob() external {
        setMode(Recorder.Mode.Revert);
        send(1, "a", options(200_000, 7));
        relay();
    }

    function test_misuse_failedCompose() external {
        send(1, "compose a");
        relay();
    }

    function test_misuse_failedByHand() external {
        holdJobs();
        send(1, "a", options(10_000, 0));
        relay();
        runJob(pendingJobs()[0]);
    }

    function test_misuse_secondRun() external {
        holdJobs();
        send(1, "a");
        relay();
        PendingJob memory job = pendingJobs()[0];
        runJob(job);
        runJob(job);
    }
}

/// Before protocol version 5, a rise of the base fee skips an adapter's message.
contract SkippedJobsTest is Support {
    function rules() internal pure override returns (uint32) { return 4; }

    function test_anUndeliveredMessageIsListedAndResent() external {
        allowFailedJobs(true);
        bytes32 id = send(1, new bytes(3000), options(200_000, 5));
        setBaseFee(1000 gwei);
        assertJob(relay(), abi.encodeWithSelector(JobErrors.MessageUndelivered.selector, id, ""));
        setBaseFee(1 gwei);
        bytes32 next = send(1, "next");
        assertJob(relay(), abi.encodeWithSelector(IAdapter.JobBlocked.selector, next));
        PendingJob[] memory jobs = pendingJobs();
        cheats.assertTrue(jobs.length == 2 && jobs[0].status == JobStatus.Undelivered && jobs[0].destination == 1);
        resendJob(jobs[0]);
        allowFailedJobs(false);
        cheats.assertEq(relay().length, 2);
        cheats.assertTrue(count(new bytes(3000)) == 1 && count("next") == 1 && pendingJobs().length == 0);
    }

    function test_misuse_undelivered() external {
        send(1, "a");
        setBaseFee(1000 gwei);
        relay();
    }
}
