"""Reads the options of a network that its genesis file decides. A stored `network.json` may lack them, or have a placeholder."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from typing import Any

from primitives.rules import VERSIONS
from primitives.settings.message_limit import SendingLimit
from primitives.support.json_files import UNUSABLE, read_json

COMMITTEES = ("everyone", "sampled", "wide")
EPOCHS_PER_YEAR = 365
"""Default of the genesis field `economy.year`. Copied, like its maximum, from `primitives.economy`, which is slow to import."""


def genesis_choices(genesis: Path) -> dict[str, Any]:
    """Return the protocol version and the committees as fields of `Options`, or nothing if the genesis file is unreadable."""
    with suppress(*UNUSABLE):  # the node reports a bad genesis
        parameters = read_json(genesis)["parameters"]
        committees = parameters.get("committees", "everyone")
        if committees in COMMITTEES:
            return {"rules": SendingLimit.of_genesis(parameters).rules, "committees": committees}
    return {}


def genesis_delay_ms(genesis: Path, fallback: int) -> int:
    """Return the network delay in the genesis file, or `fallback` if it is unreadable."""
    with suppress(*UNUSABLE):  # the node reports a bad genesis
        return int(read_json(genesis)["parameters"]["delta_ms"])
    return fallback


def genesis_year(genesis: Path, fallback: int | None) -> int | None:
    """Return the epochs per year in the genesis file, or None if its rules have no economy. Return `fallback` if it is unreadable."""
    with suppress(*UNUSABLE):  # the node reports a bad genesis
        parameters = read_json(genesis)["parameters"]
        has_economy = VERSIONS[parameters.get("rules_version", 1)].has_staking
        return int(parameters.get("economy", {}).get("year", EPOCHS_PER_YEAR)) if has_economy else None
    return fallback
