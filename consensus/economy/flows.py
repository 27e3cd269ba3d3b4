"""The accounts of an epoch: every flow moves wei from one term of the supply invariant to another, so they add up term by term."""

from __future__ import annotations

from enum import IntEnum
from typing import NamedTuple


class Term(IntEnum):
    """Who or what holds wei (PROTOCOL 4). Their sum is genesis + issued - burned."""

    SHARDS = 0
    """Accounts of all shards."""
    IN_FLIGHT = 1
    """Receipts that are sent and not yet taken in."""
    STAKES = 2
    """Of the validators' owners."""
    DELEGATED = 3
    QUEUED = 4
    """Arrived on the beacon chain, and in force from the end of the epoch."""
    UNBONDING = 5
    UNCLAIMED = 6
    """Waits for the next settlement."""
    FEE_POOL = 7
    TREASURY = 8


class Flow(NamedTuple):
    """A way that wei can take."""

    name: str
    source: Term | None
    """None: issued."""
    target: Term | None
    """None: burned."""


FLOWS = (
    Flow("fees", Term.SHARDS, Term.FEE_POOL),
    Flow("burnedOnShards", Term.SHARDS, None),
    Flow("sent", Term.SHARDS, Term.IN_FLIGHT),
    Flow("received", Term.IN_FLIGHT, Term.SHARDS),
    Flow("callFees", Term.IN_FLIGHT, Term.FEE_POOL),
    Flow("arrived", Term.IN_FLIGHT, Term.QUEUED),
    Flow("feesBurned", Term.FEE_POOL, None),
    Flow("feesToTreasury", Term.FEE_POOL, Term.TREASURY),
    Flow("feesToOwners", Term.FEE_POOL, Term.STAKES),
    Flow("feesToDelegators", Term.FEE_POOL, Term.DELEGATED),
    Flow("issuedToOwners", None, Term.STAKES),
    Flow("issuedToDelegators", None, Term.DELEGATED),
    Flow("joinedByOwners", Term.QUEUED, Term.STAKES),
    Flow("joinedByDelegators", Term.QUEUED, Term.DELEGATED),
    Flow("returned", Term.QUEUED, Term.UNCLAIMED),
    Flow("leftByOwners", Term.STAKES, Term.UNBONDING),
    Flow("leftByDelegators", Term.DELEGATED, Term.UNBONDING),
    Flow("released", Term.UNBONDING, Term.UNCLAIMED),
    Flow("settled", Term.UNCLAIMED, Term.IN_FLIGHT),
    Flow("paidByTreasury", Term.TREASURY, Term.IN_FLIGHT),
    Flow("slashedOwners", Term.STAKES, None),
    Flow("slashedDelegators", Term.DELEGATED, None),
    Flow("slashedUnbonding", Term.UNBONDING, None),
)
PARTS = ("commission", "proposers", "evidenceRewards")
"""Wei that the flows contain already."""
FLOW_INDEX = {name: place for place, name in enumerate((*(flow.name for flow in FLOWS), *PARTS))}
"""Of each flow and part in the lists of the state."""


def closing_balances(opening: tuple[int, ...], flows: tuple[int, ...]) -> list[int]:
    """What each term holds after the flows."""
    terms = list(opening)
    for flow, wei in zip(FLOWS, flows, strict=False):
        if flow.source is not None:
            terms[flow.source] -= wei
        if flow.target is not None:
            terms[flow.target] += wei
    return terms
