"""The beacon state: validators, committees, shard records and coin supply (docs/reference/protocol/beacon.md#beacon-blocks)."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Annotated, ClassVar, TypeVar

from consensus.committee import Committee, Member
from primitives.blocks import SHARDS_MAX
from primitives.genesis import VALIDATORS_MAX
from primitives.receipts import CHANNELS_MAX, ChannelTotals, Summary
from primitives.ssz import Bytes20, Bytes32, Bytes48, Container, Repeated, Uint8, Uint32, Uint64, Uint256
from primitives.types import ValidatorIndex

Value = TypeVar("Value")
EPOCH_SETS_MAX = 128
"""Maximum number of validator sets in the state: this epoch's, the next one's, and older ones whose committees are still serving."""
HANDOVER_ROOTS_MAX = 1024
"""Maximum number of beacon block roots stored while a shard changes committees. Such a change must take fewer blocks than this."""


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
    """A validator's entry in the fixed validator set of an epoch."""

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
    """For each chain, the epoch in which its committee last changed. Votes use that epoch to identify the committee."""

    @cached_property
    def everyone(self) -> Committee:
        """All validators of this set as one committee, sorted by registry index."""
        return Committee(tuple(Member(ValidatorIndex(m.index), m.public_key, m.stake) for m in self.members))


@dataclass(frozen=True)
class ShardRecord(Container):
    """The beacon chain's record of one shard: its newest crosslinked block, coin supply, current committee and closed channels."""

    caches_root: ClassVar[bool] = True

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
    """Hash of the crosslinked block on which the shard's current committee started building."""
    closes_from: Uint64
    """Beacon height at which the shard began to change over to its next committee. 0 if no change is in progress."""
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
    """For each validator, the number of its votes that beacon blocks have included this epoch. Shard votes in crosslinks count too."""
    epoch_sets: Annotated[tuple[EpochSet, ...], Repeated(EPOCH_SETS_MAX)]
    """Validator sets, oldest first. The second to last is for the next block's epoch, and the last is for the epoch after that."""
    shards: Annotated[tuple[ShardRecord, ...], Repeated(SHARDS_MAX)]
    handover_start: Uint64
    """Beacon height of the first entry in `handover_roots`."""
    handover_roots: Annotated[tuple[Bytes32, ...], Repeated(HANDOVER_ROOTS_MAX)]
    """Roots of the beacon blocks since the oldest unfinished change of a shard's committee began.

    They are needed to recognize the old committee's last shard block: it references a beacon block from after the change began.
    """
    own: Summary
    """Count, value and running hash of the receipts that the beacon chain itself has sent to and received from each shard."""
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
        """Return a chain's recorded totals of receipts sent and received, fees and burns. `chain` may be the beacon chain."""
        return self.own if chain == self.beacon else self.shards[chain].summary

    def recorded_out(self, source: int, destination: int) -> ChannelTotals:
        """Return the count, value and running hash of the receipts that the beacon chain records as sent on a channel."""
        return self.summary_of(source).outgoing[destination]

    def recorded_in(self, source: int, destination: int) -> ChannelTotals:
        """Return the count, value and running hash of the receipts that the beacon chain records as delivered on a channel."""
        return self.summary_of(destination).incoming[source]


@dataclass(frozen=True)
class Succession(Container):
    """A shard's wait for its next committee: when the wait began, and which new members have synced the shard."""

    replaced_in: Uint64
    """Epoch in which the shard was assigned a new committee that has not taken over yet. 0 if there is no such committee."""
    ready: Annotated[tuple[Uint32, ...], Repeated(VALIDATORS_MAX)]
    """Sorted indices of the incoming committee members that have announced, with a `Ready` message, that they synced the shard."""


@dataclass(frozen=True)
class SeatedState(BeaconState):
    """The beacon state from version 2 of the rules on, in which each shard has a committee of equally weighted seats."""

    seats: Annotated[
        tuple[Annotated[tuple[Annotated[tuple[Uint32, ...], Repeated(VALIDATORS_MAX)], ...], Repeated(SHARDS_MAX)], ...],
        Repeated(EPOCH_SETS_MAX),
    ]
    """Members of the shard committees. `seats[i][shard]` has the sorted validator indices for the epoch of `epoch_sets[i]`."""
    crosslinked_at: Annotated[tuple[Uint64, ...], Repeated(SHARDS_MAX)]
    """Beacon height of each shard's newest crosslink."""
    forced_at: Annotated[tuple[Uint64, ...], Repeated(SHARDS_MAX)]
    """For each shard, the beacon height at which a committee was last replaced for not handing over in time. 0 if that never happened."""
    successions: Annotated[tuple[Succession, ...], Repeated(SHARDS_MAX)]

    def seated(self, place: int, shard: int) -> EpochSet:
        """Return a shard's committee for the epoch of `epoch_sets[place]`, as a validator set in which every member has weight 1."""
        held, seats = self.epoch_sets[place], frozenset(self.seats[place][shard])
        members = tuple(FrozenMember(member.index, member.public_key, 1) for member in held.members if member.index in seats)
        return EpochSet(held.epoch, held.seed, members, held.runs)


def changed(values: tuple[Value, ...], place: int, value: Value) -> tuple[Value, ...]:
    """Return a copy of the tuple with the element at index `place` replaced by `value`."""
    return (*values[:place], value, *values[place + 1 :])
