// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {INBOX} from "shardnet-kit/contracts/IInbox.sol";
import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";
import {Delivery, ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {Probe} from "../src/Probe.sol";

interface Environment {
    function envBytes(string calldata name) external view returns (bytes memory);
    function envUint(string calldata name) external view returns (uint256);
}

/// Runs the cases of cases.py, which arrive in a variable, and logs what happened in each.
contract Cases is ShardTest {
    struct Case { address to; uint256 value; bytes data; uint256[3] baseFees; uint8[2] failures; }

    event log_bytes(bytes);

    function test_cases() external {
        (address sender, address[] memory watched, Case[] memory cases) =
            abi.decode(Environment(address(cheats)).envBytes("CASES"), (address, address[], Case[]));
        start();
        address probe = deployEverywhere(type(Probe).creationCode);
        cheats.deal(sender, 100 ether);
        for (uint256 i; i < cases.length; i++) {
            uint256 snapshot = cheats.snapshotState();
            cheats.prank(sender, sender);
            (bool success,) = cases[i].to.call{value: cases[i].value}(cases[i].data);
            require(success, "a case's transaction reverted");
            for (uint32 shard; shard < 3; shard++) {
                selectShard(shard);
                if (cases[i].baseFees[shard] != 0) cheats.fee(cases[i].baseFees[shard]);
            }
            Delivery[] memory deliveries = deliver(cases[i].failures);
            emit log_bytes(abi.encode(deliveries, observe(0, probe, watched), observe(1, probe, watched), observe(2, probe, watched)));
            selectShard(0);
            cheats.revertToState(snapshot);
            cheats.fee(1 gwei);
        }
    }

    /// Deliver all messages. A failure for the first or second is one more than its `MessageFailure`.
    function deliver(uint8[2] memory failures) private returns (Delivery[] memory all) {
        if (failures[0] + failures[1] == 0) return relay();
        all = new Delivery[](2);
        for (uint256 i; i < 2; i++) all[i] = failures[i] == 0 ? relay(1)[0] : failMessage(MessageFailure(failures[i] - 1));
        require(relay().length == 0, "a case with a failure has more than two messages");
    }

    /// Zero stands for the default version.
    function start() private {
        uint32 rules = uint32(Environment(address(cheats)).envUint("RULES"));
        if (rules == 0) startShards(3);
        else startShards(3, rules);
    }

    function test_limits() external {
        start();
        emit log_bytes(abi.encode(cheats.load(address(OUTBOX), bytes32(uint256(1)))));
    }

    function observe(uint32 shard, address probe, address[] memory watched) private returns (uint256[] memory words) {
        selectShard(shard);
        words = new uint256[](5 + watched.length);
        (words[0], words[1]) = (Probe(probe).count(), OUTBOX.awaitedBy(probe));
        for (uint32 source; source < 3; source++) words[2 + source] = INBOX.nextNonce(source);
        for (uint256 i; i < watched.length; i++) words[5 + i] = watched[i].balance;
    }
}
