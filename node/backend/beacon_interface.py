"""The interface through which JSON-RPC reads the beacon chain and the channels between shards."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Protocol

from consensus.beacon.staked import Accounts, CallResult, StakedState
from primitives.blocks import BeaconBlock
from primitives.forks import Upgrade
from primitives.receipts import CrossShardReceipt
from shard.views import BlockSelector


@dataclass(frozen=True, slots=True)
class BeaconBlockView:
    """A finalized beacon block."""

    root: bytes
    block: BeaconBlock
    size: int


@dataclass(frozen=True, slots=True)
class ValidatorView:
    """One entry of the validator registry."""

    public_key: bytes
    stake: int
    """The validator's own stake in wei, without delegations."""
    fee_address: bytes
    is_active: bool
    """True if the validator is in the active set for the next beacon block's epoch."""
    votes_due: int
    """Number of votes expected from the validator in this epoch: one for each consensus certificate that it could have signed."""
    votes_seen: int
    """Number of this epoch's certificates that include the validator's vote."""
    slashed_at: int = 0
    """Height of the beacon block that slashed the validator, or 0 if it was never slashed."""


@dataclass(frozen=True, slots=True)
class CommitteeView:
    """The committee of one chain in one epoch."""

    instance_epoch: int
    """The epoch in which this committee started to serve. Its membership has not changed since then."""
    members: tuple[tuple[int, int], ...]
    """(validator index, voting weight) of each member, in committee order. The weight is in wei, or 1 in a sampled shard committee."""


@dataclass(frozen=True, slots=True)
class CommitteesView:
    """The committees of all chains in one epoch."""

    epoch: int
    seed: bytes
    committees: tuple[CommitteeView, ...]
    """Committees indexed by chain number. The beacon chain's is last."""


@dataclass(frozen=True, slots=True)
class VersionView:
    """A block version, with the rules and the hard fork that it stands for at present."""

    number: int
    meaning: Upgrade


@dataclass(frozen=True, slots=True)
class VersionsView:
    """The block versions of one node."""

    active: VersionView
    accepted: VersionView | None
    """The version that the operator has accepted, until it takes effect."""
    available: tuple[VersionView, ...]
    """The known versions to which the network can move."""


class BeaconBackend(Protocol):
    """Read access to the beacon chain at its latest finalized block."""

    def begins(self) -> int:
        """Return the lowest height from which this node has an unbroken block history. It is 0 if the history is complete."""
        ...

    def block(self, selector: BlockSelector) -> BeaconBlockView | None:
        """Return a finalized block by height, root or tag, or None if there is none. Raise `InvalidQuery` for a pruned height."""
        ...

    def validators(self) -> tuple[ValidatorView, ...]:
        """Return all registered validators, ordered by index."""
        ...

    def staked(self) -> StakedState | None:
        """Return the beacon state with its staking data, or None on a network without staking."""
        ...

    def accounts(self, epoch: int) -> Accounts | None:
        """Return an epoch's staking report, or None for a future epoch. Raise `InvalidQuery` if the report was pruned."""
        ...

    def answer(self, operation: bytes) -> CallResult | None:
        """Return the result of a staking or governance request by its receipt id, or None if the beacon chain has not processed it yet."""
        ...

    def epochs_known(self) -> tuple[int, ...]:
        """Return the epochs whose committees are known, in ascending order."""
        ...

    def committees(self, epoch: int | None) -> CommitteesView | None:
        """Return an epoch's committees, or None if they are unknown. `epoch` defaults to that of the next beacon block."""
        ...


@dataclass(frozen=True, slots=True)
class ChannelView:
    """Message counters of the channel from one shard to another, counted since genesis."""

    sent: int
    """Number of messages that the source shard has sent on this channel, as far as this node knows."""
    recorded: int
    """Number of messages whose source block the beacon chain has recorded (crosslinked). Only these can be delivered."""
    delivered: int
    """Number of this channel's messages that the destination shard has delivered, as far as this node knows."""
    is_closed: bool
    """True while the channel is full and rejects new messages. It reopens once its backlog is below half of `channel_backlog_max`."""


class ChannelBackend(Protocol):
    """Read access to the channels that carry messages between shards."""

    def view(self, source: int, destination: int) -> ChannelView:
        """Return the message counters of the channel from `source` to `destination`."""
        ...

    async def pending(self, source: int, destination: int, first: int, count: int) -> tuple[CrossShardReceipt, ...] | None:
        """Return up to `count` messages from one shard to another, from nonce `first`. Return None if neither is hosted here."""
        ...
