"""Draws traffic from a seed, with a chosen share of crossings and a skew towards popular accounts."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import accumulate
from random import Random

from shardnet.simulator.traffic.homes import home_by_hash
from shardnet.simulator.traffic.trace import Traffic, Transfer

ACCOUNTS = 4096


class _Accounts:
    """Accounts to draw from, by their ranks. Under Zipf's law, the one of rank n has the weight 1 / n^skew."""

    def __init__(self, ranks: Iterable[int], skew: float) -> None:
        self._ranks = list(ranks)
        self._sums = list(accumulate((rank + 1) ** -skew for rank in self._ranks))

    def draw(self, rng: Random) -> int:
        return rng.choices(self._ranks, cum_weights=self._sums)[0]


def generate_traffic(seed: int, count: int, shards: int, cross_percent: int | None = None, skew: float = 0.0, skip: int = 0) -> Traffic:
    """Return `count` transfers. Without `cross_percent`, they are the same for any number of shards. Otherwise only their senders are.

    With `skip`, they are further transfers between the same accounts. They get a generator of their own, because all senders are drawn
    before all receivers: the end of a longer traffic would have as its senders the receivers of the skipped one.
    """
    rng = Random(f"traffic {seed}")
    addresses = [rng.randbytes(20) for _ in range(ACCOUNTS)]
    if skip:
        rng = Random(f"traffic {seed} after {skip}")
    everyone = _Accounts(range(ACCOUNTS), skew)
    senders = [everyone.draw(rng) for _ in range(count)]
    if cross_percent is None or shards == 1:
        receivers = [everyone.draw(rng) for _ in senders]
    else:
        homes = [home_by_hash(address, shards) for address in addresses]
        inside = [_Accounts((rank for rank, home in enumerate(homes) if home == shard), skew) for shard in range(shards)]
        outside = [_Accounts((rank for rank, home in enumerate(homes) if home != shard), skew) for shard in range(shards)]
        crossing = set(rng.sample(range(count), round(count * cross_percent / 100)))
        receivers = [(outside if row in crossing else inside)[homes[sender]].draw(rng) for row, sender in enumerate(senders)]
    transfers = [Transfer(addresses[sender], addresses[receiver]) for sender, receiver in zip(senders, receivers, strict=True)]
    return Traffic(transfers, skipped=skip)
