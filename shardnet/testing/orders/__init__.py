"""Runs users' steps and their messages in different orders, for `Network.explore`. The entry point is `exploration.explore`.

`search` chooses the orders: at random with `tree`, or likely bugs first with `delays` and `varied`. `run` runs one order, and `jobs` finds
its next moves. `forcing` adds the moves that force a failure, and `forced` names them. `mistakes`, `ordered` and `cautions` find what
stayed untested. `shrink` shortens a failing order, and `report` prints it.

The search over states runs in `dev`. `session` connects to that, `states` runs its steps and checks, and `findings` replays its failures.
`confirming` runs that search once or twice, and decides the result.

The kit's order*.js files mirror these modules, and both run tests/shardnet/orders/cases.json. Every pytest run imports this package for
`cautions`, so its names are imported lazily.
"""

from __future__ import annotations

import importlib
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from shardnet.testing.orders.exploration import ORDERS_MAX, explore
    from shardnet.testing.orders.records import Check, Step
    from shardnet.testing.orders.report import Exploration, OrderFailed

__all__ = ["ORDERS_MAX", "Check", "Exploration", "OrderFailed", "Step", "explore"]


def __getattr__(name: str) -> object:
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(importlib.import_module(f"{__name__}.exploration"), name)
