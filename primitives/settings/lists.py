"""Splits the lists that users write in one environment variable or option."""

from __future__ import annotations


def split_list(text: str) -> tuple[str, ...]:
    """Return the items of a list with commas, semicolons or white space between them. Empty items are dropped."""
    return tuple(text.replace(",", " ").replace(";", " ").split())
