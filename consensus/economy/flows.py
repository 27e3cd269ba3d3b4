"""Double-entry bookkeeping of the coin supply: every transfer ("flow") moves wei between named balances, so each can be audited."""

from __future__ import annotations

from enum import IntEnum
from typing import NamedTuple


class Term(IntEnum):
    """One part of the coin supply, such as stakes or the treasury. Together, the parts equal genesis + issued - burned."""

    SHARDS = 0
    """Wei in the accounts of all shards."""
    IN_FLIGHT = 1
    """Wei in receipts that were sent but not yet delivered."""
    STAKES = 2
    """Wei staked by the validators' owners."""
    DELEGATED = 3
    QUEUED = 4
    """Wei that was deposited or delegated during this epoch. It becomes stake when the epoch ends."""
    UNBONDING = 5
    UNCLAIMED = 6
    """Wei that is no longer staked (unbonded or refunded), but has not been sent back to its shard yet. It is sent at an epoch's end."""
    FEE_POOL = 7
    TREASURY = 8


class Flow(NamedTuple):
    """A named kind of transfer between two balances of the coin supply, such as from the fee pool to the treasury."""

    name: str
    source: Term | None
    """The balance that is debited, or None if the wei is newly issued."""
    target: Term | None
    """The balance that is credited, or None if the wei is burned."""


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
"""Names of statistics that break down the rewards for reports, such as how much was commission. They do not affect any balance."""
FLOW_INDEX = {name: place for place, name in enumerate((*(flow.name for flow in FLOWS), *PARTS))}
"""Maps a name, such as "fees", to its index in `Ledger.flows`, the list of an epoch's totals in wei."""


def closing_balances(opening: tuple[int, ...], flows: tuple[int, ...]) -> list[int]:
    """Return the wei in each part of the coin supply, after applying an epoch's transfers (`flows`) to its `opening` balances."""
    terms = list(opening)
    for flow, wei in zip(FLOWS, flows, strict=False):
        if flow.source is not None:
            terms[flow.source] -= wei
        if flow.target is not None:
            terms[flow.target] += wei
    return terms
