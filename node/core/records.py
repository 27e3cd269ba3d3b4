"""Keys and records of the node's store, which has consensus and beacon data. Shard blocks and state are in the executors' stores.

A key is one byte for the kind of record, usually the chain number, and then a suffix that depends on the kind.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass

from consensus.beacon.state import EpochSet
from consensus.simplex import journal
from primitives.blocks import ShardReference
from primitives.ssz import Bytes32, Container, Uint8, Uint64
from primitives.votes import Certificate

GENESIS_KEY = b"g"
"""Store key for the root of the genesis that the store belongs to."""
LEARNED_PEERS_KEY = b"a"
"""Store key for the node addresses learned from peers."""


CLOCK_KEY = b"k"
"""Store key for a developer's offset to the node's clock, in milliseconds (8 bytes, signed)."""

INCARNATION_KEY = b"j"
"""Store key for the number of times that a developer has reverted to a snapshot (8 bytes)."""
INCARNATION_VIEW_BITS = 32
"""Number of low bits of a view number that count views. The higher bits count snapshot reverts."""


def _key(kind: bytes, chain: int, rest: bytes = b"") -> bytes:
    return kind + chain.to_bytes(4, "big") + rest


def engine_key(chain: int, epoch: int | None = None, key: bytes = b"") -> bytes:
    """Return the key of a consensus engine record in a chain's instance `epoch`, or without an epoch the prefix for the whole chain."""
    return _key(b"e", chain) if epoch is None else _key(b"e", chain, epoch.to_bytes(8, "big") + key)


def instance_key(chain: int, epoch: int | None = None) -> bytes:
    """Return the key of the `Opening` of a chain's instance `epoch`, or without an epoch the prefix for the whole chain."""
    return _key(b"o", chain, b"" if epoch is None else epoch.to_bytes(8, "big"))


def running_key(chain: int) -> bytes:
    """Return the key that stores the epoch of a chain's running instance (8 bytes). It is absent during the first instance."""
    return _key(b"n", chain)


def body_key(chain: int, root: bytes = b"") -> bytes:
    """Return the key of an unfinalized block that this node voted for, or without a root the prefix for the whole chain."""
    return _key(b"b", chain, root)


def head_key(chain: int) -> bytes:
    """Return the key of a chain's `HeadRecord`."""
    return _key(b"h", chain)


def certificate_key(chain: int, height: int) -> bytes:
    """Return the key of the finalization of the block at `height`. Blocks finalized only through a descendant have none."""
    return _key(b"c", chain, height.to_bytes(8, "big"))


def beacon_block_key(chain: int, height: int) -> bytes:
    """Return the key of the final beacon block at `height`."""
    return _key(b"f", chain, height.to_bytes(8, "big"))


def beacon_root_key(chain: int, root: bytes) -> bytes:
    """Return the key that maps a final beacon block's root to its height (8 bytes)."""
    return _key(b"i", chain, root)


def beacon_state_key(chain: int) -> bytes:
    """Return the key of the state after the newest final beacon block."""
    return _key(b"s", chain)


def reference_key(shard: int, beacon_root: bytes) -> bytes:
    """Return the key of a shard's `ReferenceRecord` for a final beacon block."""
    return _key(b"r", shard, beacon_root)


def set_proof_key(chain: int, epoch: int) -> bytes:
    """Return the key of the `SetProof` that proves the members of a chain's instance `epoch` against its base block."""
    return _key(b"p", chain, epoch.to_bytes(8, "big"))


def careful_key(chain: int, epoch: int) -> bytes:
    """Return the key that stores the first view (8 bytes) in which an instance may vote normally again after votes were lost."""
    return _key(b"m", chain, epoch.to_bytes(8, "big"))


def evidence_key(validator: int | None = None) -> bytes:
    """Return the key of pending `Evidence` against a validator, or without a validator the prefix for all evidence."""
    return b"v" if validator is None else b"v" + validator.to_bytes(4, "big")


def crosslink_key(shard: int, height: int) -> bytes:
    """Return the key that stores the beacon height and timestamp (8 bytes each) of the crosslink to the shard block at `height`."""
    return _key(b"x", shard, height.to_bytes(8, "big"))


def surplus_key(shard: int) -> bytes:
    """Return the key that stores by how many wei (signed) a shard's balances exceeded its recorded supply at state sync."""
    return _key(b"w", shard)


def branch_key(shard: int, height: int | None = None) -> bytes:
    """Return the key of the root of a final shard block that awaits its crosslink, or without a height the prefix for the shard."""
    return _key(b"y", shard, b"" if height is None else height.to_bytes(8, "big"))


def silent_key(chain: int) -> bytes:
    """Return the key that stores the epoch (8 bytes) of the instance in which this node stopped voting after following a losing branch."""
    return _key(b"z", chain)


def released_keys(scan: Callable[[bytes], Iterable[bytes]], shard: int, *, is_resync: bool) -> list[bytes]:
    """Return the keys to delete when the node stops hosting a shard. With `is_resync` its votes stay, as their instance may continue."""
    places = head_key(shard), running_key(shard), body_key(shard), surplus_key(shard), branch_key(shard)
    votes = engine_key(shard)
    return [key for place in places for key in scan(place)] + [
        key for key in scan(votes) if not (is_resync and journal.binds(key[len(votes) + 8 :]))
    ]


def sent_key(shard: int, nonce: int | None = None) -> bytes:
    """Return the key of an undelivered receipt from the beacon chain to a shard, or without a nonce the prefix for the shard."""
    return _key(b"q", shard, b"" if nonce is None else nonce.to_bytes(8, "big"))


def accounts_key(epoch: int) -> bytes:
    """Return the key of the economic accounts of a completed epoch."""
    return b"u" + epoch.to_bytes(8, "big")


def answer_key(operation: bytes) -> bytes:
    """Return the key of the beacon chain's result for a staking call or validator instruction with this ID."""
    return b"t" + operation


@dataclass(frozen=True, slots=True)
class HeadRecord(Container):
    """A chain's newest final block and its finalization certificate."""

    root: Bytes32
    height: Uint64
    certificate: Certificate


@dataclass(frozen=True, slots=True)
class ReferenceRecord(Container):
    """Data from a final beacon block that is needed to validate the shard blocks that reference it."""

    reference: ShardReference
    instance_epoch: Uint64
    """First epoch of the shard's open consensus instance."""
    closing: Uint8
    """1 if the shard's instance is closing, so that a shard block referencing this beacon block is its last, otherwise 0."""


@dataclass(frozen=True, slots=True)
class Opening(Container):
    """Committee and base block of a consensus instance that the beacon chain has opened."""

    members: EpochSet
    """Committee and leader seed, taken from the instance's first epoch."""
    base_height: Uint64
    base_root: Bytes32
    """Root of the final block from which the instance starts."""
