"""What the rules of the economy work on: a part of the beacon state that is free to change."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from consensus.economy.flows import FLOW_INDEX, FLOWS, Term
from consensus.economy.records import WEI_REQUESTS, Lot, Proposal, Request, Result, ResultKind, Validator
from primitives.economy import EconomyRules, Policy
from primitives.types import Address


class Payment(NamedTuple):
    """Wei that go to an account of a shard as a credit."""

    shard: int
    to: Address
    wei: int


class Reward(NamedTuple):
    """Wei that a validator has earned in an epoch."""

    owner: int
    """With the commission."""
    delegators: int
    commission: int


class Settlement(NamedTuple):
    """What the contract Staking of a shard gets at the end of an epoch."""

    shard: int
    results: tuple[Result, ...]
    wei: int


@dataclass
class Ledger:
    """Fields with names of the beacon state have its values. Functions of this package change them."""

    rules: EconomyRules
    policy: Policy
    epoch: int
    """The current one."""
    genesis_wei: int
    issued: int
    burned: int
    terms: list[int]
    """By `Term`."""
    validators: list[Validator]
    weights: Mapping[int, int]
    """Votes on the beacon chain by validator, as frozen last."""
    votes_due: list[int]
    votes_seen: list[int]
    points: list[int]
    """By validator: votes in the certificates that it included as a proposer."""
    ordered: list[int]
    """By shard: 1 if an order has arrived in this epoch."""
    requests: list[Request] = field(default_factory=list)
    lots: list[Lot] = field(default_factory=list)
    results: list[list[Result]] = field(default_factory=list)
    """By shard: what waits for its settlement."""
    proposals: list[Proposal] = field(default_factory=list)
    proposed: int = 0
    """Proposals so far."""
    exit_epoch: int = 0
    """The last epoch at whose end stake is released, and how much more it can take."""
    exit_left: int = 0
    flows: list[int] = field(default_factory=lambda: [0] * len(FLOW_INDEX))
    """Of this epoch, by `FLOW_INDEX`."""
    banked: int = 0
    """Wei of developer accounts in genesis."""
    rewards: dict[int, Reward] = field(default_factory=dict)
    """Of the epoch that ends, by validator."""
    sent: list[Payment | Settlement] = field(default_factory=list)
    """What leaves for the shards."""

    @property
    def coins(self) -> int:
        """All wei there are, without those of developer accounts, which are only there to set balances."""
        return self.genesis_wei - self.banked + self.issued - self.burned

    def move(self, name: str, wei: int) -> None:
        """Books a flow."""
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
        """Adds to a part, which moves nothing."""
        self.flows[FLOW_INDEX[name]] += wei

    def change(self, validator: int, **values: Any) -> None:
        """Gives fields of a validator other values."""
        self.validators[validator] = replace(self.validators[validator], **values)

    def bond(self) -> int:
        """Least own stake of a new validator: half the median of those with seats, so that seats do not become cheap as stakes grow."""
        stakes = sorted(v.stake for v in self.validators if v.works and v.seated)
        return max(self.rules.bond_min, stakes[(len(stakes) - 1) // 2] // 2) if stakes else self.rules.bond_min

    def surplus(self) -> list[int]:
        """By term of the economy: wei that the books have beyond what the validators, lots and requests add up to."""
        found = {
            Term.STAKES: sum(v.stake for v in self.validators),
            Term.DELEGATED: sum(v.pool for v in self.validators),
            Term.QUEUED: sum(request.amount for request in self.requests if request.kind in WEI_REQUESTS),
            Term.UNBONDING: sum(lot.wei for lot in self.lots),
            Term.UNCLAIMED: sum(result.amount for results in self.results for result in results if result.kind != ResultKind.MINTED),
        }
        return [self.terms[term] - wei for term, wei in found.items()]
