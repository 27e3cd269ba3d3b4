// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {INBOX} from "../IInbox.sol";
import {OUTBOX} from "../IOutbox.sol";
import {IAdapter} from "./IAdapter.sol";

/// Translates between shards and the numbers by which a standard names chains.
abstract contract Ids is IAdapter {
    uint32 private constant SHARDS_MAX = 32;

    /// The id of each shard, or all zero for consecutive ids. Development controls write slot `shard`, so this must come first.
    uint256[SHARDS_MAX] private chosenIds;

    function idOf(uint32 shard) public view returns (uint256) {
        return chosenIds[0] == 0 ? firstId() + shard : chosenIds[shard];
    }

    /// Return the id of shard 0, unless a developer has chosen the ids.
    function firstId() internal view virtual returns (uint256);

    function firstChainId() internal view returns (uint256) {
        return block.chainid - INBOX.thisShard();
    }

    /// Return the shard with this id. Revert unless it is another shard of the network.
    function destinationOf(uint256 id) internal view returns (uint32 shard) {
        shard = shardOf(id);
        if (!isOtherShard(shard)) revert UnknownDestination(id);
    }

    /// Return the shard with this id, or a number that is no shard.
    function shardOf(uint256 id) internal view returns (uint32 shard) {
        if (chosenIds[0] == 0) {
            uint256 first = firstId();
            return id >= first && id - first < SHARDS_MAX ? uint32(id - first) : SHARDS_MAX;
        }
        for (; shard < SHARDS_MAX && chosenIds[shard] != 0; shard++) if (chosenIds[shard] == id) return shard;
        return SHARDS_MAX;
    }

    function isOtherShard(uint32 shard) internal view returns (bool) {
        uint32 here = INBOX.thisShard();
        if (shard <= here) return shard != here;
        // Outbox also knows the beacon chain, whose number follows that of the last shard.
        try OUTBOX.quote(shard + 1, 0) {
            return true;
        } catch {
            return false;
        }
    }
}
