"""The loads of `shardnet bench network`. Their random times have fixed seeds, so every side gets the same schedule."""

from __future__ import annotations

import random
from collections.abc import Collection
from dataclasses import dataclass
from enum import Enum
from itertools import accumulate

from shardnet.cluster.layout import Options

NODES = Options().nodes
SHARDS = Options().shards
DEFAULT_NAMES = ("idle", "lone", "single", "cross", "callback", "saturation")
FLOOD = "flood"
CALL_FLOOD = "call-flood"
LATENCY = "latency"
LATENCY_BLOCK_TIMES_MS = (1000, 250)
LATENCY_SAMPLES = 200
GAP_SECONDS = 0.2
"""Default mean time between two latency samples of a kind."""
STEADY_PER_SECOND = 10
"""Rate of each half of the steady traffic: local transfers, and transfers to the other shard."""
LONE_GAP_SECONDS = 0.6, 0.8
"""Range of the time between lone transfers. The shards take turns, so each rests for more than a block time."""
IDLE_SECONDS = 10.0
"""Length of the idle measurement: two idle block times."""


class Kind(Enum):
    """The type of a transaction. The value is the number of deliveries that follow it."""

    LOCAL = 0
    CROSS = 1
    CALLBACK = 2


@dataclass(frozen=True, slots=True)
class Stream:
    """Transactions of one kind, which go to the shards in turn."""

    kind: Kind
    due_seconds: tuple[float, ...]
    """The earliest time of each transaction, from the start of the load."""
    nodes: int = 1
    """Number of nodes that receive the transactions from the client."""
    batch_size: int = 1
    senders: int = 20
    is_timed: bool = False
    """True if each transaction is a sample of latency."""


@dataclass(frozen=True, slots=True)
class Load:
    """Streams that are sent at the same time, and measured together."""

    name: str
    streams: tuple[Stream, ...] = ()
    pending_max: int = 4000
    """Maximum number of sent but unmined transactions per shard."""
    idle_seconds: float = 0.0
    """Length of a load without streams."""
    block_time_ms: int = Options().block_time_ms


def make_loads(names: Collection[str], scale: float, gap_seconds: float) -> list[Load]:
    """Return the named loads in running order, with their sizes multiplied by `scale`. Light loads run first, to follow no overload."""

    def scaled(count: int) -> int:
        return max(SHARDS, round(count * scale))

    def at_once(kind: Kind, count: int, batch_size: int) -> tuple[Stream]:
        return (Stream(kind, (0.0,) * scaled(count), nodes=NODES, batch_size=batch_size, senders=100),)

    rng = random.Random(1)
    lone = tuple(accumulate(rng.uniform(*LONE_GAP_SECONDS) for _ in range(scaled(10))))
    light = [
        Load("idle", idle_seconds=IDLE_SECONDS * scale),
        Load("lone", (Stream(Kind.LOCAL, lone, is_timed=True),)),
        Load("single", (Stream(Kind.LOCAL, _evenly(scaled(400), 50), senders=100),)),
    ]
    heavy = [
        # Before protocol version 4, Outbox takes 500 transfers per block, and slightly fewer calls.
        Load("cross", at_once(Kind.CROSS, 3000, 25), pending_max=500),
        Load("callback", at_once(Kind.CALLBACK, 400, 25), pending_max=100),
        Load("saturation", at_once(Kind.LOCAL, 20_000, 100)),
        Load(FLOOD, at_once(Kind.CROSS, 20_000, 100)),
        Load(CALL_FLOOD, at_once(Kind.CALLBACK, 10_000, 100), pending_max=1000),
    ]
    latency = _latency_loads(scaled(LATENCY_SAMPLES), gap_seconds) if LATENCY in names else []
    return [*(load for load in light if load.name in names), *latency, *(load for load in heavy if load.name in names)]


def _evenly(count: int, per_second: float) -> tuple[float, ...]:
    return tuple(number / per_second for number in range(count))


def _latency_loads(count: int, gap_seconds: float) -> list[Load]:
    """Return the latency cases. No sample waits for the previous one, because that would tie its time to the rhythm of the blocks."""
    rng = random.Random(2)
    seconds = count * gap_seconds
    samples = tuple(
        Stream(kind, tuple(sorted(rng.uniform(0, seconds) for _ in range(count))), is_timed=True) for kind in (Kind.CROSS, Kind.CALLBACK)
    )
    times = _evenly(round(seconds * STEADY_PER_SECOND), STEADY_PER_SECOND)
    steady = tuple(Stream(kind, times, nodes=NODES) for kind in (Kind.LOCAL, Kind.CROSS))
    return [
        Load(f"{LATENCY}-{block_time_ms / 1000:g}s{suffix}", streams, block_time_ms=block_time_ms)
        for block_time_ms in LATENCY_BLOCK_TIMES_MS
        for suffix, streams in (("", samples), ("-steady", samples + steady))
    ]
