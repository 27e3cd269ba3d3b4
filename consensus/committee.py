"""Committees: the validators of one chain in one epoch, their voting weights, and leader selection."""

from __future__ import annotations

import functools
import itertools
from collections.abc import Iterable
from dataclasses import dataclass

from primitives.hashing import sha256
from primitives.types import Root, ValidatorIndex
from primitives.votes import COMMITTEE_SIZE_MAX

_DRAW_RANGE = 1 << 256


@dataclass(frozen=True, slots=True)
class Member:
    """A committee member: a validator's registry index, public key and voting weight."""

    index: ValidatorIndex
    public_key: bytes
    """BLS public key, 48 bytes. Its proof of possession was checked when the validator registered."""
    stake: int
    """The member's voting weight, which may be 0. It is in wei, but from rules version 2 each member of a shard committee has weight 1."""


@dataclass(frozen=True)
class Committee:
    """An ordered list of validators with voting weights. In a certificate's signer bitfield, bit i stands for `members[i]`."""

    members: tuple[Member, ...]

    def __post_init__(self) -> None:
        assert 0 < len(self.members) <= COMMITTEE_SIZE_MAX, f"a committee has 1 to {COMMITTEE_SIZE_MAX} members"
        assert len(self._positions) == len(self.members), "a validator sits in a committee once"
        assert all(member.stake >= 0 for member in self.members)
        assert self.total > 0, "somebody has to hold stake"

    @functools.cached_property
    def total(self) -> int:
        return sum(member.stake for member in self.members)

    @functools.cached_property
    def _positions(self) -> dict[int, int]:
        return {member.index: position for position, member in enumerate(self.members)}

    @functools.cached_property
    def digest(self) -> Root:
        return sha256(b"".join(m.index.to_bytes(4, "big") + m.public_key + m.stake.to_bytes(32, "big") for m in self.members))

    def position(self, index: int) -> int | None:
        """Return the position of validator `index` in the committee, or None if it is not a member."""
        return self._positions.get(index)

    def stake_of(self, positions: Iterable[int]) -> int:
        """Return the total weight of the members at these positions, counting each once."""
        members = self.members
        return sum([members[position].stake for position in set(positions)])

    def has_quorum(self, positions: Iterable[int]) -> bool:
        """Return whether the members at these positions have more than two thirds of the weight."""
        return 3 * self.stake_of(positions) > 2 * self.total

    def leader(self, seed: bytes, chain: int, view: int) -> Member:
        """Return the leader of `view`, drawn by weight from the hash of seed, chain and view.

        Rejection sampling removes modulo bias, so each member's chance is exactly its share of the weight.
        """
        fair = _DRAW_RANGE - _DRAW_RANGE % self.total
        place = seed + chain.to_bytes(4, "big") + view.to_bytes(8, "big")
        draws = (int.from_bytes(sha256(place + attempt.to_bytes(4, "big")), "big") for attempt in itertools.count())
        point = next(draw for draw in draws if draw < fair) % self.total
        for member in self.members:
            if point < member.stake:
                return member
            point -= member.stake
        raise AssertionError("the members' stakes add up to less than the committee's total stake")


def positions_of(bits: Iterable[bool]) -> tuple[int, ...]:
    """Return the positions of the set bits in a participation bitfield."""
    return tuple([position for position, bit in enumerate(bits) if bit])
