// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {RelayMemo, moreCheats} from "./RelayMemo.sol";

/// Deletes the snapshots of shards that no revert can bring back. Each holds a copy of the state and of the test's whole journal.
///
/// The state lists the snapshots of all shards. So a shard's earlier snapshot is still needed if the test has since taken one of its own,
/// or if a call that may yet revert has begun. Forge numbers snapshots consecutively, so those of the test leave a gap in the kit's ids.
library KitSnapshots {
    /// The keys in `RelayMemo` of the id that follows the kit's last snapshot, or zero, and of the first id after the last gap.
    bytes32 private constant NEXT = "next snapshot";
    bytes32 private constant FIRST_DELETABLE = "first deletable snapshot";

    /// Return a new snapshot.
    function take() internal view returns (uint256 id) {
        id = moreCheats.snapshotState();
        note(id);
    }

    /// Record that the newest snapshot, `id`, is the kit's own.
    function note(uint256 id) internal view {
        if (id != RelayMemo.number(NEXT)) RelayMemo.setNumber(FIRST_DELETABLE, id);
        RelayMemo.setNumber(NEXT, id + 1);
    }

    /// Keep all snapshots so far, because the running call may revert to a state that lists them.
    function keepAll() internal pure {
        RelayMemo.setNumber(NEXT, 0);
    }

    /// Delete a snapshot that a shard no longer uses, unless a revert may need it. This must follow a `take`, which finds any gap.
    function release(uint256 id) internal view {
        if (id >= RelayMemo.number(FIRST_DELETABLE)) moreCheats.deleteStateSnapshot(id);
    }
}
