// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ILayerZeroEndpointV2, MessagingParams} from "@layerzerolabs/lz-evm-protocol-v2/contracts/interfaces/ILayerZeroEndpointV2.sol";
import {AdapterTest, Delivery, MessageKind, cheats} from "shardnet-kit/contracts/testing/AdapterTest.sol";
import {Genesis} from "shardnet-kit/contracts/testing/Genesis.sol";
import {Recorder} from "../src/Recorder.sol";

/// A basic LayerZero endpoint on three shards, and a Recorder on each.
abstract contract Support is AdapterTest {
    address constant BOB = address(0xb0b0b0);
    bytes constant ORDERED = hex"01000104";
    address endpoint;
    Recorder recorder;

    function setUp() external {
        startShards(3, rules());
        endpoint = deployBasicAdapter("layerzero");
        recorder = Recorder(deployEverywhere(type(Recorder).creationCode));
    }

    function rules() internal pure virtual returns (uint32) { return Genesis.DEFAULT_RULES; }

    function options(uint128 gas, uint128 value) internal pure returns (bytes memory) {
        return abi.encodePacked(hex"0003_01002101", gas, value);
    }

    function composeOption(uint128 gas) internal pure returns (bytes memory) {
        return abi.encodePacked(hex"01001303_0000", gas);
    }

    function padded(address account) internal pure returns (bytes32) {
        return bytes32(uint256(uint160(account)));
    }

    function send(uint32 shard, bytes memory payload) internal returns (bytes32) {
        return send(shard, payload, options(200_000, 0));
    }

    function send(uint32 shard, bytes memory payload, bytes memory options_) internal returns (bytes32) {
        MessagingParams memory params = MessagingParams(idOf(endpoint, shard), padded(address(recorder)), payload, options_, false);
        return ILayerZeroEndpointV2(endpoint).send{value: 1 ether}(params, BOB).guid;
    }

    /// Set the mode of the Recorder on shard 1, and select shard 0.
    function setMode(Recorder.Mode mode) internal {
        selectShard(1);
        recorder.setMode(mode, "");
        selectShard(0);
    }

    /// Set the base fee of shard 1, and select shard 0.
    function setBaseFee(uint256 baseFee) internal {
        selectShard(1);
        cheats.fee(baseFee);
        selectShard(0);
    }

    /// Return how often the Recorder on shard 1 has accepted `payload`, and select shard 0.
    function count(bytes memory payload) internal returns (uint256 times) {
        selectShard(1);
        times = recorder.count(keccak256(payload));
        selectShard(0);
    }

    /// Assert that the only outcome is a job with this revert data, or a successful job if there is none.
    function assertJob(Delivery[] memory outcomes, bytes memory reason) internal pure {
        cheats.assertEq(outcomes.length, 1);
        cheats.assertTrue(outcomes[0].kind == MessageKind.Job);
        cheats.assertEq(outcomes[0].output, reason);
        cheats.assertEq(outcomes[0].success, reason.length == 0);
    }
}
