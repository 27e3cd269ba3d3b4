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
    """The staking results and returned wei that the beacon chain sends to a shard's Staking contract after each epoch."""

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
    """Wei in each part of the coin supply (stakes, treasury and so on). The `Term` enum gives the order."""
    validators: list[Validator]
    weights: Mapping[int, int]
    """Each validator's voting weight on the beacon chain, keyed by validator index. Taken from the newest validator set."""
    votes_due: list[int]
    votes_seen: list[int]
    points: list[int]
    """Each validator's points towards this epoch's proposer reward. It earns one point for each vote included in its blocks."""
    ordered: list[int]
    """For each shard, 1 if it has already sent its delegation requests in this epoch. A shard may send only one batch per epoch."""
    requests: list[Request] = field(default_factory=list)
    lots: list[Lot] = field(default_factory=list)
    results: list[list[Result]] = field(default_factory=list)
    """For each shard, the results of its delegation requests that are waiting to be sent back to it at the end of an epoch."""
    proposals: list[Proposal] = field(default_factory=list)
    proposed: int = 0
    """Number of governance proposals ever opened."""
    exit_epoch: int = 0
    """Epoch in which the queue of unbonding stake will have drained. `exit_left` is how many more wei may be released in that epoch."""
    exit_left: int = 0
    flows: list[int] = field(default_factory=lambda: [0] * len(FLOW_INDEX))
    """Wei moved in this epoch by each kind of transfer (fees, issuance and so on), indexed by `FLOW_INDEX`."""
    banked: int = 0
    """Wei set aside at genesis to fund the developer commands that set an account's balance. It does not count as coin supply."""
    rewards: dict[int, Reward] = field(default_factory=dict)
    sent: list[Payment | Settlement] = field(default_factory=list)
    """Outgoing messages for the shards: payments and end-of-epoch staking results. They are sent as cross-shard receipts."""

    @property
    def coins(self) -> int:
        """Total coin supply in wei, without the reserve from which a development chain takes coins when a developer sets a balance."""
        return self.genesis_wei - self.banked + self.issued - self.burned

    def move(self, name: str, wei: int) -> None:
        """Transfer wei between two balances, and count it in the epoch's statistics. `name` is a transfer type from `FLOWS`."""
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
        """Add `wei` to a statistic for reports, such as the epoch's total commission. No balance changes."""
        self.flows[FLOW_INDEX[name]] += wei

    def change(self, validator: int, **values: Any) -> None:
        self.validators[validator] = replace(self.validators[validator], **values)

    def bond(self) -> int:
        """Return the minimum deposit for a new validator, in wei: half the median self-stake, but at least `bond_min`.

        The minimum stops an attacker from capturing a shard, where each member has one vote, with many cheap validators.
        The median covers only validators that are eligible for shard committees.
        """
        stakes = sorted(v.stake for v in self.validators if v.works and v.seated)
        return max(self.rules.bond_min, stakes[(len(stakes) - 1) // 2] // 2) if stakes else self.rules.bond_min

    def surplus(self) -> list[int]:
        """Audit the staking totals (stakes, delegations and so on). Return each total minus the sum of its records; all should be 0."""
        found = {
            Term.STAKES: sum(v.stake for v in self.validators),
            Term.DELEGATED: sum(v.pool for v in self.validators),
            Term.QUEUED: sum(request.amount for request in self.requests if request.kind in WEI_REQUESTS),
            Term.UNBONDING: sum(lot.wei for lot in self.lots),
            Term.UNCLAIMED: sum(result.amount for results in self.results for result in results if result.kind != ResultKind.MINTED),
        }
        return [self.terms[term] - wei for term, wei in found.items()]
