"""Seeded loads for one shard: a backlog of messages, steady local traffic, and perhaps a burst of it."""

from dataclasses import dataclass, replace
from enum import Enum
from random import Random

GAS_LIMIT = 20_000_000
BATCH = 25
"""Number of messages that one transaction sends."""
LOCAL_PERCENTS = (0, 15, 30, 50, 100)
USED_PERCENTS = ((15,), (90,), (15, 50, 90))
SEEDS = range(74)
FIRST_LONG_SEED = 60
"""The seeds before this one give every combination of `LOCAL_PERCENTS`, `USED_PERCENTS` and `MIXES`. Later ones have longer backlogs."""


class Kind(Enum):
    CALL = "calls"
    CALLBACK = "callbacks"
    TRANSFER = "transfers"


MIXES = ((Kind.CALL,), (Kind.CALLBACK,), (Kind.CALL, Kind.CALLBACK), (Kind.CALL, Kind.TRANSFER))


@dataclass(frozen=True)
class Load:
    seed: int
    kinds: tuple[Kind, ...]
    """Each batch of messages draws one of these kinds, one of `used_percents` and one of `offer_percents`."""
    messages: int
    reserved_gas: int
    used_percents: tuple[int, ...]
    """The part of its reserved gas that a call or callback uses."""
    offer_percents: tuple[int, ...]
    """The gas price of a call, relative to the base fee when it is sent. Outbox asks for 200 %, which callbacks always prepay."""
    local_percent: int
    """The mean gas that local users send per second, relative to the gas limit. A second has from half to 1.5 times that."""
    burst_blocks: int = 0
    """The number of blocks that a burst of local transactions would fill by itself."""
    burst_second: int = 0
    """The time of the burst, counted from the start of the local traffic."""
    quiet_seconds: int = 0
    """The time from sending the messages to the start of the local traffic."""


def draw_load(seed):
    rng = Random(seed)
    load = Load(
        seed=seed,
        kinds=MIXES[seed % len(MIXES)],
        messages=rng.choice((500, 1000, 1500) if seed < FIRST_LONG_SEED else (3000, 4000, 5000)),
        reserved_gas=rng.choice((300_000, 1_000_000, 1_000_000)),
        used_percents=USED_PERCENTS[seed % len(USED_PERCENTS)],
        offer_percents=rng.choice(((250,), (250,), (250, 5000))),
        local_percent=LOCAL_PERCENTS[seed % len(LOCAL_PERCENTS)],
        burst_blocks=rng.choice((0, 0, 0, 10, 20, 30)),
        burst_second=rng.randint(4, 24),
    )
    if seed < FIRST_LONG_SEED:
        return load
    # Outbox would reject the offers of the last calls if the base fee rose while a long backlog is sent.
    return replace(load, quiet_seconds=15)
