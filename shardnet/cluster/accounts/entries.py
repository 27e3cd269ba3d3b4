"""An entry of the file of funded accounts, and the parser of its amount. No error quotes the file, which may hold a secret by mistake."""

from __future__ import annotations

import re
from fractions import Fraction
from typing import NamedTuple

from primitives.dev_accounts import COIN

ADDRESS = re.compile(r"(?:0[xX])?[0-9a-fA-F]{40}")
UNITS = {"wei": 1, "gwei": 10**9, "eth": COIN, "ether": COIN, "coin": COIN, "coins": COIN}
_AMOUNT = re.compile(r"\+?(?P<digits>[0-9.][0-9.,_'\u2019 ]{0,79}?)(?:e(?P<exponent>[+-]?[0-9]{1,2}))? ?(?P<unit>[a-z]*)")


class FundingEntry(NamedTuple):
    """An account as the file lists it."""

    place: str
    """Its position, such as "line 3"."""
    address: str
    wei: int | None
    """Its balance, or None for the default."""


class UnreadableEntry(ValueError):
    """A part of the file has no meaning, or several. `problem` continues a sentence whose subject is `place`."""

    def __init__(self, place: str, problem: str) -> None:
        super().__init__(f"{place} {problem}")
        self.place = place
        self.problem = problem


def parse_wei(place: str, text: str, unit_wei: int = COIN, *, points_may_group: bool = False) -> int:
    """Return an amount in wei. `unit_wei` applies unless it names a unit. `points_may_group` means that 1.000 could be a thousand."""
    text = " ".join(text.lower().split())
    if hexadecimal := re.fullmatch(r"(0x[0-9a-f]{1,64})( ?wei)?", text):
        if unit_wei != 1 and not hexadecimal[2]:
            raise UnreadableEntry(place, "has a hexadecimal amount without a unit: write coins, like 1.5, or add wei")
        return int(hexadecimal[1], 16)
    match = _AMOUNT.fullmatch(text)
    readings = {} if match is None else _readings(match["digits"])
    if match is None or not readings:
        raise UnreadableEntry(place, "is malformed: write one amount, like 1.5 or 20 gwei, and name further columns in a header")
    if match["unit"] and match["unit"] not in UNITS:
        raise UnreadableEntry(place, "has an unknown unit: write coins, ether, gwei or wei, and # before a comment")
    if len(set(readings.values())) > 1 and (points_may_group or "," in text):
        raise UnreadableEntry(place, "is ambiguous, because its separator may mark thousands or decimals: write it like 1500 or 1.5")
    wei = next(iter(readings.values())) * Fraction(10) ** int(match["exponent"] or 0) * UNITS.get(match["unit"], unit_wei)
    if wei.denominator != 1:
        raise UnreadableEntry(place, "has a fraction of a wei: round the amount")
    return wei.numerator


def _readings(digits: str) -> dict[str, Fraction]:
    """Return a number's value for each decimal separator with which it is well formed. The point comes first."""
    readings = {}
    for decimal, group in (".,", ",."):
        whole, separator, fraction = digits.partition(decimal)
        is_whole = re.fullmatch(rf"[0-9]*|[1-9][0-9]{{0,2}}([{group}_'\u2019 ])[0-9]{{3}}(?:\1[0-9]{{3}})*", whole)
        if is_whole and (not separator or fraction.isdecimal()):
            readings[decimal] = Fraction(int(re.sub("[^0-9]", "", digits)), 10 ** len(fraction))
    return readings
