"""Reads the records of contract moves from the Mover contract's storage."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from enum import IntEnum
from itertools import islice

import msgspec

from primitives.hashing import keccak256
from shard.contracts import MOVER, MOVER_CONTRACT
from shard.results import RequiredStorage

ReadWord = Callable[[bytes, int], int]
"""A function that returns the storage word at (account, slot)."""
PENDING_MOVES_MAX = 256
"""Only this many of the newest pending contract moves are read from the Mover contract. Older moves wait until newer ones finish."""
GROUP_MAX = 8
ASSETS_MAX = 8


class Stage(IntEnum):
    """The stage of a contract move, as one shard sees it."""

    REQUESTED = 1
    """The move to another shard was requested. The contracts can leave after a waiting period of one epoch."""
    LEFT = 2
    ACCEPTED = 3
    """The target shard has accepted the contracts. The tokens that the contracts own can now be sent after them."""
    ARRIVED = 4
    """The contracts have reached this shard. `Mover.open` makes them callable once their storage and tokens have arrived too."""
    RETURNED = 5
    """The move timed out on the target shard, which sent the contracts back. `Mover.open` restores them on this shard."""
    OPENED = 6
    CANCELLED = 7


class MovedContract(msgspec.Struct, frozen=True):
    """A snapshot of a contract's account, taken when the contract left its shard. It includes the balance, which moves too."""

    address: bytes
    nonce: int
    code_hash: bytes
    storage_root: bytes
    coins: bytes
    """The contract's balance in wei, as a 32-byte big-endian integer."""


class Move(msgspec.Struct, frozen=True):
    """A contract move that is still pending on this shard."""

    id: bytes
    stage: Stage
    shard: int
    """The other shard of the move: the target if the contracts are leaving this shard, or the source if they are arriving."""
    due: int
    """Block number at which the wait ends. From then on, the source shard may send the contracts, or the target shard may return them."""
    group: tuple[bytes, ...]
    assets: tuple[bytes, ...]
    """Addresses of the tokens whose balances move along with the contracts. Empty on the target shard, which does not know them."""
    contracts: tuple[MovedContract, ...]
    """Account data of the contracts that have arrived on this shard, or were returned to it. Empty before that."""


def pending_moves(read: ReadWord) -> tuple[Move, ...]:
    """Return this shard's newest unfinished contract moves, at most `PENDING_MOVES_MAX`."""
    return tuple(_read_move(read, move_id) for move_id in islice(_ids(read), PENDING_MOVES_MAX))


def required_storage(read: ReadWord, *, is_complete: bool = False) -> tuple[RequiredStorage, ...]:
    """Return the storage root and code hash of each contract that has moved to this shard but is not callable yet.

    Only the newest `PENDING_MOVES_MAX` moves are checked, unless `is_complete` is set. Set it to validate a peer's block, because
    that block may activate any moved contract.
    """
    ids = islice(_ids(read), None if is_complete else PENDING_MOVES_MAX)
    arrived = (_read_move(read, move_id) for move_id in ids if stage_of(read, move_id) == Stage.ARRIVED)
    return tuple(RequiredStorage(one.address, one.code_hash, one.storage_root, move.shard) for move in arrived for one in move.contracts)


def _ids(read: ReadWord) -> Iterator[bytes]:
    """Yield the ids of this shard's unfinished contract moves. Read the Mover contract's list from last to first."""
    slots = MOVER_CONTRACT.slots
    for position in reversed(range(read(MOVER, slots["count"]))):
        yield _hash(read(MOVER, _slot(slots["underWay"], position)))


def stage_of(read: ReadWord, move_id: bytes) -> int:
    """Return the `Stage` of a pending or finished contract move, or 0 if this shard does not know the move."""
    return read(MOVER, _first(move_id))


def route_of(read: ReadWord, move_id: bytes, here: int) -> tuple[int, int]:
    """Return the (source, target) shards of a contract move. The move's record can be read on either shard."""
    other = read(MOVER, _first(move_id) + 1)
    sender = read(MOVER, _first(move_id) + 4)
    return (here, other) if sender else (other, here)


def _first(move_id: bytes) -> int:
    return _slot(MOVER_CONTRACT.slots["moves"], int.from_bytes(move_id, "big"))


def _slot(variable: int, key: int) -> int:
    # Vyper's HashMap layout: keccak of the variable's slot followed by the key.
    return int.from_bytes(keccak256(variable.to_bytes(32, "big") + key.to_bytes(32, "big")), "big")


def _read_move(read: ReadWord, move_id: bytes) -> Move:
    first = _first(move_id)

    def word(place: int) -> int:
        return read(MOVER, (first + place) % 2**256)

    # The fields of `Move` in mover.vy. An array stores its length first, then room for its maximum number of elements.
    stage = word(0)
    shard = word(1)
    due = word(2)
    group = 7
    assets = 8 + GROUP_MAX
    contracts = assets + 1 + ASSETS_MAX
    found = []
    for at in range(contracts + 1, contracts + 1 + 5 * word(contracts), 5):
        address, nonce, code_hash, storage_root, coins = (word(at + field) for field in range(5))
        found.append(MovedContract(_address(address), nonce, _hash(code_hash), _hash(storage_root), _hash(coins)))
    return Move(
        id=move_id,
        stage=Stage(stage),
        shard=shard,
        due=due,
        group=tuple(one.address for one in found) or _addresses(word, group),
        assets=_addresses(word, assets),
        contracts=tuple(found),
    )


def _addresses(word: Callable[[int], int], at: int) -> tuple[bytes, ...]:
    return tuple(_address(word(at + 1 + place)) for place in range(word(at)))


def _address(word: int) -> bytes:
    return word.to_bytes(20, "big")


def _hash(word: int) -> bytes:
    return word.to_bytes(32, "big")
