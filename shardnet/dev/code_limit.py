"""Gives the hard forks of `dev` another size limit for code (docs/contributing/decisions/development-controls.md).

Both engines, the pool and all simulations read the limits from the prices of the fork that `ChainConfig.fork_at` returns. So only that
method differs.
"""

from __future__ import annotations

from dataclasses import dataclass, fields, replace
from functools import cache
from typing import Any

from primitives.forks import FORKS, ChainConfig, Fork


class _ResizedFork(Fork):
    """A fork with other size limits. It equals its original, so that it finds the original's entries in tables by fork."""

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Fork) and other.number == self.number

    def __hash__(self) -> int:
        return hash(FORKS[self.number])


def _fields_of(value: Any) -> dict[str, Any]:
    return {each.name: getattr(value, each.name) for each in fields(value)}


@cache
def _resized(number: int, code_bytes_max: int) -> Fork:
    fork = FORKS[number]
    limits: dict[str, Any] = {"code_bytes_max": code_bytes_max, "init_code_bytes_max": 2 * code_bytes_max}
    # The engines compare prices by identity.
    prices = {each: replace(each, **limits) for each in (fork.prices, fork.delivery_prices)}
    return _ResizedFork(**_fields_of(fork) | {"prices": prices[fork.prices], "delivery_prices": prices[fork.delivery_prices]})


@dataclass(frozen=True, slots=True, kw_only=True)
class _ResizedConfig(ChainConfig):
    code_bytes_max: int

    def fork_at(self, timestamp: int, version: int) -> Fork:
        return _resized(ChainConfig.fork_at(self, timestamp, version).number, self.code_bytes_max)


def with_code_limit(config: ChainConfig, code_bytes_max: int) -> ChainConfig:
    """Return `config` with this limit for code under every fork. As in anvil, init code may be twice as large."""
    return _ResizedConfig(**_fields_of(config), code_bytes_max=code_bytes_max)
