"""The beacon state with staking, used from version 2 of the rules on (docs/reference/protocol/economy.md#staking)."""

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
"""Maximum queued stake changes per epoch. It allows one in and one out per validator (64) from each shard (32) and from its owner."""
LOTS_MAX = 1 << 20
SENT_MAX = 4096
"""Maximum number of receipts that one beacon block sends."""

Terms = Annotated[tuple[Uint256, ...], Repeated(len(Term))]
Flows = Annotated[tuple[Uint256, ...], Repeated(len(FLOW_INDEX))]


@dataclass(frozen=True)
class Earnings(Container):
    """Wei that a validator has earned in an epoch."""

    caches_root: ClassVar[bool] = True

    owner: Uint256
    """Wei earned by the validator's owner, including commission."""
    delegators: Uint256
    commission: Uint256


@dataclass(frozen=True)
class Accounts(Container):
    """The bookkeeping of one epoch: opening balances, wei moved and rewards. See `consensus.economy.flows.closing_balances`."""

    caches_root: ClassVar[bool] = True

    epoch: Uint64
    opening: Terms
    """Balances in wei at the start of the epoch, indexed by `Term`."""
    flows: Flows
    """Wei moved so far in the epoch by each kind of transfer (fees, issuance and so on), indexed by `FLOW_INDEX`."""
    earned: Annotated[tuple[Earnings, ...], Repeated(VALIDATORS_MAX)]
    """Rewards by validator index. Empty until the epoch ends."""


@dataclass(frozen=True)
class CallResult(Container):
    """The result of a staking receipt or validator instruction that the beacon chain processed."""

    receipt: Bytes32
    """Id of the processed receipt or instruction."""
    outcome: Uint8
    """The result code, a `consensus.economy.messages.Outcome`."""
    validator: Uint32


@dataclass(frozen=True)
class OutgoingReceipt(Container):
    """A receipt that the beacon chain sends."""

    accumulator_before: Bytes32
    """The running hash of the ids of all earlier receipts to the same shard."""
    receipt: CrossShardReceipt


@dataclass(frozen=True)
class Economy(Container):
    """The staking and governance part of the beacon state. Most fields are documented in `consensus.economy.ledger.Ledger`."""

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
    """Current values of the economic parameters that governance can change, in the order of `PARAMETERS`."""
    accounts: Accounts
    last_accounts: Accounts
    sent: Annotated[tuple[OutgoingReceipt, ...], Repeated(SENT_MAX)]
    """Receipts that this block sends to shards."""
    answers: Annotated[tuple[CallResult, ...], Repeated(SENT_MAX)]
    """Result codes of the staking receipts and validator instructions that this block processed."""


@dataclass(frozen=True)
class StakedState(SeatedState):
    """The beacon state with staking and governance.

    All new data sits in the single field `economy`, so that the state's Merkle tree, and with it every committee proof, gets no deeper.
    """

    validators: Annotated[tuple[Validator, ...], Repeated(VALIDATORS_MAX)] = field()
    economy: Economy


STATES: dict[int, type[BeaconState]] = {1: BeaconState, 2: StakedState}
"""The beacon state class for each version of the rules."""
