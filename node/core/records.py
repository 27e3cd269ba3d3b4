"""Keys and records of the node's store, which has consensus and beacon data. Shard blocks and state are in the executors' stores.

A key starts with one byte for the kind of record. Most keys continue with the chain number, and then a suffix that depends on the kind.
A compact store holds some records in another form, which `node.driver.compact_records` hides from their readers.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import ClassVar

from consensus.beacon.state import EpochSet
from consensus.simplex import journal
from primitives.blocks import ShardReference
from primitives.forks import GENESIS_VERSION
from primitives.ssz import Bytes32, Container, Uint8, Uint64
from primitives.votes import Certificate

GENESIS_KEY = b"g"
"""Store key for `genesis_marker`, which identifies the network that this store belongs to."""
COMPACT_MARK = 255
"""Takes the block version's place in the marker of a compact store. No block has this version."""
WRITE_COUNT_KEY = b"W"
"""Store key for the number of synced writes (8 bytes). Only the daemon keeps it (`node.driver.write_count`)."""
LEARNED_PEERS_KEY = b"a"
"""Store key for the node addresses learned from peers."""
ACCEPTED_VERSION_KEY = b"U"
"""Store key for the block version that `shardnet upgrade` made this node accept (1 byte). Only the daemon keeps it."""
RESTORE_KEY = b"E"
"""Store key for the id of the newest `shardnet restore` that this node took part in or joined. Absent if there is none."""


CLOCK_KEY = b"k"
"""Store key for the offset of the node's clock from the machine's, in milliseconds (8 bytes, signed)."""
HOLD_KEY = b"H"
"""Store key that is present while the production policy holds the messages between shards."""

BEGINS_KEY = b"B"
"""Store key for the height below which beacon blocks are pruned (8 bytes)."""
PRUNED_KEY = b"P"
"""Store key for the height of the next beacon block that pruning deletes (8 bytes)."""
JUMP_KEY = b"J"
"""Store key for the height of the last checkpoint that this node skipped to (8 bytes). It lacks the beacon blocks just below."""
ANCHOR_KEY = b"A"
"""Store key for the `BeaconHandover` of the trusted block, if a checkpoint start has skipped the changes of committee before it."""
CHECKPOINT_KEYS = b"C0", b"C1"
"""Store keys of the older and the newer beacon `Checkpoint` that this node offers to peers."""

RESET_KEY = b"I"
"""Store key for the value of `INCARNATION_KEY` just after the chains were last reset to genesis. Absent before the first reset."""
INCARNATION_KEY = b"j"
"""Store key for the number of times that the store was reverted to a snapshot (8 bytes)."""
INCARNATION_VIEW_BITS = 32
"""At each revert to a snapshot, view numbers jump to the next multiple of 2 to this power.

View numbers are thus never reused, so no validator votes twice in one view.
"""
CAREFUL_PREFIX = b"m"
"""Prefix of all keys that `careful_key` returns."""


def _key(kind: bytes, chain: int, rest: bytes = b"") -> bytes:
    return kind + chain.to_bytes(4, "big") + rest


def genesis_marker(genesis_root: bytes, version: int) -> bytes:
    """Return the genesis root, followed by the block version once the network is upgraded."""
    return genesis_root if version == GENESIS_VERSION else genesis_root + bytes([version])


def marked_version(marker: bytes) -> int:
    """Return the block version in a result of `genesis_marker` or `compact_marker`."""
    if compact_beacon(marker) is not None:
        return marker[33]
    return marker[32] if len(marker) > 32 else GENESIS_VERSION


def compact_marker(marker: bytes, beacon: int) -> bytes:
    """Return `marker` for a store with compact records: the genesis root, `COMPACT_MARK`, the block version and the beacon's number."""
    return marker[:32].ljust(32, b"\0") + bytes([COMPACT_MARK, marked_version(marker), beacon])


def compact_beacon(marker: bytes) -> int | None:
    """Return the beacon chain's number in a result of `compact_marker`, or None for any other marker."""
    return marker[34] if len(marker) == 35 and marker[32] == COMPACT_MARK else None


def is_of_chain(key: bytes, chain: int) -> bool:
    """Return whether a store key belongs to `chain`."""
    return key.startswith(_key(key[:1], chain))


def engine_key(chain: int, epoch: int | None = None, key: bytes = b"") -> bytes:
    """Return the store key of a consensus engine's record. Without `epoch`, return the prefix of all such keys on the chain."""
    return _key(b"e", chain) if epoch is None else _key(b"e", chain, epoch.to_bytes(8, "big") + key)


def instance_key(chain: int, epoch: int | None = None) -> bytes:
    """Return the store key of the committee that takes over a chain in `epoch`. Omit `epoch` to get the prefix of these keys."""
    return _key(b"o", chain, b"" if epoch is None else epoch.to_bytes(8, "big"))


def running_key(chain: int) -> bytes:
    """Return the database key of the epoch (8 bytes) in which a chain's current committee took over. It is unset at genesis."""
    return _key(b"n", chain)


def body_key(chain: int, root: bytes = b"") -> bytes:
    """Return the key of an unfinalized block that this node voted for or has unloaded. Without `root`, return the prefix of all."""
    return _key(b"b", chain, root)


def next_timestamp_key(shard: int) -> bytes:
    """Return the store key of the timestamp that the production policy has reserved for a shard's next block (8 bytes)."""
    return _key(b"T", shard)


def head_key(chain: int) -> bytes:
    """Return the key of a chain's `HeadRecord`."""
    return _key(b"h", chain)


def certificate_key(chain: int, height: int) -> bytes:
    """Return the store key for a block's finalization certificate. A block that became final through a descendant has no certificate."""
    return _key(b"c", chain, height.to_bytes(8, "big"))


def beacon_block_key(chain: int, height: int) -> bytes:
    """Return the key of the final beacon block at `height`."""
    return _key(b"f", chain, height.to_bytes(8, "big"))


def beacon_root_key(chain: int, root: bytes) -> bytes:
    """Return the key that maps a final beacon block's root to its height (8 bytes)."""
    return _key(b"i", chain, root)


def beacon_state_key(chain: int) -> bytes:
    """Return the database key of the latest finalized beacon state."""
    return _key(b"s", chain)


def reference_key(shard: int, beacon_root: bytes) -> bytes:
    """Return the database key for the data that a shard needs from one finalized beacon block to validate its own blocks."""
    return _key(b"r", shard, beacon_root)


def set_proof_key(chain: int, epoch: int) -> bytes:
    """Return the store key for the Merkle proof of the committee whose term on `chain` starts in `epoch`."""
    return _key(b"p", chain, epoch.to_bytes(8, "big"))


def careful_key(chain: int, epoch: int) -> bytes:
    """Return the store key for the view number (8 bytes) from which voting for blocks is safe again after a loss of the vote log."""
    return _key(CAREFUL_PREFIX, chain, epoch.to_bytes(8, "big"))


def evidence_key(validator: int | None = None) -> bytes:
    """Return the key of pending `Evidence` against a validator. If `validator` is None, return the prefix of all evidence."""
    return b"v" if validator is None else b"v" + validator.to_bytes(4, "big")


def crosslink_key(shard: int, height: int) -> bytes:
    """Return the database key that records when a shard block was crosslinked (beacon height and timestamp, 8 bytes each)."""
    return _key(b"x", shard, height.to_bytes(8, "big"))


def crosslinked_version_key(shard: int) -> bytes:
    """Return the store key for the version of a shard's newest crosslinked block (1 byte). It is unset until an upgrade."""
    return _key(b"V", shard)


def surplus_key(shard: int) -> bytes:
    """Return the store key for a shard's surplus: its total balance minus its expected supply, in wei, as measured at state sync."""
    return _key(b"w", shard)


def branch_key(shard: int, height: int | None = None) -> bytes:
    """Return the store key for the root of a final shard block that is not yet crosslinked. Omit `height` for the key prefix."""
    return _key(b"y", shard, b"" if height is None else height.to_bytes(8, "big"))


def resume_key(shard: int) -> bytes:
    """Return the store key for a shard's resume height. Syncing cannot start below it, because older certificates are pruned."""
    return _key(b"R", shard)


def silent_key(chain: int) -> bytes:
    """Return the store key that marks a committee of `chain` in which this node must not vote. The value is the committee's first epoch."""
    return _key(b"z", chain)


def conflict_key(chain: int) -> bytes:
    """Return the store key of a chain's `ConflictRecord`."""
    return _key(b"K", chain)


def released_keys(scan: Callable[[bytes], Iterable[bytes]], shard: int, *, is_resync: bool) -> list[bytes]:
    """Return the store keys to delete when the node drops a shard. With `is_resync`, keep the node's votes to prevent double voting."""
    places = head_key(shard), running_key(shard), body_key(shard), surplus_key(shard), branch_key(shard), conflict_key(shard)
    votes = engine_key(shard)
    return [key for place in places for key in scan(place)] + [
        key for key in scan(votes) if not (is_resync and journal.binds(key[len(votes) + 8 :]))
    ]


def sent_key(shard: int, nonce: int | None = None) -> bytes:
    """Return the store key of a receipt that the beacon chain sent to a shard. Omit `nonce` to get the key prefix."""
    return _key(b"q", shard, b"" if nonce is None else nonce.to_bytes(8, "big"))


def accounts_key(epoch: int) -> bytes:
    """Return the key of a completed epoch's bookkeeping: its opening balances, transfers and rewards."""
    return b"u" + epoch.to_bytes(8, "big")


def answer_key(operation: bytes) -> bytes:
    """Return the store key for the result of a staking or governance request. `operation` is the request's ID."""
    return b"t" + operation


@dataclass(frozen=True, slots=True)
class HeadRecord(Container):
    """A chain's newest final block and its finalization certificate."""

    caches_decoding: ClassVar[bool] = True

    root: Bytes32
    height: Uint64
    certificate: Certificate


@dataclass(frozen=True, slots=True)
class ConflictRecord(Container):
    """A valid finalization whose block does not descend from this node's final block at `height`."""

    height: Uint64
    certificate: Certificate


@dataclass(frozen=True, slots=True)
class ReferenceRecord(Container):
    """A summary of one finalized beacon block. The node uses it to validate shard blocks that refer to that beacon block."""

    caches_decoding: ClassVar[bool] = True

    reference: ShardReference
    instance_epoch: Uint64
    """Identifies the shard's committee as of this beacon block: the epoch in which that committee took over."""
    closing: Uint8
    """1 while the shard changes committees. Any shard block that references this beacon block then ends the old committee's term."""


@dataclass(frozen=True, slots=True)
class Opening(Container):
    """The data that a new committee needs to take over a chain: its members, and the block on which they start building."""

    members: EpochSet
    """The committee's members, its first epoch, and the seed for leader selection."""
    base_height: Uint64
    base_root: Bytes32
    """Root of the final block on which the committee starts building."""
