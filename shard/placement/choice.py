"""Chooses the shard for a new contract: the shard of the contracts that it uses, or else the least loaded shard."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from shard.placement.figures import fullest, gas_of
from shard.placement.measure import ShardLoad
from shard.placement.prices import Limits

NEARLY_FULL = 0.9
"""If the shard recommended for a new contract uses at least this fraction of a block gas limit, the user gets a warning."""
NAMES = {"gas": "gas", "inbound": "messages from other shards", "calls": "calls from other shards"}


class Dependency(NamedTuple):
    """A contract that a new contract will interact with, and the shards where it is deployed."""

    address: bytes
    shards: tuple[int, ...]
    is_shared: bool = False
    """Whether the contract is identical on every shard."""


class Choice(NamedTuple):
    """The shard recommended for a new contract, with human-readable reasons."""

    shard: int
    reasons: tuple[str, ...]


def choose(own: Mapping[int, int], uses: Sequence[Dependency], loads: Mapping[int, ShardLoad], shards: int, limits: Limits) -> Choice:
    """Recommend a shard for a new contract. Prefer the shard of the contracts that it will interact with (`uses`).

    On a tie, prefer the shard where the deployer has the most contracts (`own` counts them by shard), then the least loaded shard.
    """
    placed = [one for one in uses if not one.is_shared]
    count = {shard: sum(shard in one.shards for one in placed) for shard in range(shards)}
    gas = {(shard, contract.address): contract.gas for shard, load in loads.items() for contract in load.contracts}
    busy = {shard: sum(gas.get((shard, one.address), 0) for one in placed if shard in one.shards) for shard in count}
    load = {shard: gas_of(loads[shard].totals) if shard in loads else float("inf") for shard in count}
    best = min(count, key=lambda shard: (-count[shard], -busy[shard], -own.get(shard, 0), load[shard], shard))
    reasons = [f"0x{one.address.hex()} is on this shard." for one in placed if best in one.shards]
    reasons += [f"0x{one.address.hex()} is on every shard." for one in uses if one.is_shared]
    others = [one for one in placed if best not in one.shards]
    reasons += [f"0x{one.address.hex()} is on shard {one.shards[0]}, so calling it takes a message." for one in others]
    if not count[best] and own.get(best):
        reasons.append("The deployer's other contracts are here.")
    elif not count[best]:
        reasons.append("This shard has the least load.")
    full = fullest(loads[best].totals, limits) if best in loads else None
    if full is not None and full.share >= NEARLY_FULL:
        reasons.append(f"Blocks here are {full.share:.0%} full of {NAMES[full.limit]}.")
    return Choice(best, tuple(reasons))
