// SPDX-License-Identifier: MIT
pragma solidity ^0.8.22;

// Generated from contracts/testing/adapters/Placements.sol by `python -m tools.build_pinned_kit`. Do not edit.

import {ERC7786_CODE, HYPERLANE_CODE, LAYERZERO_CODE} from "../../adapters/AdapterCode.sol";
import {DIRECTORY} from "../../adapters/DirectoryCode.sol";
import {IAdapter} from "../../adapters/IAdapter.sol";
import {cheats} from "../../../testing/Cheats.sol";
import {Genesis} from "../Genesis.sol";
import {Network, Shards} from "../Shards.sol";

/// Creates an adapter at any address and with any ids.
library Placements {
    using Shards for Network;

    /// `StrictPlacements` marks its adapters in this slot, so that this library recognizes them without embedding their code.
    bytes32 internal constant STRICT_SLOT = keccak256("strict adapter");
    uint256 private constant POOL_WEI = 100 ether;
    /// Precompiles and system contracts have addresses up to this one.
    address private constant LAST_RESERVED = address(0xffff);

    /// Return the address at which a network has the adapter of `standard`.
    function defaultAddress(string memory standard) internal pure returns (address) {
        return Genesis.createdAddress(creationCode(standard), 0);
    }

    /// Create an adapter on all shards that lack it, and return `at`. Unless `hasIds`, `ids` is empty.
    function place(string memory standard, address at, uint32[] memory ids, bool hasIds) internal returns (address) {
        Network memory network = Shards.open();
        network.collect();
        // Gas metering is paused from here on. Any earlier work would change users' gas snapshots.
        bytes memory code = creationCode(standard);
        if (hasIds) checkIds(standard, ids, network.shards.length);
        uint32 selected = network.selected;
        for (uint32 shard; shard < network.shards.length; shard++) {
            network.select(shard);
            if (!isAdapter(standard, at)) create(code, at, ids);
            else require(!isStrict(at), "the adapter at this address is strict: use deployStrictAdapter");
            requireIds(at, ids);
        }
        cheats.label(at, standard);
        network.select(selected);
        network.close();
        return at;
    }

    /// Revert unless code may be placed at `at` on the selected shard.
    function requireFree(address at) internal view {
        require(at > LAST_RESERVED, "this address is reserved for the protocol: choose another address for the adapter");
        bool isFree = at.code.length == 0 && cheats.getNonce(at) == 0 && at.balance == 0 && at != address(DIRECTORY);
        require(isFree, "this address is in use, and an adapter cannot replace a contract or an account: choose another address");
    }

    /// Revert unless the adapter on the selected shard has these ids.
    function requireIds(address at, uint32[] memory ids) internal view {
        for (uint32 i; i < ids.length; i++) {
            require(IAdapter(at).idOf(i) == ids[i], "the adapter at this address has other ids: choose another for a second one");
        }
    }

    /// Create an adapter from its creation code on the selected shard.
    function create(bytes memory code, address at, uint32[] memory ids) internal {
        requireFree(at);
        // The constructor runs at the chosen address, so it registers that address with the directory.
        cheats.etch(at, code);
        cheats.setNonce(at, 1);
        (bool success, bytes memory runtimeCode) = at.call("");
        require(success, "the adapter's constructor reverted: set evm_version in foundry.toml to cancun or later");
        cheats.etch(at, runtimeCode);
        cheats.deal(at, POOL_WEI);
        for (uint256 shard; shard < ids.length; shard++) Shards.store(at, bytes32(shard), bytes32(uint256(ids[shard])));
    }

    /// Revert unless `ids` are valid for the standard and the number of shards.
    function checkIds(string memory standard, uint32[] memory ids, uint256 shardCount) internal pure {
        require(keccak256(bytes(standard)) != keccak256("erc7786"), "ERC-7786 names shards by their chain ids: leave out the ids");
        require(ids.length == shardCount, "the number of ids is not that of the shards: give one for each shard");
        for (uint256 i; i < ids.length; i++) {
            bool isValid = ids[i] != 0;
            for (uint256 j; j < i; j++) isValid = isValid && ids[j] != ids[i];
            require(isValid, "the ids must be different numbers from 1 to 4294967295: correct them");
        }
    }

    function isAdapter(string memory standard, address at) private view returns (bool) {
        if (at.code.length == 0) return false;
        (bool success, bytes memory output) = at.staticcall(abi.encodeCall(IAdapter.standard, ()));
        return success && keccak256(output) == keccak256(abi.encode(standard));
    }

    /// This frees its memory again, because the size of the memory affects the gas of the rest of the test.
    function isStrict(address at) private view returns (bool isMarked) {
        uint256 free;
        assembly ("memory-safe") { free := mload(0x40) }
        isMarked = cheats.load(at, STRICT_SLOT) != 0;
        assembly ("memory-safe") { mstore(0x40, free) }
    }

    function creationCode(string memory standard) private pure returns (bytes memory) {
        bytes32 name = keccak256(bytes(standard));
        if (name == keccak256("layerzero")) return LAYERZERO_CODE;
        if (name == keccak256("hyperlane")) return HYPERLANE_CODE;
        if (name == keccak256("erc7786")) return ERC7786_CODE;
        revert(string.concat("there is no adapter for '", standard, "': choose one of layerzero, hyperlane, erc7786"));
    }
}
