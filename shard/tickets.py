"""Decodes an account's pending staking requests directly from the Staking contract's storage."""

from __future__ import annotations

from typing import NamedTuple

from primitives.api.forms import Quantity
from primitives.api.staking import DelegationTicket
from primitives.hashing import keccak256
from shard.contracts import STAKING_CONTRACT

_MASK96 = 2**96 - 1
_MASK128 = 2**128 - 1


class Ticket(NamedTuple):
    """One account's pending request to delegate stake to a validator, or to undelegate it."""

    delegated: int
    """Wei that the account has asked to delegate."""
    undelegated: int
    """Shares that the account has asked to undelegate."""
    previous: int
    """Number of the batch that holds the account's previous ticket, whether settled or not. 0 if there is none."""

    @classmethod
    def decode(cls, word: int) -> Ticket:
        return cls(word >> 128 & _MASK96, word & _MASK128, word >> 224)

    @property
    def is_open(self) -> bool:
        return bool(self.delegated or self.undelegated)

    def to_record(self, order: int, is_ready: bool) -> DelegationTicket:
        """Return the request as `beacon_getDelegations` lists it. `order` is its batch number, and `is_ready` means it has a result."""
        return DelegationTicket(Quantity(order), Quantity(self.delegated), Quantity(self.undelegated), is_ready)


def decode_position(word: int) -> tuple[int, int]:
    """Decode an account's stake in the Staking contract. Return its shares and the batch number of its latest request."""
    return word & _MASK128, word >> 128


def has_result(word: int) -> bool:
    """Return whether a batch of staking requests has its result from the beacon chain. `word` is the batch's storage value."""
    return word >> 224 != 0


def staking_slot(variable: str, *keys: int | bytes) -> int:
    """Return the storage slot of a variable in the Staking contract. For a mapping, `keys` selects the entry."""
    slot = STAKING_CONTRACT.slots[variable].to_bytes(32, "big")
    for key in keys:
        slot = keccak256(slot + (key.to_bytes(32, "big") if isinstance(key, int) else key.rjust(32, b"\0")))
    return int.from_bytes(slot, "big")
