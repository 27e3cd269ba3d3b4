"""The network options that select the rules version and the EVM's hard fork. Imports little, so that `shardnet up` restarts quickly."""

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
    """Raise `InvalidConfig` if one of these options is out of range or contradicts another. None means that an option is not given."""
    if rules is not None and not RULES_MIN <= rules <= NEWEST:
        raise InvalidConfig("--rules", f"must be {RULES_MIN} to {NEWEST}, not {rules}")
    if osaka_after is not None and not 0 <= osaka_after <= OSAKA_AFTER_SECONDS_MAX:
        raise InvalidConfig("--osaka-after", f"must be 0 to {OSAKA_AFTER_SECONDS_MAX:,} seconds, not {osaka_after:,}")
    if hardfork is not None and osaka_after is not None:
        raise InvalidConfig("--osaka-after", f"changes from Prague to Osaka, but --hardfork {hardfork} fixes the fork: leave one out")
    if not VERSIONS[rules or NEWEST].has_osaka:
        if hardfork == "osaka" or osaka_after is not None:
            raise InvalidConfig("--rules", f"version {rules} has no Osaka: use --rules {NEWEST}, or --hardfork prague")
        if transaction_gas_cap:
            raise InvalidConfig("--rules", f"version {rules} has no gas cap: use --rules {NEWEST}, or --no-transaction-gas-cap")
    if transaction_gas_cap and hardfork == "prague":
        raise InvalidConfig("--hardfork", "Prague has no gas cap: use --hardfork osaka, or --no-transaction-gas-cap")


def fork_parameters(
    rules: int | None, hardfork: str | None, osaka_after: int | None, transaction_gas_cap: bool, genesis_time: int
) -> dict[str, Any]:
    """Return the fields of `Parameters` that these options stand for. `genesis_time` is the network's Unix time of genesis."""
    version = rules or NEWEST
    values: dict[str, Any] = {"rules_version": version, "rules_draft": VERSIONS[version].draft}
    if VERSIONS[version].has_osaka:
        values["osaka_time"] = None if hardfork == "prague" else genesis_time + osaka_after if osaka_after else 0
        values["transaction_gas_cap"] = transaction_gas_cap
    return values


def require_same_forks(genesis_file: Path, given: Mapping[str, Any]) -> None:
    """Raise `StartupRefused` if one of the `FORK_OPTIONS` in `given` contradicts the genesis file of an existing network.

    The genesis file decides, because the stored options of older releases do not have these fields.
    """
    if not given.keys() & FORK_OPTIONS:
        return
    try:
        actual = _flags_of(json.loads(genesis_file.read_bytes()))
    except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
        raise StartupRefused(f"{genesis_file} cannot be used ({error}): put a copy back, or start over with --fresh") from error
    for name in FORK_OPTIONS:
        if name in given and _flag(name, given[name]) != actual[name]:
            raise StartupRefused(
                f"this network was created with {actual[name]}, not {_flag(name, given[name])}: "
                "leave that option out to resume it, choose another --data-dir for a second network, or start over with --fresh"
            )


def _flags_of(genesis: Any) -> dict[str, str]:
    """Return, for each of the `FORK_OPTIONS`, the command-line option that would create the given genesis file."""
    parameters = genesis["parameters"]
    version = parameters.get("rules_version", 1)
    osaka_time = parameters.get("osaka_time", 0) if VERSIONS[version].has_osaka else None
    fork = _flag("hardfork", "prague") if osaka_time is None else _flag("osaka_after", max(0, osaka_time - genesis["timestamp"]))
    cap = _flag("transaction_gas_cap", parameters.get("transaction_gas_cap", False))
    return {"rules": _flag("rules", version), "hardfork": fork, "osaka_after": fork, "transaction_gas_cap": cap}


def _flag(name: str, value: object) -> str:
    """Return an option with its value as on the command line. Options with the same meaning give the same text."""
    if name == "transaction_gas_cap":
        return "--transaction-gas-cap" if value else "--no-transaction-gas-cap"
    if name == "osaka_after" and not value:
        return "--hardfork osaka"
    return f"--{name.replace('_', '-')} {value}"
