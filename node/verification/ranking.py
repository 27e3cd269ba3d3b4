"""Chooses the record that an address shows (docs/reference/verification.md#which-source-an-address-shows)."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import IntEnum
from typing import NamedTuple, get_args

from node.verification.index import Entry
from node.verification.limits import CREATION_CODES_COMPARED_MAX
from node.verification.origins import Fingerprint, Fit, Target


class Tie(IntEnum):
    """How closely a record belongs to an address."""

    SAME_RUNTIME = 0
    UNRECORDED = 1
    """The record names no address, so it may be this one's own."""
    SAME_CREATION = 2
    OWN = 3


class Choice(NamedTuple):
    """A record that an address may show."""

    entry: Entry
    tie: Tie
    fit: Fit
    """The fit with the address's init code, or else the fit at the record's own verification."""

    @property
    def rank(self) -> tuple[bool, Tie, int]:
        return self.entry.match == "exact", self.tie, get_args(Fit).index(self.fit)

    @property
    def lender(self) -> str:
        """The address from which the record is borrowed, or an empty text."""
        return self.entry.origin.address if self.entry.origin and self.tie != Tie.OWN else ""


def choose(entries: Sequence[Entry], target: Target) -> Choice | None:
    """Return the best of a code's entries for `target`, or None if all are withheld. Of equals, take its shard's, or else the first."""

    def order(choice: Choice) -> tuple[object, ...]:
        origin = choice.entry.origin
        return *choice.rank, origin is not None and (origin.shard, origin.address) == (target.shard, target.address)

    return max(_choices(entries, target), key=order, default=None)


def count_creations(entries: Sequence[Entry]) -> int:
    """Return the number of different creation codes. Beyond `CREATION_CODES_COMPARED_MAX`, `choose` may leave out entries."""
    return len({entry.origin.creation for entry in entries if entry.origin})


def _choices(entries: Sequence[Entry], target: Target) -> Iterator[Choice]:
    init_digest = target.init_digest
    fits: dict[Fingerprint, Fit] = {}
    for entry in entries:
        origin = entry.origin
        if origin is None:
            yield Choice(entry, Tie.UNRECORDED, "unknown")
            continue
        has_address = origin.address == target.address
        if origin.creation not in fits:
            if len(fits) >= CREATION_CODES_COMPARED_MAX and not has_address:
                continue
            fits[origin.creation] = origin.creation.fit(target.init_code)
        fit = fits[origin.creation]
        # The address can hold another contract on another shard, or after a development chain has gone back.
        if has_address and (fit != "different" or origin.init_digest == init_digest):
            yield Choice(entry, Tie.OWN, origin.fit if fit == "unknown" else fit)
        elif fit == "same":
            yield Choice(entry, Tie.SAME_CREATION, fit)
        elif fit == "unknown":
            yield Choice(entry, Tie.SAME_RUNTIME, origin.fit)
