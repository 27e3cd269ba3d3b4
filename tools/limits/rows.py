"""Reads the table of limits from tools/limits/table, which has one file per section of the reference page.

A row names its constants in braces, by their dotted names. The unit comes from the constant's name.
"""

from __future__ import annotations

import pkgutil
import re
import tomllib
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

FOLDER = Path(__file__).parent / "table"
SECTIONS = (
    "json_rpc",
    "subscriptions",
    "methods",
    "transactions",
    "executors",
    "consensus",
    "messages",
    "peers",
    "peer_rates",
    "verification",
    "monitoring",
    "faults",
    "development",
    "uncounted",
)
CONSTANT = re.compile(r"\{([\w.]+)\}")


class Row(NamedTuple):
    """One limit: its value, what it bounds, and what happens beyond it. A label that counts a failure has no value."""

    bounds: str
    beyond: str
    value: str = ""


class Section(NamedTuple):
    """The rows about one subject, by label."""

    title: str
    intro: str
    rows: dict[str, Row]


def section(name: str) -> Section:
    """Return one section, with its constants still in braces."""
    content = tomllib.loads((FOLDER / f"{name}.toml").read_text())
    return Section(content.pop("title"), content.pop("intro", ""), {label: Row(**row) for label, row in content.items()})


def with_values(text: str) -> str:
    """Replace each constant in braces by its value and unit."""
    return CONSTANT.sub(lambda found: _formatted(found[1]), text)


def number(value: float) -> str:
    """Format a number with thousands separators, and without a needless fraction."""
    return f"{value:,.12g}"


def size(size_bytes: float) -> str:
    """Format a size in the largest unit that states it exactly, to one decimal place."""
    for unit, unit_bytes in (("GiB", 2**30), ("MiB", 2**20), ("KiB", 2**10)):
        if size_bytes >= unit_bytes and 2 * size_bytes % unit_bytes == 0:
            return f"{number(size_bytes / unit_bytes)} {unit}"
    return f"{number(size_bytes)} bytes"


def _value(dotted: str) -> Any:
    """Return a module's constant, an entry of a mapping, or the default of a class's field."""
    path, _, name = dotted.rpartition(".")
    owner = pkgutil.resolve_name(path)
    return owner[name] if isinstance(owner, Mapping) else getattr(owner() if isinstance(owner, type) else owner, name)


def _formatted(dotted: str) -> str:
    value = _value(dotted)
    words = dotted.rpartition(".")[2].lower().split("_")
    if "rate" in words:
        return f"{number(value.per_second)} per second (burst {number(value.burst)})"
    if "bytes" in words:
        return size(value)
    if "ms" in words:
        return f"{number(value)} ms" if value < 1000 else f"{number(value / 1000)} s"
    return number(value) + (" s" if "seconds" in words else "")
