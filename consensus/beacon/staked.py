"""The beacon state from version 2 of the rules on, with the economy (PROTOCOL 7)."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Annotated, ClassVar

from consensus.beacon.state import BeaconState, SeatedState
from consensus.economy.flows import FLOW_INDEX, Term
from consensus.economy.records import PARAMETERS, PROPOSALS_MAX, Lot, Proposal, Request, Result, Validator
from primitives.blocks import SHARDS_MAX
from primitives.genesis import VALIDATORS_MAX
from primitives.receipts import CrossShardReceipt
from primitives.ssz import Bytes32, Container, Repeated, Uint8, Uint32, Uint64, Uint256

REQUESTS_MAX = 8192
"""Of one epoch: two for each of 64 validators in the orders of 32 shards, and two for each owner."""
LOTS_MAX = 1 << 20
SENT_MAX = 4096
"""Receipts that one block sends."""

Terms = Annotated[tuple[Uint256, ...], Repeated(len(Term))]
Flows = Annotated[tuple[Uint256, ...], Repeated(len(FLOW_INDEX))]


@dataclass(frozen=True)
class Earnings(Container):
    """Wei that a validator has earned in an epoch."""

    caches_root: ClassVar[bool] = True

    owner: Uint256
    """With the commission."""
    delegators: Uint256
    commission: Uint256


@dataclass(frozen=True)
class Accounts(Container):
    """The accounts of an epoch: `consensus.economy.flows.closing_balances` gives what each term holds at its end."""

    caches_root: ClassVar[bool] = True

    epoch: Uint64
    opening: Terms
    """By `Term`, at the start of the epoch."""
    flows: Flows
    """By `FLOW_INDEX`, so far."""
    earned: Annotated[tuple[Earnings, ...], Repeated(VALIDATORS_MAX)]
    """By validator; empty until the epoch is over."""


@dataclass(frozen=True)
class CallResult(Container):
    """What became of a call of an owner."""

    receipt: Bytes32
    """Its id."""
    outcome: Uint8
    """An `Outcome`."""
    validator: Uint32


@dataclass(frozen=True)
class OutgoingReceipt(Container):
    """A receipt that the beacon chain sends."""

    accumulator_before: Bytes32
    """Of its channel."""
    receipt: CrossShardReceipt


@dataclass(frozen=True)
class Economy(Container):
    """Fields have the values of those of `Ledger`."""

    caches_root: ClassVar[bool] = True

    points: Annotated[tuple[Uint32, ...], Repeated(VALIDATORS_MAX)]
    ordered: Annotated[tuple[Uint8, ...], Repeated(SHARDS_MAX)]
    requests: Annotated[tuple[Request, ...], Repeated(REQUESTS_MAX)]
    lots: Annotated[tuple[Lot, ...], Repeated(LOTS_MAX)]
    results: Annotated[tuple[Annotated[tuple[Result, ...], Repeated(LOTS_MAX)], ...], Repeated(SHARDS_MAX)]
    exit_epoch: Uint64
    exit_left: Uint256
    proposals: Annotated[tuple[Proposal, ...], Repeated(PROPOSALS_MAX)]
    proposed: Uint64
    policy: Annotated[tuple[Uint32, ...], Repeated(len(PARAMETERS))]
    """By `PARAMETERS`."""
    accounts: Accounts
    """Of the current epoch."""
    last_accounts: Accounts
    """Of the epoch before."""
    sent: Annotated[tuple[OutgoingReceipt, ...], Repeated(SENT_MAX)]
    """Receipts that this block sends to shards."""
    answers: Annotated[tuple[CallResult, ...], Repeated(SENT_MAX)]
    """To the calls that this block takes in."""


@dataclass(frozen=True)
class StakedState(SeatedState):
    """The state with stakes, orders and decisions. They are one field, so that proofs of committees stay as short as they are."""

    validators: Annotated[tuple[Validator, ...], Repeated(VALIDATORS_MAX)] = field()
    economy: Economy


STATES: dict[int, type[BeaconState]] = {1: BeaconState, 2: StakedState}
"""By version of the rules."""
