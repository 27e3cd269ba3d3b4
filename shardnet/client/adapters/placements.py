"""Describes where a developer wants an adapter. This module is cheap to import."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from primitives.errors import UserError
from primitives.support.texts import printable

STANDARDS = ("layerzero", "hyperlane", "erc7786")
ID_NAMES = {"layerzero": "endpoint ids", "hyperlane": "domains", "erc7786": "chain ids"}
POOL_COINS = 100
"""Coins that a new adapter's pool gets on each shard. A message costs about 0.0005."""
JOB_GAS_MAX = 10_000_000
COPIES_MAX = 64
"""Maximum number of hard-coded addresses for one role."""
_ID_MAX = 2**32 - 1
_RESERVED_ADDRESS_MAX = 0xFFFF
"""Precompiles and system contracts have addresses up to this one."""


class BadPlacement(UserError):
    """Raised when an adapter cannot have the requested standard, addresses or settings. Nothing was changed."""

    exit_code = 2


@dataclass(frozen=True, slots=True)
class Placement:
    """An adapter's standard and kind, and the addresses and ids that an application has hard-coded. Wrong values raise BadPlacement."""

    standard: str
    address: str | None = None
    ids: Sequence[int] | None = None
    """One id for each shard."""
    is_strict: bool = True
    gas: int | None = None
    """The gas of an ERC-7786 gateway's jobs."""
    contracts: Mapping[str, str | Sequence[str]] | None = None
    """The addresses that get a copy of a satellite, by its role."""
    has_relayer_gas: bool = False
    """True for the strict mailbox whose jobs get the gas of Hyperlane's relayer."""
    keeps_basic: bool = False
    """True if `dev --adapter` has no options, so that a stored chain keeps the basic adapter on which its applications are deployed."""

    def __post_init__(self) -> None:
        if self.standard not in STANDARDS:
            raise BadPlacement(printable(f"there is no adapter for {self.standard!r}: choose one of {', '.join(STANDARDS)}"))
        if self.address is not None:
            _check_address(self.address)
        if self.ids is not None:
            if self.standard == "erc7786":
                raise BadPlacement("ERC-7786 names shards by their chain ids: leave out the ids, and start dev with --chain-id instead")
            is_valid = isinstance(self.ids, (list, tuple)) and all(type(each) is int and 0 < each <= _ID_MAX for each in self.ids)
            if not is_valid or len(set(self.ids)) != len(self.ids):
                raise BadPlacement(f"the {ID_NAMES[self.standard]} must be a list of different numbers from 1 to {_ID_MAX}: correct them")
        if not isinstance(self.is_strict, bool):
            raise BadPlacement(printable(f"strict is {self.is_strict!r}: pass True or False"))
        if self.has_relayer_gas is not False:
            self._check_relayer_gas()
        if self.gas is not None:
            self._check_gas()
        if self.contracts is not None:
            self._check_contracts()

    def copies_of(self, role: str) -> Sequence[str]:
        """Return the hard-coded addresses of a satellite."""
        addresses = (self.contracts or {}).get(role, ())
        return [addresses] if isinstance(addresses, str) else addresses

    def check_shards(self, count: int) -> None:
        """Raise BadPlacement unless there is one id for each of `count` shards."""
        if self.ids is not None and len(self.ids) != count:
            problem = f"the number of {ID_NAMES[self.standard]} is {len(self.ids)}, but that of shards is {count}"
            raise BadPlacement(f"{problem}: give one for each shard, or change --shards")

    def _check_relayer_gas(self) -> None:
        if not isinstance(self.has_relayer_gas, bool):
            raise BadPlacement(printable(f"relayer_gas is {self.has_relayer_gas!r}: pass True or False"))
        if self.standard != "hyperlane":
            raise BadPlacement(f"only Hyperlane's jobs can get the relayer's gas: leave out that option for {self.standard}")
        if not self.is_strict:
            raise BadPlacement("a basic mailbox cannot give the relayer's gas: choose the strict one, which is the default")

    def _check_gas(self) -> None:
        if self.standard != "erc7786":
            raise BadPlacement(f"a {self.standard} message names its own gas: leave out the adapter's gas")
        if not self.is_strict:
            raise BadPlacement("a basic gateway gives all jobs the same gas: choose the strict one, which is the default")
        if type(self.gas) is not int or not 0 < self.gas <= JOB_GAS_MAX:
            raise BadPlacement(f"the gas of jobs must be a whole number from 1 to {JOB_GAS_MAX}: correct it")

    def _check_contracts(self) -> None:
        from shardnet.client.abis.adapters import adapter_build

        if not isinstance(self.contracts, Mapping):
            raise BadPlacement("contracts has the wrong type: pass a dict with a list of addresses for each role")
        roles = adapter_build(self.standard, True).satellites
        for role in self.contracts:
            if role not in roles:
                remedy = f"choose one of {', '.join(roles)}" if roles else "leave it out"
                raise BadPlacement(printable(f"the {self.standard} adapter has no contract with the role {role!r}: {remedy}"))
            if not self.is_strict:
                raise BadPlacement(f"a basic adapter has no {role}: choose the strict one, which is the default")
            addresses = self.copies_of(role)
            if not isinstance(addresses, (list, tuple)) or len(addresses) > COPIES_MAX:
                raise BadPlacement(f"{role} must be an address, or a list of up to {COPIES_MAX}: correct it")
            for address in addresses:
                _check_address(address)


def parse_placement(text: str) -> Placement:
    """Parse `STANDARD[@ADDRESS][=ID,ID][:strict|:no-strict][:relayer-gas][:gas=N][:ROLE=ADDRESS,ADDRESS]`, with options in any order."""
    head, *options = text.split(":")
    found = re.fullmatch(r"([^@=]*)(?:@([^=]*))?(?:=(\d{1,20}(?:,\d{1,20})*))?", head, re.ASCII)
    if found is None:
        raise BadPlacement(
            printable(f"{text!r} does not describe an adapter: write STANDARD[@ADDRESS][=ID,ID], such as layerzero=30101,30110")
        )
    gas = None
    contracts: dict[str, list[str]] = {}
    for option in options:
        if re.fullmatch(r"gas=[0-9]{1,20}", option):
            gas = int(option.removeprefix("gas="))
        elif copies := re.fullmatch(r"(?!gas=|strict=)(\w+)=(.*)", option):
            contracts.setdefault(copies[1], []).extend(copies[2].split(","))
        elif option not in ("strict", "no-strict", "relayer-gas"):
            remedy = "write :no-strict, :relayer-gas, :gas=NUMBER or :ROLE=ADDRESS,ADDRESS after the address and ids"
            raise BadPlacement(printable(f"{option!r} is not an option of an adapter: {remedy}"))
    if "strict" in options and "no-strict" in options:
        raise BadPlacement("an adapter cannot have both :strict and :no-strict: leave out one of them")
    ids = None if found[3] is None else tuple(map(int, found[3].split(",")))
    is_strict = "no-strict" not in options
    return Placement(found[1].lower(), found[2], ids, is_strict, gas, contracts or None, "relayer-gas" in options, keeps_basic=not options)


def adapter_text(adapter: Mapping[str, Any]) -> str:
    """Return the lines that give an adapter's address, ids and satellites, from its description in JSON."""
    name = ("strict " if adapter.get("strict") else "basic ") + adapter["standard"]
    ids = f"{ID_NAMES[adapter['standard']]} {', '.join(map(str, adapter['ids']))}"
    satellites = [f"  its {role} is at {address}" for role, address in adapter.get("contracts", {}).items()]
    variant = " with the relayer's gas" if adapter.get("relayer_gas") else ""
    return "\n".join([f"the {name} adapter{variant} is at {adapter['address']}, and the shards have the {ids}", *satellites])


def _check_address(address: object) -> None:
    if not isinstance(address, str) or not re.fullmatch(r"0x[0-9a-fA-F]{40}", address):
        raise BadPlacement(printable(f"{address!r} is not an address for an adapter: write 0x and 40 hex digits"))
    if int(address, 16) <= _RESERVED_ADDRESS_MAX:
        raise BadPlacement(f"{address} is reserved for the protocol: choose another address for the adapter")
