"""Describes where a developer wants an adapter. This module is cheap to import."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass

from primitives.errors import UserError
from primitives.support.texts import printable

STANDARDS = ("layerzero", "hyperlane", "erc7786")
ID_NAMES = {"layerzero": "endpoint ids", "hyperlane": "domains", "erc7786": "chain ids"}
POOL_COINS = 100
"""Coins that a new adapter's pool gets on each shard. A message costs about 0.0005."""
_ID_MAX = 2**32 - 1
_RESERVED_ADDRESS_MAX = 0xFFFF
"""Precompiles and system contracts have addresses up to this one."""


class BadPlacement(UserError):
    """Raised when an adapter cannot have the requested standard, address or ids. Nothing was changed."""

    exit_code = 2


@dataclass(frozen=True, slots=True)
class Placement:
    """An adapter's standard, and the address and ids that an application has hard-coded. Wrong values raise BadPlacement."""

    standard: str
    address: str | None = None
    ids: Sequence[int] | None = None
    """One id for each shard."""

    def __post_init__(self) -> None:
        if self.standard not in STANDARDS:
            raise BadPlacement(printable(f"there is no adapter for {self.standard!r}: choose one of {', '.join(STANDARDS)}"))
        if self.address is not None:
            if not isinstance(self.address, str) or not re.fullmatch(r"0x[0-9a-fA-F]{40}", self.address):
                raise BadPlacement(printable(f"{self.address!r} is not an address for an adapter: write 0x and 40 hex digits"))
            if int(self.address, 16) <= _RESERVED_ADDRESS_MAX:
                raise BadPlacement(f"{self.address} is reserved for the protocol: choose another address for the adapter")
        if self.ids is not None:
            if self.standard == "erc7786":
                raise BadPlacement("ERC-7786 names shards by their chain ids: leave out the ids, and start dev with --chain-id instead")
            is_valid = isinstance(self.ids, (list, tuple)) and all(type(each) is int and 0 < each <= _ID_MAX for each in self.ids)
            if not is_valid or len(set(self.ids)) != len(self.ids):
                raise BadPlacement(f"the {ID_NAMES[self.standard]} must be a list of different numbers from 1 to {_ID_MAX}: correct them")

    def check_shards(self, count: int) -> None:
        """Raise BadPlacement unless there is one id for each of `count` shards."""
        if self.ids is not None and len(self.ids) != count:
            problem = f"the number of {ID_NAMES[self.standard]} is {len(self.ids)}, but that of shards is {count}"
            raise BadPlacement(f"{problem}: give one for each shard, or change --shards")


def parse_placement(text: str) -> Placement:
    """Parse `STANDARD[@ADDRESS][=ID,ID,...]`."""
    found = re.fullmatch(r"([^@=]*)(?:@([^=]*))?(?:=(\d{1,20}(?:,\d{1,20})*))?", text, re.ASCII)
    if found is None:
        raise BadPlacement(
            printable(f"{text!r} does not describe an adapter: write STANDARD[@ADDRESS][=ID,ID], such as layerzero=30101,30110")
        )
    return Placement(found[1].lower(), found[2], None if found[3] is None else tuple(map(int, found[3].split(","))))


def adapter_line(standard: str, address: str, ids: list[int]) -> str:
    """Return the line that tells an adapter's address and ids."""
    return f"the {standard} adapter is at {address}, and the shards have the {ID_NAMES[standard]} {', '.join(map(str, ids))}"
