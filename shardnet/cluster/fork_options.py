"""Command-line options that select the rules, their limit on messages and the hard fork. Avoids slow imports, for `shardnet up`."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from primitives.errors import InvalidConfig, StartupRefused
from primitives.forks import FORKS, FORKS_BY_NAME, LATER_FORKS, OSAKA, PRAGUE, Fork, Upgrade
from primitives.limits import MESSAGES_PER_BLOCK_MAX, limit_parameters
from primitives.rules import NEWEST, VERSIONS
from primitives.settings.message_limit import OPTION, SendingLimit, check_messages
from primitives.support.json_files import UNUSABLE, read_json

DELAY_OPTIONS = {fork: f"{fork.name}_after" for fork in LATER_FORKS}
"""For each fork, the field of `Options` with its delay after genesis, such as `osaka_after`."""
SCHEDULE_OPTIONS = ("hardfork", *DELAY_OPTIONS.values())
"""The fields of `Options` that together say when each hard fork begins."""
FORK_OPTIONS = ("rules", "messages_per_block", *SCHEDULE_OPTIONS, "transaction_gas_cap")
"""The fields of `Options` that select the rules version, its limit on messages, and the hard fork. An upgrade can change them."""
FORK_NAMES = tuple(fork.name for fork in FORKS)
AMSTERDAM_TESTS = "Amsterdam is checked against the official state tests of 11 EIPs, but not against the tests of blocks."
HARDFORK_HELP = f"Ethereum fork of the shards. {AMSTERDAM_TESTS}"
RULES_MIN = 2
"""The oldest rules version with which a new network can be created."""
FORK_AFTER_SECONDS_MAX = 10**9
Schedule = Mapping[Fork, int]
"""The seconds from genesis to each scheduled hard fork, oldest fork first."""


def delay_flag(fork: Fork) -> str:
    """Return the flag that schedules a fork, such as `--osaka-after`."""
    return f"--{fork.name}-after"


def schedule_of(options: Mapping[str, Any]) -> Schedule:
    """Return the schedule that the `SCHEDULE_OPTIONS` select. Options that the user left out are None or missing."""
    first = FORKS_BY_NAME.get(options.get("hardfork") or "", OSAKA)
    if first is PRAGUE:
        return {}
    delays = {OSAKA: 0, **_given_delays(options), **dict.fromkeys(FORKS[OSAKA.number + 1 : first.number + 1], 0)}
    last = max(fork.number for fork in delays)
    # A fork without a delay begins with the next one that has a delay.
    return {fork: next(delays[later] for later in FORKS[fork.number :] if later in delays) for fork in LATER_FORKS[:last]}


def _given_delays(options: Mapping[str, Any]) -> dict[Fork, int]:
    return {fork: options[name] for fork, name in DELAY_OPTIONS.items() if options.get(name) is not None}


def _flags(schedule: Schedule) -> str:
    """Return command-line flags that select a schedule. They leave out the default fork if they can."""
    first = [PRAGUE, *(fork for fork, seconds in schedule.items() if not seconds)][-1]
    flags = [f"{delay_flag(fork)} {seconds}" for fork, seconds in schedule.items() if fork.number > first.number]
    if not flags or first.number > OSAKA.number:
        flags.insert(0, f"--hardfork {first.name}")
    return " ".join(flags)


def check_fork_options(options: Mapping[str, Any]) -> None:
    """Raise `InvalidConfig` if one of the `FORK_OPTIONS` is out of range or contradicts another."""
    rules = options["rules"]
    hardfork = options["hardfork"]
    delays = _given_delays(options)
    if not RULES_MIN <= rules <= NEWEST:
        raise InvalidConfig("--rules", f"must be {RULES_MIN} to {NEWEST}, not {rules}")
    check_messages(options["messages_per_block"])
    _check_delays(hardfork, delays)
    if not VERSIONS[rules].has_osaka:
        newest = [PRAGUE, *(fork for fork in LATER_FORKS if fork.name == hardfork or fork in delays)][-1]
        if newest is OSAKA:
            raise InvalidConfig("--rules", f"protocol version {rules} has no Osaka hard fork: use --rules {NEWEST}, or --hardfork prague")
        if newest is not PRAGUE:
            raise InvalidConfig("--rules", f"protocol version {rules} cannot schedule {newest.title} at genesis: use --rules {NEWEST}")
        if options["transaction_gas_cap"]:
            raise InvalidConfig("--rules", f"protocol version {rules} does not support --transaction-gas-cap: use --rules {NEWEST}")
    if options["transaction_gas_cap"] and hardfork == PRAGUE.name:
        raise InvalidConfig("--hardfork", "Prague does not support --transaction-gas-cap (EIP-7825): omit it, or use --hardfork osaka")


def _check_delays(hardfork: str | None, delays: Mapping[Fork, int]) -> None:
    for fork, seconds in delays.items():
        if not 0 <= seconds <= FORK_AFTER_SECONDS_MAX:
            raise InvalidConfig(delay_flag(fork), f"must be 0 to {FORK_AFTER_SECONDS_MAX} seconds, not {seconds}")
    for fork, seconds in delays.items():
        earlier = FORKS[OSAKA.number : fork.number]
        if hardfork not in (None, *(each.name for each in earlier)):
            remedy = "use --osaka-after to start on Prague" if hardfork == PRAGUE.name and earlier else "use only one of the two"
            raise InvalidConfig(delay_flag(fork), f"a scheduled switch to {fork.title} conflicts with --hardfork {hardfork}: {remedy}")
        for each in earlier:
            if seconds < delays.get(each, 0):
                remedy = f"give at least the {delays[each]} s of {delay_flag(each)}"
                raise InvalidConfig(delay_flag(fork), f"{fork.title} cannot begin before {each.title}: {remedy}")


def fork_parameters(options: Mapping[str, Any], genesis_time: int) -> dict[str, Any]:
    """Convert the `FORK_OPTIONS` into keyword arguments for `Parameters`. `genesis_time` is Unix time."""
    version = options["rules"]
    values: dict[str, Any] = {"rules_version": version, "rules_draft": VERSIONS[version].draft}
    values |= limit_parameters(version, options["messages_per_block"])
    if VERSIONS[version].has_osaka:
        schedule = schedule_of(options)
        for fork in LATER_FORKS:
            seconds = schedule.get(fork)
            values[fork.time_field] = genesis_time + seconds if seconds else seconds
        values["transaction_gas_cap"] = options["transaction_gas_cap"]
    return values


def require_same_forks(genesis_file: Path, given: Mapping[str, Any], read_upgrade: Callable[[], Upgrade | None] = lambda: None) -> None:
    """Raise `StartupRefused` if the fork options in `given` differ from those of the existing network.

    They are compared with the genesis file, because a stored `network.json` may lack the fork options.
    An option may also name the upgrade that the network has adopted since, which `read_upgrade` returns.
    """
    if not given.keys() & FORK_OPTIONS:
        return
    try:
        genesis = read_json(genesis_file)
        schedule = _genesis_schedule(genesis)
        limit = SendingLimit.of_genesis(genesis["parameters"])
        rules = limit.rules
        has_cap = genesis["parameters"].get("transaction_gas_cap", False)
    except UNUSABLE as error:
        raise StartupRefused(f"{genesis_file} cannot be used ({error}): restore it, or delete the chains with --fresh") from error
    for actual, wanted in (
        (f"--rules {rules}", f"--rules {given.get('rules', rules)}"),
        (_flags(schedule), _flags(schedule_of(given) if given.keys() & SCHEDULE_OPTIONS else schedule)),
        (_cap_flag(has_cap), _cap_flag(given.get("transaction_gas_cap", has_cap))),
    ):
        if wanted == actual:
            continue
        upgrade = read_upgrade()
        if upgrade is None or wanted not in (f"--rules {upgrade.rules_version}", f"--hardfork {upgrade.fork.name}"):
            since = "" if upgrade is None else f" (it was since upgraded to {upgrade})"
            can_upgrade = wanted in _later_flags(rules, schedule, upgrade)
            then = f" (then `shardnet upgrade {wanted}` changes it and keeps the chains)" if can_upgrade else ""
            raise _refusal(actual + since, wanted, then)
    if (messages := given.get("messages_per_block", limit.messages)) != limit.messages:
        upgrade = read_upgrade()
        now = limit if upgrade is None else limit.under(upgrade.rules_version)
        if messages != now.messages:
            since = "" if now.messages == limit.messages else f" (an upgrade has since raised it to {now.messages})"
            raise _refusal(f"{OPTION} {limit.messages}{since}", f"{OPTION} {messages}", now.upgrade_hint(messages))


def _refusal(actual: str, wanted: str, then: str) -> StartupRefused:
    return StartupRefused(
        f"this network was created with {actual}, not {wanted}: leave that option out to resume it{then}, "
        "choose another --data-dir for a second network, or delete the chains with --fresh"
    )


def read_message_limit(genesis_file: Path, upgrade: Upgrade | None = None) -> SendingLimit | None:
    """Return a network's rules and limit on messages after its `upgrade`, or None if the genesis file is unreadable."""
    try:
        limit = SendingLimit.of_genesis(read_json(genesis_file)["parameters"])
    except UNUSABLE:
        return None
    return limit if upgrade is None else limit.under(upgrade.rules_version)


def limit_options(limit: SendingLimit) -> dict[str, Any]:
    """Return the fields of `Options` with which a new network gets this limit. The rules' default number of messages becomes None."""
    is_default = limit == SendingLimit.chosen(limit.rules, None)
    return {"rules": limit.rules, "messages_per_block": None if is_default else min(limit.messages, MESSAGES_PER_BLOCK_MAX)}


def _later_flags(rules: int, schedule: Schedule, upgrade: Upgrade | None) -> list[str]:
    """Return the flags of the rules and forks to which a network can still be upgraded, given its genesis and its `upgrade` so far."""
    scheduled = [PRAGUE, *schedule][-1]
    now = upgrade or Upgrade(rules, scheduled)
    later_rules = range(now.rules_version + 1, NEWEST + 1) if rules >= RULES_MIN else ()
    later_forks = FORKS[max(now.fork.number, scheduled.number) + 1 :]
    return [*(f"--rules {each}" for each in later_rules), *(f"--hardfork {each.name}" for each in later_forks)]


def describe_forks(genesis_file: Path, now: float, upgrade: Upgrade | None = None) -> str:
    """Return a sentence about the network's hard forks at Unix time `now`. It is empty if there is nothing to point out."""
    try:
        genesis = read_json(genesis_file)
        age = max(0, now - genesis["timestamp"])
        waits = {fork: int(seconds - age) for fork, seconds in _genesis_schedule(genesis).items()}
    except UNUSABLE:
        return ""
    begun = [PRAGUE if upgrade is None else upgrade.fork, *(fork for fork, seconds in waits.items() if seconds <= 0)]
    current = FORKS[max(fork.number for fork in begun)]
    changes = [f"to {fork_title(fork)} in {seconds:,} s" for fork, seconds in waits.items() if fork.number > current.number]
    if changes:
        return f"The shards run {fork_title(current)}, and change {' and '.join(changes)}"
    return f"The shards run {fork_title(current)}" if current.is_provisional or upgrade is not None else ""


def fork_title(fork: Fork) -> str:
    """Return a hard fork's name for use in a sentence, such as `Amsterdam (partly tested)`."""
    return fork.title + (" (partly tested)" if fork.is_provisional else "")


def _genesis_schedule(genesis: Any) -> Schedule:
    """Return the schedule of a genesis file, given as JSON."""
    parameters = genesis["parameters"]
    if not VERSIONS[parameters.get("rules_version", 1)].has_osaka:
        return {}
    times = {fork: parameters.get(fork.time_field, 0 if fork is OSAKA else None) for fork in LATER_FORKS}
    return {fork: max(0, time - genesis["timestamp"]) for fork, time in times.items() if time is not None}


def _cap_flag(has_cap: bool) -> str:
    return "--transaction-gas-cap" if has_cap else "--no-transaction-gas-cap"
