"""The mutable working copy of the beacon state's economy."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from consensus.economy.flows import FLOW_INDEX, FLOWS, Term
from consensus.economy.records import WEI_REQUESTS, Lot, Proposal, Request, Result, ResultKind, Validator
from primitives.economy import EconomyRules, Policy
from primitives.types import Address


class Payment(NamedTuple):
    """A transfer from the beacon chain to an account on a shard."""

    shard: int
    to: Address
    wei: int


class Reward(NamedTuple):
    """Wei that a validator has earned in an epoch."""

    owner: int
    """Wei earned by the validator's owner, including commission."""
    delegators: int
    commission: int


class Settlement(NamedTuple):
    """The results and wei that a shard's Staking contract receives at the end of an epoch."""

    shard: int
    results: tuple[Result, ...]
    wei: int


@dataclass
class Ledger:
    """A mutable copy of the beacon state's economic fields, which the functions of this package update."""

    rules: EconomyRules
    policy: Policy
    epoch: int
    """The current epoch."""
    genesis_wei: int
    issued: int
    burned: int
    terms: list[int]
    """Balances in wei, indexed by `Term`."""
    validators: list[Validator]
    weights: Mapping[int, int]
    """Beacon voting weights by validator, from the most recently frozen epoch."""
    votes_due: list[int]
    votes_seen: list[int]
    points: list[int]
    """Number of votes in the certificates that each validator included as a proposer."""
    ordered: list[int]
    """One flag per shard: 1 if its staking order has arrived in this epoch."""
    requests: list[Request] = field(default_factory=list)
    lots: list[Lot] = field(default_factory=list)
    results: list[list[Result]] = field(default_factory=list)
    """Results waiting for each shard's next settlement."""
    proposals: list[Proposal] = field(default_factory=list)
    proposed: int = 0
    """Number of proposals ever opened."""
    exit_epoch: int = 0
    """Last epoch for which a release of stake is scheduled. `exit_left` is the wei that it can still release."""
    exit_left: int = 0
    flows: list[int] = field(default_factory=lambda: [0] * len(FLOW_INDEX))
    """Wei moved by each flow in this epoch, indexed by `FLOW_INDEX`."""
    banked: int = 0
    """Wei in the genesis accounts that back the developer controls."""
    rewards: dict[int, Reward] = field(default_factory=dict)
    """Rewards of the epoch that is ending, by validator."""
    sent: list[Payment | Settlement] = field(default_factory=list)
    """Payments and settlements to send to the shards."""

    @property
    def coins(self) -> int:
        """Total supply in wei, excluding the developer accounts that exist only to set balances."""
        return self.genesis_wei - self.banked + self.issued - self.burned

    def move(self, name: str, wei: int) -> None:
        """Move wei along the named flow, and record it in the epoch's accounts."""
        flow = FLOWS[FLOW_INDEX[name]]
        self.flows[FLOW_INDEX[name]] += wei
        if flow.source is None:
            self.issued += wei
        else:
            self.terms[flow.source] -= wei
        if flow.target is None:
            self.burned += wei
        else:
            self.terms[flow.target] += wei

    def note(self, name: str, wei: int) -> None:
        """Add wei to the named subtotal without moving any."""
        self.flows[FLOW_INDEX[name]] += wei

    def change(self, validator: int, **values: Any) -> None:
        """Update fields of a validator's record."""
        self.validators[validator] = replace(self.validators[validator], **values)

    def bond(self) -> int:
        """Return a new validator's minimum own stake: at least half the seated validators' median, so that seats never get cheap."""
        stakes = sorted(v.stake for v in self.validators if v.works and v.seated)
        return max(self.rules.bond_min, stakes[(len(stakes) - 1) // 2] // 2) if stakes else self.rules.bond_min

    def surplus(self) -> list[int]:
        """Return, per staking term, the wei by which its balance exceeds the sum of its records. All values should be 0."""
        found = {
            Term.STAKES: sum(v.stake for v in self.validators),
            Term.DELEGATED: sum(v.pool for v in self.validators),
            Term.QUEUED: sum(request.amount for request in self.requests if request.kind in WEI_REQUESTS),
            Term.UNBONDING: sum(lot.wei for lot in self.lots),
            Term.UNCLAIMED: sum(result.amount for results in self.results for result in results if result.kind != ResultKind.MINTED),
        }
        return [self.terms[term] - wei for term, wei in found.items()]
