"""The beacon state: validators, committees, shard records and coin supply (docs/reference/protocol/beacon.md#beacon-blocks)."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property, lru_cache
from typing import Annotated, ClassVar, TypeVar

from consensus.committee import Committee, Member
from primitives.blocks import SHARDS_MAX
from primitives.genesis import VALIDATORS_MAX
from primitives.receipts import CHANNELS_MAX, ChannelTotals, Summary
from primitives.ssz import Bytes20, Bytes32, Bytes48, Container, Repeated, Uint8, Uint32, Uint64, Uint256
from primitives.types import ValidatorIndex

Value = TypeVar("Value")
SEATED_SETS_CACHED_MAX = 64
"""Size of the cache of shard committees. Each crosslink needs its committee several times."""
EPOCH_SETS_MAX = 128
"""Maximum number of validator sets in the state: this epoch's, the next one's, and older ones whose committees are still serving."""
HANDOVER_ROOTS_MAX = 1024
"""Capacity of `BeaconState.handover_roots`, which gains one root per beacon block while a shard is changing committees."""


@dataclass(frozen=True)
class ValidatorRecord(Container):
    """A registered validator. Its position in the registry is its index, which is never reused."""

    caches_root: ClassVar[bool] = True

    public_key: Bytes48
    stake: Uint256
    """The validator's own stake in wei."""
    fee_address: Bytes20
    """Address that receives the tips of this validator's blocks, on every shard."""
    slashed_at: Uint64
    """Beacon height at which the validator was slashed, or 0. Validator sets chosen after that height exclude it."""


@dataclass(frozen=True)
class FrozenMember(Container):
    """A member of an epoch's validator set. It is a copy of the validator's record, so later changes of stake do not affect it."""

    caches_root: ClassVar[bool] = True

    index: Uint32
    public_key: Bytes48
    stake: Uint256
    """The validator's voting weight. It is in wei, except in a sampled shard committee, where it is 1."""


@dataclass(frozen=True)
class EpochSet(Container):
    """The validators, weights and seed of one epoch. They are fixed ("frozen") one epoch in advance."""

    caches_root: ClassVar[bool] = True
    caches_encoding: ClassVar[bool] = True

    epoch: Uint64
    seed: Bytes32
    """Random seed for drawing leaders and committees. It is the RANDAO mix at the time that this validator set was chosen."""
    members: Annotated[tuple[FrozenMember, ...], Repeated(VALIDATORS_MAX)]
    """The epoch's validators, sorted by registry index."""
    runs: Annotated[tuple[Uint64, ...], Repeated(CHANNELS_MAX)]
    """For each chain, the first epoch of its committee's term. That number serves as the committee's id in votes."""

    @cached_property
    def everyone(self) -> Committee:
        """All validators of this set as one committee, sorted by registry index."""
        return Committee(tuple(Member(ValidatorIndex(m.index), m.public_key, m.stake) for m in self.members))


@dataclass(frozen=True)
class ShardRecord(Container):
    """The beacon chain's record of one shard: its newest crosslinked block, coin supply, current committee and closed channels."""

    caches_root: ClassVar[bool] = True
    caches_encoding: ClassVar[bool] = True

    height: Uint64
    hash: Bytes32
    """Hash of the shard's newest crosslinked block. Once the crosslink is final, the JSON-RPC tag `finalized` refers to this block."""
    base_fee: Uint256
    """Base fee of the shard's newest crosslinked block, in wei per gas. Other shards use it to price calls to this shard."""
    timestamp: Uint64
    """Timestamp of the newest crosslinked block, in Unix seconds."""
    instance_epoch: Uint64
    """First epoch of the shard's current committee. It identifies that committee in votes and certificates."""
    base_height: Uint64
    base_hash: Bytes32
    """Hash of the shard's newest crosslinked block at the moment when the current committee took over. Its first block extends it."""
    closes_from: Uint64
    """Beacon height at which the shard's committee was told to end its term, or 0 if it has not been told yet."""
    summary: Summary
    """The shard's running totals of receipts sent and received, fees and burned wei, as of its newest crosslinked block."""
    supply: Uint256
    """Wei held by the shard's accounts."""
    closed: Annotated[tuple[Uint8, ...], Repeated(CHANNELS_MAX)]
    """One flag per destination chain. 1 means that the channel is closed: the shard's Outbox contract rejects messages to that chain."""


@dataclass(frozen=True)
class BeaconState(Container):
    """All state needed to validate the next beacon block. Its hash tree root is the `state_root` of the block that produced it."""

    caches_root: ClassVar[bool] = True
    caches_encoding: ClassVar[bool] = True
    caches_decoding: ClassVar[bool] = True

    height: Uint64
    epoch: Uint64
    timestamp: Uint64
    mix: Bytes32
    """The RANDAO mix after this block: SHA-256 of the previous mix and the block's reveal."""
    validators: Annotated[tuple[ValidatorRecord, ...], Repeated(VALIDATORS_MAX)]
    votes_due: Annotated[tuple[Uint32, ...], Repeated(VALIDATORS_MAX)]
    """For each validator, the number of votes expected from it this epoch.

    One vote is expected whenever a beacon block includes a certificate from a committee that the validator belongs to.
    """
    votes_seen: Annotated[tuple[Uint32, ...], Repeated(VALIDATORS_MAX)]
    """For each validator, how many of its votes were recorded on the beacon chain this epoch, including its votes on shard blocks."""
    epoch_sets: Annotated[tuple[EpochSet, ...], Repeated(EPOCH_SETS_MAX)]
    """Validator sets by epoch, oldest first. Seen from the next block, `[-2]` is the current epoch's and `[-1]` is the next epoch's."""
    shards: Annotated[tuple[ShardRecord, ...], Repeated(SHARDS_MAX)]
    handover_start: Uint64
    """Beacon height of the first entry in `handover_roots`."""
    handover_roots: Annotated[tuple[Bytes32, ...], Repeated(HANDOVER_ROOTS_MAX)]
    """Roots of the recent beacon blocks during which some shard was changing committees. Empty if no change is in progress.

    An outgoing committee ends its term by building a shard block that references one of the roots added since its change began.
    """
    own: Summary
    """Totals of the receipts that the beacon chain itself has exchanged with each shard: their count, value and running hash."""
    in_flight: Annotated[tuple[Annotated[tuple[Uint256, ...], Repeated(CHANNELS_MAX)], ...], Repeated(CHANNELS_MAX)]
    """Wei sent but not yet delivered, indexed by source chain and then destination."""
    genesis_wei: Uint256
    issued: Uint256
    burned: Uint256
    fee_pool: Uint256
    treasury: Uint256
    unclaimed: Uint256
    delegated: Uint256
    queued: Uint256
    unbonding: Uint256

    @property
    def beacon(self) -> int:
        """Chain number of the beacon chain."""
        return len(self.shards)

    def summary_of(self, chain: int) -> Summary:
        """Return the totals that the beacon state records for a shard or for the beacon chain: receipts, fees and burned coins."""
        return self.own if chain == self.beacon else self.shards[chain].summary

    def recorded_out(self, source: int, destination: int) -> ChannelTotals:
        """Return the beacon chain's totals for the receipts sent from `source` to `destination`: count, value and running hash."""
        return self.summary_of(source).outgoing[destination]

    def recorded_in(self, source: int, destination: int) -> ChannelTotals:
        """Return the totals of the receipts from `source` that `destination` has processed, as known to the beacon chain."""
        return self.summary_of(destination).incoming[source]


@dataclass(frozen=True)
class Succession(Container):
    """Progress of a shard's incoming committee: when it was assigned, and which of its members have synced the shard."""

    replaced_in: Uint64
    """Epoch in which the shard's incoming committee was assigned, or 0 if no committee is waiting to take over."""
    ready: Annotated[tuple[Uint32, ...], Repeated(VALIDATORS_MAX)]
    """Sorted indices of the incoming committee members that have announced, with a `Ready` message, that they synced the shard."""


@dataclass(frozen=True)
class SeatedState(BeaconState):
    """The beacon state extended with a separate committee for each shard (one member, one vote). Used from version 2 of the rules on."""

    seats: Annotated[
        tuple[Annotated[tuple[Annotated[tuple[Uint32, ...], Repeated(VALIDATORS_MAX)], ...], Repeated(SHARDS_MAX)], ...],
        Repeated(EPOCH_SETS_MAX),
    ]
    """Members of the shard committees. `seats[i][shard]` has the sorted validator indices for the epoch of `epoch_sets[i]`."""
    crosslinked_at: Annotated[tuple[Uint64, ...], Repeated(SHARDS_MAX)]
    """Beacon height of each shard's newest crosslink."""
    forced_at: Annotated[tuple[Uint64, ...], Repeated(SHARDS_MAX)]
    """For each shard, the last beacon height at which a committee change timed out and was completed by force. 0 if never."""
    successions: Annotated[tuple[Succession, ...], Repeated(SHARDS_MAX)]

    def seated(self, place: int, shard: int) -> EpochSet:
        """Return a shard's committee in the epoch of `epoch_sets[place]`. All members have a voting weight of 1."""
        return _seated(self.epoch_sets[place], frozenset(self.seats[place][shard]))


@lru_cache(SEATED_SETS_CACHED_MAX)
def _seated(held: EpochSet, seats: frozenset[int]) -> EpochSet:
    members = tuple(FrozenMember(member.index, member.public_key, 1) for member in held.members if member.index in seats)
    return EpochSet(held.epoch, held.seed, members, held.runs)


def changed(values: tuple[Value, ...], place: int, value: Value) -> tuple[Value, ...]:
    """Return a copy of the tuple with the element at index `place` replaced by `value`."""
    return (*values[:place], value, *values[place + 1 :])
