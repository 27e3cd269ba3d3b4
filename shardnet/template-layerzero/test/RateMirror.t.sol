// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {AdapterTest, PendingJob, cheats} from "shardnet-kit/contracts/testing/AdapterTest.sol";
import {RateMirror} from "../src/RateMirror.sol";

contract RateMirrorTest is AdapterTest {
    RateMirror mirror;
    uint32[2] eids;

    function setUp() public {
        startShards(2);
        address endpoint = deployAdapter("layerzero");
        eids = [idOf(endpoint, 0), idOf(endpoint, 1)];
        mirror = RateMirror(deployEverywhere(bytes.concat(type(RateMirror).creationCode, abi.encode(endpoint, this))));
        bytes32 peer = bytes32(uint256(uint160(address(mirror))));
        selectShard(1);
        mirror.setPeer(eids[0], peer);
        selectShard(0);
        mirror.setPeer(eids[1], peer);
    }

    function publish(uint256 rate) private {
        mirror.publish{value: mirror.quote(eids[1])}(eids[1], rate);
    }

    function test_mirrorsARate() public {
        publish(5);
        relay();
        selectShard(1);
        cheats.assertEq(mirror.rateFrom(eids[0]), 5);
    }

    function test_retriesAMessageAfterAPause() public {
        allowFailedJobs(true);
        publish(5);
        selectShard(1);
        mirror.setPaused(true);
        cheats.assertEq(relay()[0].output, abi.encodeWithSelector(RateMirror.Paused.selector));
        mirror.setPaused(false);
        runJob(pendingJobs()[0]);
        cheats.assertEq(mirror.rateFrom(eids[0]), 5);
    }

    function test_keepsTheNewestRateInReverseOrder() public {
        holdJobs();
        publish(5);
        publish(6);
        relay();
        PendingJob[] memory jobs = pendingJobs();
        runJob(jobs[1]);
        runJob(jobs[0]);
        selectShard(1);
        cheats.assertEq(mirror.rateFrom(eids[0]), 6);
    }
}
