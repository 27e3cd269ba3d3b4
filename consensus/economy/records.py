"""The staking records in the beacon state: validators, queued stake changes and their results, unbonding stake, and proposals."""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum
from typing import Annotated, ClassVar

from consensus.beacon.state import ValidatorRecord
from primitives.blocks import SHARDS_MAX
from primitives.economy import Policy
from primitives.genesis import VALIDATORS_MAX
from primitives.ssz import Bytes20, Container, Repeated, Uint8, Uint32, Uint64, Uint256

RESULTS_MAX = 124
"""Maximum number of delegation results sent to a shard at the end of an epoch. The rest wait for the next epoch."""
ORDER_ENTRIES_MAX = RESULTS_MAX // 2
"""Maximum number of entries in a shard's batch of delegation requests (an "order"). There is one entry per validator.

An entry can both delegate and undelegate, and so produce two results. The limit is therefore half of `RESULTS_MAX`.
"""
PROPOSALS_MAX = 8


@dataclass(frozen=True)
class Validator(ValidatorRecord):
    """A validator's record, extended with its owner and delegations. `stake` is the owner's own stake, without delegated wei."""

    home: Uint32
    """The shard where the account of the validator's owner lives."""
    owner: Bytes20
    pool: Uint256
    """Total wei delegated to this validator."""
    shares: Uint256
    """Total shares issued to this validator's delegators."""
    held: Annotated[tuple[Uint256, ...], Repeated(SHARDS_MAX)]
    """The shares of this validator's delegators, totalled by the shard where their accounts live."""
    commission: Uint32
    """The owner's commission on all rewards, in basis points."""
    next_commission: Uint32
    commission_from: Uint64
    """Epoch when an announced commission increase (`next_commission`) takes effect. 0 if none is announced."""
    entered: Uint64
    """The validator's first full epoch, which is the one after its deposit arrived. 0 for a genesis validator."""
    leaving: Uint8
    """1 once the owner has requested the withdrawal of its whole stake."""
    trust: Uint8
    """How many more epochs the validator may be offline before it loses its voting weight. Voting regularly resets the countdown."""
    seated: Uint8
    """1 while the validator is eligible for seats on shard committees."""
    operations: Uint64
    """Sequence number that the validator's next signed request must carry. Like an account's nonce, it prevents replays."""

    @property
    def total(self) -> int:
        return self.stake + self.pool

    @property
    def works(self) -> bool:
        """Whether the validator is active: it has stake, is not leaving and was not slashed."""
        return self.stake > 0 and not self.leaving and self.slashed_at == 0


class RequestKind(IntEnum):
    """The kind of a stake change that takes effect at the end of an epoch."""

    DELEGATE = 0
    UNDELEGATE = 1
    """Redeem delegation shares. The request's amount is in shares, not wei."""
    ADD = 2
    """Add wei to the owner's stake."""
    REDUCE = 3


WEI_REQUESTS = (RequestKind.DELEGATE, RequestKind.ADD)
"""The kinds of request that add wei to a validator's stake: a delegation, and a top-up by the owner."""


@dataclass(frozen=True)
class Request(Container):
    """A pending stake change, applied when the epoch ends: a delegation, an undelegation, or an owner's top-up or withdrawal."""

    caches_root: ClassVar[bool] = True

    kind: Uint8
    validator: Uint32
    shard: Uint32
    order: Uint64
    """Sequence number of the batch in which a shard sent this request. 0 for a request by a validator's owner, which is not batched."""
    amount: Uint256


@dataclass(frozen=True)
class Lot(Container):
    """An amount of stake that has left a validator and is unbonding."""

    caches_root: ClassVar[bool] = True

    release: Uint64
    """Epoch at whose end this stake is released."""
    validator: Uint32
    shard: Uint32
    order: Uint64
    """For a delegator's stake, the sequence number of the batch in which its shard asked to undelegate. 0 for an owner's own stake."""
    wei: Uint256


class ResultKind(IntEnum):
    """The outcome of a shard's delegation or undelegation request."""

    MINTED = 1
    """The delegation was accepted, and delegation shares were issued for it. The result's amount is the number of shares."""
    RETURNED = 2
    RELEASED = 3


@dataclass(frozen=True)
class Result(Container):
    """The outcome of a delegation or undelegation, reported to the requesting shard at the end of an epoch."""

    caches_root: ClassVar[bool] = True

    kind: Uint8
    validator: Uint32
    order: Uint64
    amount: Uint256


PARAMETERS = tuple(Policy.model_fields)
"""Names of the policy parameters that proposals can change, indexed by `Proposal.subject`."""
PAYMENT = len(PARAMETERS)
"""Special value of `Proposal.subject` that marks a governance proposal as a treasury payment. Lower values name a parameter."""


@dataclass(frozen=True)
class Proposal(Container):
    """A change of a parameter, or a payment from the treasury, that validators vote on."""

    caches_root: ClassVar[bool] = True

    number: Uint64
    """The proposal's id. Ids start at 1 and are never reused."""
    validator: Uint32
    opened: Uint64
    passed: Uint8
    subject: Uint8
    value: Uint256
    """The parameter's new value, or the payment's amount in wei."""
    shard: Uint32
    to: Bytes20
    """Recipient of a treasury payment, an account on `shard`."""
    in_favour: Annotated[tuple[Uint32, ...], Repeated(VALIDATORS_MAX)]
