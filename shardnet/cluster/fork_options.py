"""Command-line options that select the protocol version and the EVM hard fork. Avoids slow imports, to keep `shardnet up` fast."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from primitives.errors import InvalidConfig, StartupRefused
from primitives.rules import NEWEST, VERSIONS

FORK_OPTIONS = ("rules", "hardfork", "osaka_after", "transaction_gas_cap")
"""The fields of `Options` that select the rules version and the hard fork."""
RULES_MIN = 2
"""The oldest rules version with which a new network can be created."""
OSAKA_AFTER_SECONDS_MAX = 10**9


def check_fork_options(rules: int | None, hardfork: str | None, osaka_after: int | None, transaction_gas_cap: bool) -> None:
    """Raise `InvalidConfig` if a fork option is out of range or contradicts another. Options that the user left out are None."""
    if rules is not None and not RULES_MIN <= rules <= NEWEST:
        raise InvalidConfig("--rules", f"must be {RULES_MIN} to {NEWEST}, not {rules}")
    if osaka_after is not None and not 0 <= osaka_after <= OSAKA_AFTER_SECONDS_MAX:
        raise InvalidConfig("--osaka-after", f"must be 0 to {OSAKA_AFTER_SECONDS_MAX:,} seconds, not {osaka_after:,}")
    if hardfork is not None and osaka_after is not None:
        raise InvalidConfig("--osaka-after", f"a scheduled switch to Osaka conflicts with --hardfork {hardfork}: use only one of the two")
    if not VERSIONS[rules or NEWEST].has_osaka:
        if hardfork == "osaka" or osaka_after is not None:
            raise InvalidConfig("--rules", f"protocol version {rules} has no Osaka hard fork: use --rules {NEWEST}, or --hardfork prague")
        if transaction_gas_cap:
            raise InvalidConfig("--rules", f"protocol version {rules} does not support --transaction-gas-cap: use --rules {NEWEST}")
    if transaction_gas_cap and hardfork == "prague":
        raise InvalidConfig("--hardfork", "Prague does not support --transaction-gas-cap (EIP-7825): omit it, or use --hardfork osaka")


def fork_parameters(
    rules: int | None, hardfork: str | None, osaka_after: int | None, transaction_gas_cap: bool, genesis_time: int
) -> dict[str, Any]:
    """Convert the hard fork options of the command line into keyword arguments for `Parameters`. `genesis_time` is Unix time."""
    version = rules or NEWEST
    values: dict[str, Any] = {"rules_version": version, "rules_draft": VERSIONS[version].draft}
    if VERSIONS[version].has_osaka:
        values["osaka_time"] = None if hardfork == "prague" else genesis_time + osaka_after if osaka_after else 0
        values["transaction_gas_cap"] = transaction_gas_cap
    return values


def require_same_forks(genesis_file: Path, given: Mapping[str, Any]) -> None:
    """Raise `StartupRefused` if the fork options in `given` differ from those of the existing network.

    They are compared with the genesis file, because older releases did not save the fork options in `network.json`.
    """
    if not given.keys() & FORK_OPTIONS:
        return
    try:
        actual = _flags_of(json.loads(genesis_file.read_bytes()))
    except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
        raise StartupRefused(f"{genesis_file} cannot be used ({error}): restore it, or delete the chains with --fresh") from error
    for name in FORK_OPTIONS:
        if name in given and _flag(name, given[name]) != actual[name]:
            raise StartupRefused(
                f"this network was created with {actual[name]}, not {_flag(name, given[name])}: "
                "leave that option out to resume it, choose another --data-dir for a second network, or delete the chains with --fresh"
            )


def seconds_to_osaka(genesis_file: Path, now: float) -> int:
    """Return the seconds from `now` to the Osaka hard fork, or 0 if none is scheduled or the genesis file is unreadable."""
    try:
        return max(0, int((json.loads(genesis_file.read_bytes())["parameters"].get("osaka_time") or 0) - now))
    except (OSError, ValueError, KeyError, TypeError, AttributeError):
        return 0


def _flags_of(genesis: Any) -> dict[str, str]:
    """Read the fork settings from a genesis file, and return them as command-line flags, keyed by option name."""
    parameters = genesis["parameters"]
    version = parameters.get("rules_version", 1)
    osaka_time = parameters.get("osaka_time", 0) if VERSIONS[version].has_osaka else None
    fork = _flag("hardfork", "prague") if osaka_time is None else _flag("osaka_after", max(0, osaka_time - genesis["timestamp"]))
    cap = _flag("transaction_gas_cap", parameters.get("transaction_gas_cap", False))
    return {"rules": _flag("rules", version), "hardfork": fork, "osaka_after": fork, "transaction_gas_cap": cap}


def _flag(name: str, value: object) -> str:
    """Format an option as a command-line flag, such as `--rules 3`. Synonyms are normalized: `--osaka-after 0` is `--hardfork osaka`."""
    if name == "transaction_gas_cap":
        return "--transaction-gas-cap" if value else "--no-transaction-gas-cap"
    if name == "osaka_after" and not value:
        return "--hardfork osaka"
    return f"--{name.replace('_', '-')} {value}"
