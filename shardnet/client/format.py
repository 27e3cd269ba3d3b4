"""Formats amounts, counts and addresses for display."""

from __future__ import annotations

from primitives.dev_accounts import COIN
from primitives.hashing import keccak256


def counted(count: int, things: str) -> str:
    """Format a count with its noun, such as "1 message" or "2 messages". `things` is the plural."""
    return f"{count:,} {things if count != 1 else things.removesuffix('es' if things.endswith('ches') else 's')}"


def show_coins(wei: int) -> str:
    """Format wei as coins, with all significant digits."""
    return show_units(wei, 18)


def coins_text(wei: int, unit: str = "coins") -> str:
    """Format wei with its unit for a sentence, such as "1 coin" or "2.5 coins". `unit` is the plural, and has 18 decimals."""
    return f"{show_coins(wei)} {unit.removesuffix('s') if wei == COIN else unit}"


def coins_that(wei: int, singular: str = "is", plural: str = "are") -> str:
    """Format wei as a subject with its verb, such as "1 coin is" or "2 coins are"."""
    return f"{coins_text(wei)} {singular if wei == COIN else plural}"


def show_units(units: int, decimals: int) -> str:
    """Format a token's smallest units as whole tokens, with all significant digits."""
    whole, rest = divmod(abs(units), 10**decimals)
    tail = f".{rest:0{decimals}d}".rstrip("0") if rest else ""
    return f"{'-' if units < 0 else ''}{whole:,}{tail}"


def plain_coins(wei: int) -> str:
    """Format wei as coins without commas, so that an option such as --value accepts the result."""
    return show_coins(wei).replace(",", "")


def round_coins(wei: int) -> str:
    """Format wei as a rounded number of coins: two decimals, or three significant digits if the amount is below one coin."""
    unit = COIN // 100 if abs(wei) >= COIN else 10 ** max(len(str(abs(wei))) - 3, 0)
    return show_coins((wei + unit // 2) // unit * unit)


def with_checksum(address: str) -> str:
    """Return the address with its EIP-55 checksum capitalisation."""
    digits = address[2:].lower()
    marks = keccak256(digits.encode()).hex()
    return "0x" + "".join(digit.upper() if int(mark, 16) >= 8 else digit for digit, mark in zip(digits, marks, strict=False))


def show_gas_price(wei: int) -> str:
    """Format a gas price in wei or gwei, whichever is easier to read."""
    return f"{wei:,} wei" if wei < 1_000_000 else f"{wei / 10**9:.4g} gwei"
