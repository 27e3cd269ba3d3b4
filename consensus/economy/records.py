"""What the beacon state holds of the economy, besides its totals."""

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
"""In one settlement. The others come with the next one."""
ORDER_ENTRIES_MAX = RESULTS_MAX // 2
"""Validators in one order of a shard. Each can lead to two results, and settlements have to keep up with orders."""
PROPOSALS_MAX = 8
"""Open at a time."""


@dataclass(frozen=True)
class Validator(ValidatorRecord):
    """A validator; `stake` is its owner's."""

    home: Uint32
    """Shard of the owner's account."""
    owner: Bytes20
    pool: Uint256
    """Delegated wei."""
    shares: Uint256
    """Issued for the pool."""
    held: Annotated[tuple[Uint256, ...], Repeated(SHARDS_MAX)]
    """By shard: the shares that its accounts own."""
    commission: Uint32
    """Basis points of all rewards."""
    next_commission: Uint32
    commission_from: Uint64
    """Epoch from which `next_commission` applies; 0: none is announced."""
    entered: Uint64
    """Epoch of its registration."""
    leaving: Uint8
    """1 once the owner has asked for its whole stake."""
    trust: Uint8
    """Epochs without votes until its stake no longer counts in votes; 0: it does not count."""
    seated: Uint8
    """1 while it takes part in the draw of the shards' committees."""
    operations: Uint64
    """Instructions of this validator that blocks have taken in."""

    @property
    def total(self) -> int:
        """Own and delegated wei."""
        return self.stake + self.pool

    @property
    def works(self) -> bool:
        """Whether it votes and earns."""
        return self.stake > 0 and not self.leaving and self.slashed_at == 0


class RequestKind(IntEnum):
    """What takes effect at the end of an epoch."""

    DELEGATE = 0
    UNDELEGATE = 1
    """The amount is in shares."""
    ADD = 2
    """To the owner's stake."""
    REDUCE = 3


WEI_REQUESTS = (RequestKind.DELEGATE, RequestKind.ADD)
"""Those that wei came with."""


@dataclass(frozen=True)
class Request(Container):
    """An entry of a shard's order, or all that an owner adds or takes out in an epoch."""

    caches_root: ClassVar[bool] = True

    kind: Uint8
    validator: Uint32
    shard: Uint32
    order: Uint64
    """Number of the shard's order; 0: the owner's."""
    amount: Uint256


@dataclass(frozen=True)
class Lot(Container):
    """Wei that have left a validator and wait for their release."""

    caches_root: ClassVar[bool] = True

    release: Uint64
    """Epoch at whose end they are released."""
    validator: Uint32
    shard: Uint32
    order: Uint64
    """0: the owner's."""
    wei: Uint256


class ResultKind(IntEnum):
    """What became of an entry of an order."""

    MINTED = 1
    """The amount is in shares."""
    RETURNED = 2
    RELEASED = 3


@dataclass(frozen=True)
class Result(Container):
    """An entry of a shard's next settlement."""

    caches_root: ClassVar[bool] = True

    kind: Uint8
    validator: Uint32
    order: Uint64
    amount: Uint256


PARAMETERS = tuple(Policy.model_fields)
"""What votes can change, by `Proposal.subject`."""
PAYMENT = len(PARAMETERS)
"""The subject of a payment from the treasury."""


@dataclass(frozen=True)
class Proposal(Container):
    """A change of a parameter, or a payment from the treasury, that validators vote on."""

    caches_root: ClassVar[bool] = True

    number: Uint64
    """Counts from 1 and is never used again."""
    validator: Uint32
    """Who proposes it."""
    opened: Uint64
    """Epoch."""
    passed: Uint8
    subject: Uint8
    value: Uint256
    """The parameter's new value, or wei."""
    shard: Uint32
    to: Bytes20
    """With `shard`: who is paid."""
    in_favour: Annotated[tuple[Uint32, ...], Repeated(VALIDATORS_MAX)]
    """Validators by rising index."""
