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
    """The end-of-epoch message to a shard's Staking contract: the results of its delegation requests, and the wei paid back."""

    shard: int
    results: tuple[Result, ...]
    wei: int


@dataclass
class Ledger:
    """A mutable copy of the beacon state's economic fields, which the functions of this package update."""

    rules: EconomyRules
    policy: Policy
    epoch: int
    genesis_wei: int
    issued: int
    burned: int
    terms: list[int]
    """Balances in wei, indexed by `Term`."""
    validators: list[Validator]
    weights: Mapping[int, int]
    """Beacon voting weights by validator index, from the newest validator set in the state."""
    votes_due: list[int]
    votes_seen: list[int]
    points: list[int]
    """Proposer reward points by validator: one for each vote in the certificates that its blocks included this epoch."""
    ordered: list[int]
    """One flag per shard: 1 if its batch of delegation requests has arrived in this epoch. Only one batch is allowed."""
    requests: list[Request] = field(default_factory=list)
    lots: list[Lot] = field(default_factory=list)
    results: list[list[Result]] = field(default_factory=list)
    """Outcomes of delegation requests, by shard, that wait to be sent to that shard at the end of an epoch."""
    proposals: list[Proposal] = field(default_factory=list)
    proposed: int = 0
    """Number of proposals ever opened."""
    exit_epoch: int = 0
    """Last epoch in the queue of unbonding stake. `exit_left` is the wei of that epoch's release limit that is still unused."""
    exit_left: int = 0
    flows: list[int] = field(default_factory=lambda: [0] * len(FLOW_INDEX))
    """Wei moved in this epoch by each kind of transfer (fees, issuance and so on), indexed by `FLOW_INDEX`."""
    banked: int = 0
    """Wei reserved at genesis so that developer controls can set account balances. It does not count as supply."""
    rewards: dict[int, Reward] = field(default_factory=dict)
    """Rewards of the epoch that is ending, by validator."""
    sent: list[Payment | Settlement] = field(default_factory=list)
    """Payments and end-of-epoch staking results that wait to be sent to the shards as receipts."""

    @property
    def coins(self) -> int:
        """Total supply in wei, excluding the reserve from which developer controls set account balances."""
        return self.genesis_wei - self.banked + self.issued - self.burned

    def move(self, name: str, wei: int) -> None:
        """Move wei between the two balances that the transfer kind `name` connects, and add it to the epoch's total for that kind."""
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
        """Add wei to a subtotal that is kept only for reporting. No balance changes."""
        self.flows[FLOW_INDEX[name]] += wei

    def change(self, validator: int, **values: Any) -> None:
        self.validators[validator] = replace(self.validators[validator], **values)

    def bond(self) -> int:
        """Return the minimum own stake of a new validator, in wei.

        It is at least half the median own stake of the validators eligible for shard committees, so that a seat never becomes cheap.
        """
        stakes = sorted(v.stake for v in self.validators if v.works and v.seated)
        return max(self.rules.bond_min, stakes[(len(stakes) - 1) // 2] // 2) if stakes else self.rules.bond_min

    def surplus(self) -> list[int]:
        """Return the wei by which each staking balance exceeds the sum of the records behind it. All values should be 0."""
        found = {
            Term.STAKES: sum(v.stake for v in self.validators),
            Term.DELEGATED: sum(v.pool for v in self.validators),
            Term.QUEUED: sum(request.amount for request in self.requests if request.kind in WEI_REQUESTS),
            Term.UNBONDING: sum(lot.wei for lot in self.lots),
            Term.UNCLAIMED: sum(result.amount for results in self.results for result in results if result.kind != ResultKind.MINTED),
        }
        return [self.terms[term] - wei for term, wei in found.items()]
