"""Command-line options that select the protocol version and the EVM hard fork. Avoids slow imports, to keep `shardnet up` fast."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, NamedTuple

from primitives.errors import InvalidConfig, StartupRefused
from primitives.forks import AMSTERDAM, FORKS, OSAKA, PRAGUE, Fork, Upgrade
from primitives.rules import NEWEST, VERSIONS

SCHEDULE_OPTIONS = ("hardfork", "osaka_after", "amsterdam_after")
"""The fields of `Options` that together say when each hard fork begins."""
FORK_OPTIONS = ("rules", *SCHEDULE_OPTIONS, "transaction_gas_cap")
"""The fields of `Options` that select the rules version and the hard fork."""
FORK_NAMES = tuple(fork.name for fork in FORKS)
RULES_MIN = 2
"""The oldest rules version with which a new network can be created."""
FORK_AFTER_SECONDS_MAX = 10**9
_UNREADABLE = (OSError, ValueError, KeyError, TypeError, AttributeError)


class Schedule(NamedTuple):
    """The seconds from genesis to each hard fork. None means that the fork is not scheduled."""

    osaka: int | None
    amsterdam: int | None

    @classmethod
    def of(cls, hardfork: str | None = None, osaka_after: int | None = None, amsterdam_after: int | None = None) -> Schedule:
        """Return the schedule that the options select. Options that the user left out are None."""
        return cls(None if hardfork == PRAGUE.name else osaka_after or 0, 0 if hardfork == AMSTERDAM.name else amsterdam_after)

    def flags(self) -> str:
        """Return the shortest command-line flags that select this schedule."""
        if self.osaka is None:
            return "--hardfork prague"
        if self.amsterdam == 0:
            return "--hardfork amsterdam"
        delays = (("osaka", self.osaka), ("amsterdam", self.amsterdam))
        return " ".join(f"--{name}-after {seconds}" for name, seconds in delays if seconds) or "--hardfork osaka"


def check_fork_options(
    rules: int | None, hardfork: str | None, osaka_after: int | None, amsterdam_after: int | None, transaction_gas_cap: bool
) -> None:
    """Raise `InvalidConfig` if a fork option is out of range or contradicts another. Options that the user left out are None."""
    if rules is not None and not RULES_MIN <= rules <= NEWEST:
        raise InvalidConfig("--rules", f"must be {RULES_MIN} to {NEWEST}, not {rules}")
    _check_schedule(hardfork, osaka_after, amsterdam_after)
    if not VERSIONS[rules or NEWEST].has_osaka:
        if hardfork == AMSTERDAM.name or amsterdam_after is not None:
            raise InvalidConfig("--rules", f"protocol version {rules} cannot schedule Amsterdam at genesis: use --rules {NEWEST}")
        if hardfork == OSAKA.name or osaka_after is not None:
            raise InvalidConfig("--rules", f"protocol version {rules} has no Osaka hard fork: use --rules {NEWEST}, or --hardfork prague")
        if transaction_gas_cap:
            raise InvalidConfig("--rules", f"protocol version {rules} does not support --transaction-gas-cap: use --rules {NEWEST}")
    if transaction_gas_cap and hardfork == PRAGUE.name:
        raise InvalidConfig("--hardfork", "Prague does not support --transaction-gas-cap (EIP-7825): omit it, or use --hardfork osaka")


def _check_schedule(hardfork: str | None, osaka_after: int | None, amsterdam_after: int | None) -> None:
    for option, seconds in (("--osaka-after", osaka_after), ("--amsterdam-after", amsterdam_after)):
        if seconds is not None and not 0 <= seconds <= FORK_AFTER_SECONDS_MAX:
            raise InvalidConfig(option, f"must be 0 to {FORK_AFTER_SECONDS_MAX:,} seconds, not {seconds:,}")
    if hardfork is not None and osaka_after is not None:
        raise InvalidConfig("--osaka-after", f"a scheduled switch to Osaka conflicts with --hardfork {hardfork}: use only one of the two")
    if amsterdam_after is None:
        return
    if hardfork not in (None, OSAKA.name):
        remedy = "use --osaka-after to start on Prague" if hardfork == PRAGUE.name else "use only one of the two"
        raise InvalidConfig("--amsterdam-after", f"a scheduled switch to Amsterdam conflicts with --hardfork {hardfork}: {remedy}")
    if amsterdam_after < (osaka_after or 0):
        raise InvalidConfig("--amsterdam-after", f"Amsterdam cannot begin before Osaka: give at least the {osaka_after} s of --osaka-after")


def fork_parameters(rules: int | None, schedule: Schedule, transaction_gas_cap: bool, genesis_time: int) -> dict[str, Any]:
    """Convert the hard fork options of the command line into keyword arguments for `Parameters`. `genesis_time` is Unix time."""
    version = rules or NEWEST
    values: dict[str, Any] = {"rules_version": version, "rules_draft": VERSIONS[version].draft}
    if VERSIONS[version].has_osaka:
        values["osaka_time"] = genesis_time + schedule.osaka if schedule.osaka else schedule.osaka
        values["amsterdam_time"] = genesis_time + schedule.amsterdam if schedule.amsterdam else schedule.amsterdam
        values["transaction_gas_cap"] = transaction_gas_cap
    return values


def require_same_forks(genesis_file: Path, given: Mapping[str, Any], read_upgrade: Callable[[], Upgrade | None] = lambda: None) -> None:
    """Raise `StartupRefused` if the fork options in `given` differ from those of the existing network.

    They are compared with the genesis file, because older releases did not save the fork options in `network.json`.
    An option may also name the upgrade that the network has adopted since, which `read_upgrade` returns.
    """
    if not given.keys() & FORK_OPTIONS:
        return
    try:
        genesis = json.loads(genesis_file.read_bytes())
        schedule = _schedule_of(genesis)
        rules = genesis["parameters"].get("rules_version", 1)
        has_cap = genesis["parameters"].get("transaction_gas_cap", False)
    except _UNREADABLE as error:
        raise StartupRefused(f"{genesis_file} cannot be used ({error}): restore it, or delete the chains with --fresh") from error
    chosen = {name: given[name] for name in SCHEDULE_OPTIONS if name in given}
    for actual, wanted in (
        (f"--rules {rules}", f"--rules {given.get('rules', rules)}"),
        (schedule.flags(), (Schedule.of(**chosen) if chosen else schedule).flags()),
        (_cap_flag(has_cap), _cap_flag(given.get("transaction_gas_cap", has_cap))),
    ):
        if wanted == actual:
            continue
        upgrade = read_upgrade()
        if upgrade is None or wanted not in (f"--rules {upgrade.rules_version}", f"--hardfork {upgrade.fork.name}"):
            since = "" if upgrade is None else f" (it was since upgraded to {upgrade})"
            can_upgrade = wanted in _later_flags(rules, schedule, upgrade)
            then = f" (then `shardnet upgrade {wanted}` changes it and keeps the chains)" if can_upgrade else ""
            raise StartupRefused(
                f"this network was created with {actual}{since}, not {wanted}: leave that option out to resume it{then}, "
                "choose another --data-dir for a second network, or delete the chains with --fresh"
            )


def _later_flags(rules: int, schedule: Schedule, upgrade: Upgrade | None) -> list[str]:
    """Return the flags of the rules and forks to which a network can still be upgraded, given its genesis and its `upgrade` so far."""
    scheduled = PRAGUE if schedule.osaka is None else OSAKA if schedule.amsterdam is None else AMSTERDAM
    now = upgrade or Upgrade(rules, scheduled)
    later_rules = range(now.rules_version + 1, NEWEST + 1) if rules >= RULES_MIN else ()
    later_forks = FORKS[max(now.fork.number, scheduled.number) + 1 :]
    return [*(f"--rules {each}" for each in later_rules), *(f"--hardfork {each.name}" for each in later_forks)]


def describe_forks(genesis_file: Path, now: float, upgrade: Upgrade | None = None) -> str:
    """Return a sentence about the network's hard forks at Unix time `now`. It is empty if there is nothing to point out."""
    try:
        genesis = json.loads(genesis_file.read_bytes())
        age = max(0, now - genesis["timestamp"])
        delays = zip((OSAKA, AMSTERDAM), _schedule_of(genesis), strict=True)
        waits = {fork: int(seconds - age) for fork, seconds in delays if seconds is not None}
    except _UNREADABLE:
        return ""
    begun = [PRAGUE if upgrade is None else upgrade.fork, *(fork for fork, seconds in waits.items() if seconds <= 0)]
    current = FORKS[max(fork.number for fork in begun)]
    changes = [f"to {fork_title(fork)} in {seconds:,} s" for fork, seconds in waits.items() if fork.number > current.number]
    if changes:
        return f"The shards run {fork_title(current)}, and change {' and '.join(changes)}"
    return f"The shards run {fork_title(current)}" if current.is_provisional or upgrade is not None else ""


def fork_title(fork: Fork) -> str:
    """Return a hard fork's name for use in a sentence, such as `Amsterdam (provisional)`."""
    return fork.name.capitalize() + (" (provisional)" if fork.is_provisional else "")


def _schedule_of(genesis: Any) -> Schedule:
    """Return the schedule of a genesis file, given as JSON."""
    parameters = genesis["parameters"]
    osaka_time = parameters.get("osaka_time", 0) if VERSIONS[parameters.get("rules_version", 1)].has_osaka else None
    times = (osaka_time, parameters.get("amsterdam_time"))
    return Schedule(*(None if time is None else max(0, time - genesis["timestamp"]) for time in times))


def _cap_flag(has_cap: bool) -> str:
    return "--transaction-gas-cap" if has_cap else "--no-transaction-gas-cap"
