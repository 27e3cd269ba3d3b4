"""Converts the economy's year, which the protocol counts in epochs, to real time (docs/guide/staking.md#the-length-of-a-year)."""

from __future__ import annotations

from shardnet.client.format import counted
from shardnet.cluster.layout import EPOCHS_PER_YEAR, EPOCHS_PER_YEAR_MAX, Options

_UNITS_MS = {"years": 365 * 86_400_000, "days": 86_400_000, "hours": 3_600_000, "minutes": 60_000, "seconds": 1000}


def describe_year(options: Options) -> list[str]:
    """Return a line that says how long the economy's year lasts, or no line if the network has no economy."""
    if options.epochs_per_year is None:
        return []
    blocks = options.epochs_per_year * options.epoch_length
    busy = _duration(blocks * options.block_time_ms)
    idle = _duration(blocks * options.idle_block_time_ms)
    lasts = busy if busy == idle else f"{busy} if the chains are busy, and {idle} if they are idle"
    line = f"the economy's year of {counted(options.epochs_per_year, 'epochs')} lasts about {lasts}"
    if options.epochs_per_year == EPOCHS_PER_YEAR:
        line += f": for slower inflation, create the network with a higher --epochs-per-year, up to {EPOCHS_PER_YEAR_MAX}"
    return [line]


def _duration(milliseconds: int) -> str:
    """Format a time in the largest unit of which it has at least two."""
    unit = next((name for name, size in _UNITS_MS.items() if milliseconds >= 2 * size), "seconds")
    return counted(max(1, round(milliseconds / _UNITS_MS[unit])), unit)
