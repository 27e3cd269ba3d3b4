"""The README's ticket shop, which the explorer of every node and the commands decode without a setting."""

from __future__ import annotations

from functools import lru_cache
from pathlib import Path

import shardnet
from shardnet.client.abis.catalog import Abis
from shardnet.client.abis.contracts import Contract
from shardnet.client.abis.files import read_bundled

_SHOP = "docs/examples/tickets/Tickets.json"


@lru_cache(1)
def with_example(abis: Abis) -> Abis:
    """Return `abis` with the ticket shop, unless they have a contract with its name or its code."""
    shop = _read_shop()
    if shop is None or any(each.name == shop.name or each.likeness(shop.runtime_code) for each in abis.contracts):
        return abis
    return Abis((*abis.contracts, shop), abis.problems)


def with_example_last(abis: Abis) -> Abis:
    """Return `abis` with the ticket shop as their last resort: it describes only its own code, and only if no other ABI has that code."""
    return Abis(abis.contracts, abis.problems, abis.verified, example=_read_shop())


def _read_shop() -> Contract | None:
    """Return the ticket shop, or None if this installation lacks the examples."""
    package = Path(shardnet.__file__).parent
    # A wheel has a copy of the examples (setup.py).
    path = next((tree / _SHOP for tree in (package / "bundled", package.parent) if (tree / _SHOP).is_file()), None)
    return None if path is None else read_bundled(path)
