"""Moves as the storage of Mover has them."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from enum import IntEnum
from itertools import islice
from typing import Annotated

import msgspec

from primitives.hashing import keccak256
from shard.contracts import MOVER, MOVER_CONTRACT

ReadWord = Callable[[bytes, int], int]
"""(account, slot) -> word."""
PENDING_MOVES_MAX = 256
"""Moves that are looked at, the newest first: others wait until some of these have ended."""
GROUP_MAX, ASSETS_MAX = 8, 8


class Stage(IntEnum):
    """How far a move is on one shard."""

    REQUESTED = 1
    """The group can leave once its notice is over."""
    LEFT = 2
    ACCEPTED = 3
    """The target has taken the group in, so that tokens can follow."""
    ARRIVED = 4
    """Here. The group waits for its storage, for its tokens, and for somebody who opens it."""
    RETURNED = 5
    """Back here, because it did not open in time. It waits as an arrived one."""
    OPENED = 6
    CANCELLED = 7


class MovedContract(msgspec.Struct, frozen=True):
    """A contract as it left its shard. The coins travel with it."""

    address: bytes
    nonce: int
    code_hash: bytes
    storage_root: bytes
    coins: bytes
    """Wei, as `shard.views.big` writes it."""


class Move(msgspec.Struct, frozen=True):
    """A move that has not ended on this shard."""

    id: bytes
    stage: Stage
    shard: int
    """The other one: where the group goes, or where it came from."""
    due: int
    """First block in which the group can leave, or be sent back."""
    group: tuple[bytes, ...]
    assets: tuple[bytes, ...]
    """Tokens that were listed here; empty on the target."""
    contracts: tuple[MovedContract, ...]
    """What has arrived."""


class RequiredStorage(msgspec.Struct, frozen=True):
    """Storage and code that a shard has to have before a contract can open there. Peers send it, too, so its form is checked."""

    contract: Annotated[bytes, msgspec.Meta(min_length=20, max_length=20)]
    code_hash: Annotated[bytes, msgspec.Meta(min_length=32, max_length=32)]
    storage_root: Annotated[bytes, msgspec.Meta(min_length=32, max_length=32)]
    source: int
    """The shard whose nodes have both."""


def pending_moves(read: ReadWord) -> tuple[Move, ...]:
    """The newest moves that have not ended here. `read` is the storage after a block."""
    return tuple(_read_move(read, move_id) for move_id in islice(_ids(read), PENDING_MOVES_MAX))


def required_storage(read: ReadWord, *, is_complete: bool = False) -> tuple[RequiredStorage, ...]:
    """What has arrived here and is not open yet, whether its storage is here already or not.

    With `is_complete`, all moves are looked at and not only the newest: a block may open any of them.
    """
    ids = islice(_ids(read), None if is_complete else PENDING_MOVES_MAX)
    arrived = (_read_move(read, move_id) for move_id in ids if stage_of(read, move_id) == Stage.ARRIVED)
    return tuple(RequiredStorage(one.address, one.code_hash, one.storage_root, move.shard) for move in arrived for one in move.contracts)


def _ids(read: ReadWord) -> Iterator[bytes]:
    """Ids of the moves that have not ended here, from the end of Mover's list."""
    slots = MOVER_CONTRACT.slots
    for position in reversed(range(read(MOVER, slots["count"]))):
        yield _hash(read(MOVER, _slot(slots["underWay"], position)))


def stage_of(read: ReadWord, move_id: bytes) -> int:
    """How far a move is on this shard, whether it has ended or not; 0 for one that was never here."""
    return read(MOVER, _first(move_id))


def route_of(read: ReadWord, move_id: bytes, here: int) -> tuple[int, int]:
    """The shard where a move was requested, and its target. `here` is this shard."""
    other, sender = read(MOVER, _first(move_id) + 1), read(MOVER, _first(move_id) + 4)
    return (here, other) if sender else (other, here)


def _first(move_id: bytes) -> int:
    return _slot(MOVER_CONTRACT.slots["moves"], int.from_bytes(move_id, "big"))


def _slot(variable: int, key: int) -> int:
    # A HashMap of Vyper: keccak of its slot, then the key.
    return int.from_bytes(keccak256(variable.to_bytes(32, "big") + key.to_bytes(32, "big")), "big")


def _read_move(read: ReadWord, move_id: bytes) -> Move:
    first = _first(move_id)

    def word(place: int) -> int:
        return read(MOVER, (first + place) % 2**256)

    # The fields of `Move` in mover.vy. An array has its length first, and room for as many as it may hold.
    stage, shard, due = word(0), word(1), word(2)
    group, assets = 7, 8 + GROUP_MAX
    contracts = assets + 1 + ASSETS_MAX
    found = []
    for at in range(contracts + 1, contracts + 1 + 5 * word(contracts), 5):
        address, nonce, code_hash, storage_root, coins = (word(at + field) for field in range(5))
        found.append(MovedContract(_address(address), nonce, _hash(code_hash), _hash(storage_root), _hash(coins)))
    return Move(
        move_id, Stage(stage), shard, due, tuple(one.address for one in found) or _addresses(word, group), _addresses(word, assets),
        tuple(found),
    )  # fmt: skip


def _addresses(word: Callable[[int], int], at: int) -> tuple[bytes, ...]:
    return tuple(_address(word(at + 1 + place)) for place in range(word(at)))


def _address(word: int) -> bytes:
    return word.to_bytes(20, "big")


def _hash(word: int) -> bytes:
    return word.to_bytes(32, "big")
