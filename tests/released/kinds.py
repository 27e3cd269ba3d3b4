"""Everything that is recorded without a network, keyed by file name."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from tests.released import commands, compose, deployed, fields, genesis, messages, metrics, python_names, settings

INTERFACE: dict[str, Callable[[], dict[str, Any]]] = {
    "commands": commands.describe,
    "compose": compose.describe,
    "fields": fields.describe,
    "messages": messages.describe,
    "metrics": metrics.describe,
    "python": python_names.describe,
    "settings": settings.describe,
}
"""The kinds that are compared with the last release."""
STORED: dict[str, Callable[[], dict[str, Any]]] = {"deployed": deployed.describe, "genesis": genesis.describe}
"""The kinds that are compared with every release."""
KEPT_FOREVER = frozenset({*STORED, "proof"})
"""The records that remain when a later release is recorded."""
