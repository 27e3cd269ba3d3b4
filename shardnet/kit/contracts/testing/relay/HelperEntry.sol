// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {cheats} from "../Cheats.sol";
import {Network, Shard, Shards} from "../Shards.sol";
import {Forge} from "./Forge.sol";
import {RelayHelpers} from "./RelayHelpers.sol";
import {RelayMemo, moreCheats} from "./RelayMemo.sol";
import {ShardOverlays} from "./ShardOverlays.sol";
import {ShardSwitches} from "./ShardSwitches.sol";

/// Runs in place of a helper's code, through `mockFunction`, and so gets control before and after each of its functions.
/// It undoes a call that reverts on another shard, and carries the shards from one call of the invariant fuzzer to the next.
contract HelperEntry {
    using Shards for Network;

    /// This keeps the contract out of `forge build --sizes` and of gas reports.
    bool public constant IS_TEST = true;

    /// The keys of `RelayMemo`: the shard on which the fuzzer's last call ended plus one, and the kit's error in the present call.
    bytes32 private constant LAST_SHARD = "last shard";
    bytes32 private constant ERROR = "error";
    /// The slot of `RelayHelpers.ENTRY` that is set once `RelayMemo` holds a part of the shards.
    bytes32 private constant FUZZED_SLOT = keccak256("shardnet-kit.fuzzed");

    fallback(bytes calldata) external payable returns (bytes memory output) {
        Forge.showCalls(false);
        address outer = RelayHelpers.running();
        bool isFuzzed = outer == address(0) && !RelayHelpers.isDelivering() && RelayHelpers.isCalledByForge();
        uint256 snapshot = moreCheats.snapshotState();
        RelayHelpers.setRunning(address(this));
        bool success;
        (success, output) = isFuzzed ? runFuzzed() : run();
        // The EVM cannot undo a change of shard.
        if (!success) moreCheats.revertToState(snapshot);
        moreCheats.deleteStateSnapshot(snapshot);
        RelayHelpers.setRunning(outer);
        if (isFuzzed && RelayMemo.get(ERROR).length != 0) {
            RelayHelpers.breakInvariants(abi.decode(RelayMemo.get(ERROR), (bytes)));
            success = true;
        }
        Forge.showCalls(true);
        if (!success) assembly ("memory-safe") { revert(add(output, 32), mload(output)) }
    }

    /// Never runs, because only calls with a selector are routed here. Solidity warns without it.
    receive() external payable {}

    /// Select the shard on which the fuzzer's last call ended. Return the home shard, and the snapshots that forge keeps.
    function shardnetEnter() external payable returns (uint32 home, Shard[] memory bases) {
        Network memory network = Shards.open();
        home = network.selected;
        bases = abi.decode(abi.encode(network.shards), (Shard[]));
        if (cheats.load(RelayHelpers.ENTRY, FUZZED_SLOT) == 0) {
            cheats.store(RelayHelpers.ENTRY, FUZZED_SLOT, bytes32(uint256(1)));
            RelayMemo.setNumber(LAST_SHARD, 1 + uint256(home));
            for (uint32 shard; shard < bases.length; shard++) if (shard != home) ShardOverlays.setBase(shard, bases[shard].snapshot);
        }
        network.collect();
        ShardOverlays.begin();
        network.select(lastShard());
        network.closeUnseen();
    }

    /// Save the other shards that the call has visited, and select the home shard. `known` are the call's sender and arguments.
    function shardnetLeave(uint32 home, Shard[] memory bases, bytes32[] memory known) external payable {
        Network memory network = Shards.open();
        lastShard();
        network.collect();
        uint32 last = network.selected;
        if (last != home) save(network, known);
        for (uint32 shard; shard < bases.length; shard++) {
            if (shard == home || shard == last || network.shards[shard].snapshot == bases[shard].snapshot) continue;
            network.select(shard);
            save(network, known);
        }
        network.select(home);
        ShardOverlays.flush();
        for (uint32 shard; shard < bases.length; shard++) network.shards[shard].snapshot = bases[shard].snapshot;
        network.closeUnseen();
        RelayMemo.setNumber(LAST_SHARD, 1 + uint256(last));
    }

    function shardnetSlots(bytes32[] memory slots) external view returns (bytes32[] memory) {
        bytes32[] memory values = ShardSwitches.ownValues(slots);
        // Solidity's encoder would copy them in a slow loop.
        assembly {
            mstore(sub(values, 32), 32)
            return(sub(values, 32), shl(5, add(mload(values), 2)))
        }
    }

    function shardnetNetwork() external view returns (bytes memory) {
        return Shards.stored().network;
    }

    function shardnetSetNetwork(bytes calldata network) external {
        Shards.stored().network = network;
    }

    function runFuzzed() private returns (bool success, bytes memory output) {
        RelayMemo.set(ERROR, "");
        RelayHelpers.setBusy(false);
        if (RelayHelpers.test() == address(0)) return run();
        bytes memory entered;
        (success, entered) = runOwn(abi.encodeCall(this.shardnetEnter, ()));
        if (success) (success, output) = run();
        if (success) {
            (uint32 home, Shard[] memory bases) = abi.decode(entered, (uint32, Shard[]));
            bytes32[] memory known = ShardOverlays.wordsOf(bytes.concat(abi.encode(msg.sender), msg.data[4:]));
            (success,) = runOwn(abi.encodeCall(this.shardnetLeave, (home, bases, known)));
        }
        ShardOverlays.end();
    }

    /// Run the helper's own function.
    function run() private returns (bool success, bytes memory output) {
        // During a delivery or a job, a revert is the application's.
        bool wasBusy = RelayHelpers.isBusy();
        moreCheats.mockFunction(address(this), address(this), bytes.concat(msg.sig));
        Forge.showCalls(true);
        (success, output) = address(this).delegatecall(msg.data);
        Forge.showCalls(false);
        moreCheats.mockFunction(address(this), RelayHelpers.ENTRY, bytes.concat(msg.sig));
        if (!success && !wasBusy && RelayHelpers.isBusy()) noteError(output);
    }

    function runOwn(bytes memory data) private returns (bool success, bytes memory output) {
        (success, output) = RelayHelpers.ENTRY.delegatecall(data);
        if (!success) noteError(output);
    }

    function noteError(bytes memory reason) private view {
        if (RelayMemo.get(ERROR).length == 0) RelayMemo.set(ERROR, abi.encode(reason));
        RelayHelpers.setBusy(false);
        moreCheats.resumeGasMetering();
    }

    /// Save the overlay of the selected shard, with the accounts that the handler knows by its arguments and variables.
    function save(Network memory network, bytes32[] memory known) private view {
        ShardOverlays.flush();
        ShardOverlays.noteAddresses(known);
        ShardOverlays.noteAddresses(ShardSwitches.ownValues(network.slots));
        ShardOverlays.save(network.selected);
    }

    function lastShard() private view returns (uint32) {
        uint256 last = RelayMemo.number(LAST_SHARD);
        require(last != 0, "the shards are lost: do not call clearMockedCalls in an invariant test");
        return uint32(last - 1);
    }
}
