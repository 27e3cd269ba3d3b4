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
"""Number of low bits in a view number that count views. The high bits count snapshot reverts, so views never repeat after one."""


def _key(kind: bytes, chain: int, rest: bytes = b"") -> bytes:
    return kind + chain.to_bytes(4, "big") + rest


def engine_key(chain: int, epoch: int | None = None, key: bytes = b"") -> bytes:
    """Return the store key of a consensus engine's record. If `epoch` is None, return the prefix of all of the chain's records."""
    return _key(b"e", chain) if epoch is None else _key(b"e", chain, epoch.to_bytes(8, "big") + key)


def instance_key(chain: int, epoch: int | None = None) -> bytes:
    """Return the key of the `Opening` of the consensus instance that starts in `epoch`. If that is None, return the chain's prefix."""
    return _key(b"o", chain, b"" if epoch is None else epoch.to_bytes(8, "big"))


def running_key(chain: int) -> bytes:
    """Return the key for the first epoch (8 bytes) of a chain's current consensus instance. Unset until the first committee change."""
    return _key(b"n", chain)


def body_key(chain: int, root: bytes = b"") -> bytes:
    """Return the key of an unfinalized block that this node voted for. Without `root`, return the prefix of all such blocks."""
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
    """Return the key of the Merkle proof (`SetProof`) of the committee that took over a chain in `epoch`."""
    return _key(b"p", chain, epoch.to_bytes(8, "big"))


def careful_key(chain: int, epoch: int) -> bytes:
    """Return the key for the first view (8 bytes) of a consensus instance in which it is safe to vote fully after a lost vote log."""
    return _key(b"m", chain, epoch.to_bytes(8, "big"))


def evidence_key(validator: int | None = None) -> bytes:
    """Return the key of pending `Evidence` against a validator. If `validator` is None, return the prefix of all evidence."""
    return b"v" if validator is None else b"v" + validator.to_bytes(4, "big")


def crosslink_key(shard: int, height: int) -> bytes:
    """Return the key for the height and timestamp (8 bytes each) of the beacon block that crosslinked a shard's block `height`."""
    return _key(b"x", shard, height.to_bytes(8, "big"))


def surplus_key(shard: int) -> bytes:
    """Return the key that stores by how many wei (signed) a shard's balances exceeded its recorded supply at state sync."""
    return _key(b"w", shard)


def branch_key(shard: int, height: int | None = None) -> bytes:
    """Return the key for the root of a final shard block that is not crosslinked yet. Without `height`, return the shard's prefix."""
    return _key(b"y", shard, b"" if height is None else height.to_bytes(8, "big"))


def silent_key(chain: int) -> bytes:
    """Return the key for the first epoch (8 bytes) of the consensus instance in which this node stopped voting because of a fork."""
    return _key(b"z", chain)


def released_keys(scan: Callable[[bytes], Iterable[bytes]], shard: int, *, is_resync: bool) -> list[bytes]:
    """Return the keys to delete when the node stops hosting a shard. With `is_resync`, votes are kept to prevent double voting."""
    places = head_key(shard), running_key(shard), body_key(shard), surplus_key(shard), branch_key(shard)
    votes = engine_key(shard)
    return [key for place in places for key in scan(place)] + [
        key for key in scan(votes) if not (is_resync and journal.binds(key[len(votes) + 8 :]))
    ]


def sent_key(shard: int, nonce: int | None = None) -> bytes:
    """Return the key of an undelivered receipt from the beacon chain to a shard. Without `nonce`, return the shard's prefix."""
    return _key(b"q", shard, b"" if nonce is None else nonce.to_bytes(8, "big"))


def accounts_key(epoch: int) -> bytes:
    """Return the key of a completed epoch's bookkeeping: its opening balances, transfers and rewards."""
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
    """First epoch of the shard's current consensus instance, according to this beacon block."""
    closing: Uint8
    """1 if the shard's committee is handing over, otherwise 0. A shard block that references this beacon block is then its last."""


@dataclass(frozen=True, slots=True)
class Opening(Container):
    """The start of a consensus instance (one committee's term): its members, and the block on which they start building."""

    members: EpochSet
    """The committee's members and the seed for leader selection, as of the first epoch of its term."""
    base_height: Uint64
    base_root: Bytes32
    """Root of the final block on which the committee starts building."""
