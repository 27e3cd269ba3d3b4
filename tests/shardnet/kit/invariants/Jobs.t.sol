// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {AdapterTest, JobStatus, PendingJob, cheats} from "shardnet-kit/contracts/testing/AdapterTest.sol";

interface Gateway {
    function sendMessage(bytes calldata recipient, bytes calldata payload, bytes[] calldata attributes) external payable returns (bytes32);
}

contract Recipient {
    uint256 public count;

    error Refused();

    function receiveMessage(bytes32, bytes calldata, bytes calldata payload) external payable returns (bytes4) {
        if (payload.length == 0) revert Refused();
        count++;
        return msg.sig;
    }
}

/// Sends, loses and resends the messages of an adapter.
contract JobHandler is AdapterTest {
    Gateway gateway;
    address recipient;
    bytes payload;
    uint256 public sent;

    constructor(address gateway_, address recipient_, bytes memory payload_) {
        gateway = Gateway(gateway_);
        recipient = recipient_;
        payload = payload_;
    }

    function send(bool isLost, bool isSkip) external {
        cheats.deal(address(this), 5);
        gateway.sendMessage{value: 5}(abi.encodePacked(hex"00010000_03", uint24(735_701), hex"14", recipient), payload, new bytes[](0));
        sent++;
        MessageFailure failure = isSkip ? MessageFailure.Skip : MessageFailure.OutOfGas;
        cheats.assertTrue(canFailMessage(0, 1, failure));
        if (isLost) failMessage(0, 1, failure);
        else relay();
    }

    function resend() external {
        PendingJob[] memory jobs = pendingJobs();
        if (jobs.length != 0) resendJob(jobs[0]);
        relay();
    }
}

contract Jobs is AdapterTest {
    Recipient recipient;
    JobHandler handler;

    function setUp() external {
        startShards(2);
        recipient = Recipient(deployEverywhere(type(Recipient).creationCode));
        handler = new JobHandler(deployAdapter("erc7786"), address(recipient), "a");
    }

    function targetContracts() external view returns (address[] memory targets) {
        targets = new address[](1);
        targets[0] = address(handler);
    }

    function invariant_noJobIsLost() external {
        PendingJob[] memory jobs = pendingJobs();
        for (uint256 i; i < jobs.length; i++) cheats.assertTrue(jobs[i].status == JobStatus.Undelivered);
        selectShard(1);
        cheats.assertEq(recipient.count() + jobs.length, handler.sent());
        cheats.assertEq(address(recipient).balance, 5 * recipient.count());
    }
}

contract FailedJob is AdapterTest {
    address[] targets;

    function setUp() external {
        startShards(2);
        targets.push(address(new JobHandler(deployAdapter("erc7786"), deployEverywhere(type(Recipient).creationCode), "")));
    }

    function targetContracts() external view returns (address[] memory) { return targets; }
    function invariant_misuse_failedJob() external {}
}
