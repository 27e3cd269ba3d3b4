"""The load of shards."""

from __future__ import annotations

from msgspec import UNSET, UnsetType

from primitives.api.forms import Data, Quantity, Record


class NetworkLoad(Record):
    """The recent load of every shard."""

    shards: list[ShardLoadEntry]
    """The shards, in the order of their numbers."""


class ShardLoadEntry(Record):
    """A shard and its load."""

    shard: Quantity
    """The shard's number."""
    load: EpochLoad | None
    """The shard's load. It is null if the node cannot measure the load itself and no peer reports it."""


class EpochLoad(Record):
    """A shard's load, as a moving average per epoch. With each new epoch, the weight of the earlier epochs falls by 30 %."""

    block: Quantity
    """The number of the newest block that the figures include."""
    gas: Quantity
    """The gas used per epoch. Apart from rounding, it is the sum of `usersGas`, `creditsGas` and `callsGas`."""
    users_gas: Quantity
    """The gas used per epoch by the transactions that users sent to this shard."""
    credits_gas: Quantity
    """The gas used per epoch to deliver coins from other shards."""
    calls_gas: Quantity
    """The gas used per epoch to deliver cross-shard calls and their results."""
    fullest: FullestLimit
    """The block limit that the shard comes closest to reaching."""
    transactions: Quantity
    """The average number of user transactions per epoch, rounded to a whole number. A shard with little traffic can therefore show 0."""
    crossing: Quantity
    """The number of user transactions per epoch that sent a cross-shard message."""
    split: Quantity
    """The number of user transactions per epoch in which a contract sent a cross-shard call."""
    latency_ms: Quantity | None
    """The time from sending a message on this shard to its delivery, in milliseconds. It is the average of each destination's recent
    mean, or null if no recent delivery is known. Each delivery is timed with block timestamps, which are in whole seconds."""


class FullestLimit(Record):
    """One of the gas limits of a block, and how much of it a shard's blocks use."""

    limit: str
    """The name of the limit: `gas` for the whole block, `inbound` for all incoming messages, or `calls` for incoming calls. `calls`
    occurs only before protocol version 4."""
    gas: Quantity
    """The average gas per block that counts towards the limit. It can exceed `max`."""
    max: Quantity
    """The limit, in gas per block."""


class RecordedLoadPage(Record):
    """One page of the load measurements that a shard has stored with its blocks."""

    blocks: list[RecordedBlock]
    """The blocks, oldest first. Blocks for which the node has no measurements are skipped."""
    next: Quantity | None
    """The block number to pass as `from` for the next page, or null on the last page."""


class RecordedBlock(Record):
    """The load measurements of one block."""

    number: Quantity
    """The block number."""
    load: Data
    """A `BlockLoad` (`shard/placement/record.py`) in MessagePack, without its field `deployments`."""
    deployments: list[Quantity] | UnsetType = UNSET
    """The indices of the `runs` in `load` that deployed a contract. It is missing if there are none."""
    rules: Quantity | UnsetType = UNSET
    """The block's protocol version. It is present only for blocks that follow an upgrade, and the others have the version of genesis."""
