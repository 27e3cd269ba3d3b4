"""Runs users' steps and their messages in different orders, for `Network.explore`. The entry point is `exploration.explore`.

Every pytest run imports this package for `cautions`, so its names are imported lazily.
"""

from __future__ import annotations

import importlib
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from shardnet.testing.orders.exploration import FAILURES_MAX, ORDERS_MAX, Exploration, OrderFailed, explore
    from shardnet.testing.orders.run import Check, Step

__all__ = ["FAILURES_MAX", "ORDERS_MAX", "Check", "Exploration", "OrderFailed", "Step", "explore"]


def __getattr__(name: str) -> object:
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(importlib.import_module(f"{__name__}.exploration"), name)
