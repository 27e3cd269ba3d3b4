"""Formats amounts and counts for people."""

from __future__ import annotations

from primitives.dev_accounts import COIN


def counted(count: int, things: str) -> str:
    """So many things, such as "1 message" and "2 messages", from their plural."""
    return f"{count:,} {things if count != 1 else things.removesuffix('es' if things.endswith('ches') else 's')}"


def show_coins(wei: int) -> str:
    """Wei as coins, all digits that count."""
    whole, rest = divmod(abs(wei), COIN)
    tail = f".{rest:018d}".rstrip("0") if rest else ""
    return f"{'-' if wei < 0 else ''}{whole:,}{tail}"


def show_gas_price(wei: int) -> str:
    """What a gas costs, in the unit that a person can read."""
    return f"{wei:,} wei" if wei < 1_000_000 else f"{wei / 10**9:.4g} gwei"
