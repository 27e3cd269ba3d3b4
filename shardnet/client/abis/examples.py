"""The README's ticket shop, which the explorer of every node decodes without a setting."""

from __future__ import annotations

from functools import lru_cache
from pathlib import Path

import shardnet
from shardnet.client.abis.catalog import Abis
from shardnet.client.abis.files import read_file

_SHOP = "docs/examples/tickets/Tickets.json"


@lru_cache(1)
def with_example(abis: Abis) -> Abis:
    """Return `abis` with the ticket shop, unless they have a contract with its name or its code."""
    package = Path(shardnet.__file__).parent
    # A wheel has a copy of the examples (setup.py).
    path = next((tree / _SHOP for tree in (package / "bundled", package.parent) if (tree / _SHOP).is_file()), None)
    if path is None:
        return abis
    (shop,) = read_file(path)
    if any(each.name == shop.name or each.likeness(shop.runtime_code) for each in abis.contracts):
        return abis
    return Abis((*abis.contracts, shop), abis.problems)
