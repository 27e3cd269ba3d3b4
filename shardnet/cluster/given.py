"""Combines the options that the user gave with the defaults, or with the options of an existing network."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from primitives.errors import StartupRefused
from primitives.rules import NEWEST
from shardnet.client.hints import start_command
from shardnet.cluster.fork_options import FORK_OPTIONS, SCHEDULE_OPTIONS
from shardnet.cluster.layout import (
    EPOCHS_PER_YEAR,
    EPOCHS_PER_YEAR_MAX,
    GENESIS_OPTIONS,
    NETWORK_DELAY_MS_MAX,
    NETWORK_DELAY_MS_MIN,
    Layout,
    Options,
    check_range,
    flag,
    is_copied,
    is_same_place,
    read_options,
    with_saved,
)

NO_ECONOMY = "rules that have no economy"
_DEFAULTS = Options()


def new_options(given: dict[str, Any], base: Options = _DEFAULTS) -> Options:
    """Return a copy of `base`, overridden by the options that the user gave.

    If the user gave no idle block time, it is made at least as long as the block time.
    If the user gave one of the `SCHEDULE_OPTIONS`, the old values of all of them are discarded.
    Raises `InvalidConfig` if the given network delay or year is out of range.
    """
    if "network_delay_ms" in given:
        # `Options.check` also runs on resuming, and an existing genesis file may have any delay.
        check_range("network_delay_ms", given["network_delay_ms"], NETWORK_DELAY_MS_MIN, NETWORK_DELAY_MS_MAX)
    if "epochs_per_year" in given:
        check_range("epochs_per_year", given["epochs_per_year"], 1, EPOCHS_PER_YEAR_MAX)
    if base.epochs_per_year is None:
        base = replace(base, epochs_per_year=EPOCHS_PER_YEAR)  # Every new network has an economy.
    if base.was_committees_auto:
        base = replace(base, committees="auto", was_committees_auto=False)
    if given.keys() & SCHEDULE_OPTIONS:
        cleared: dict[str, Any] = dict.fromkeys(SCHEDULE_OPTIONS)
        base = replace(base, **cleared)
    options = replace(base, **given)
    if "idle_block_time_ms" not in given and options.block_time_ms > options.idle_block_time_ms:
        options = replace(options, idle_block_time_ms=options.block_time_ms)
    return options


def fresh_options(layout: Layout, given: dict[str, Any]) -> Options:
    """Return the options for recreating a network with --fresh.

    Options that are not in `given` keep their previous values, except that the protocol version becomes the newest.
    Raises `StartupRefused` if the network also runs on other machines, because recreating it would delete its keys.
    """
    try:
        stored = read_options(layout)
    except StartupRefused:
        if is_copied(layout):
            raise
        # Starting fresh is the way to replace a damaged network.
        stored = None
    if stored is not None and stored.only is not None:
        raise StartupRefused(
            f"--fresh would delete the keys of a multi-machine network: resume it with {start_command(layout.folder)}, "
            "or choose another --data-dir for a new network"
        )
    return new_options({"rules": NEWEST} | given, stored or with_saved(layout, _DEFAULTS))


def merge_options(stored: Options, given: dict[str, Any]) -> Options:
    """Return the options for restarting a network: `stored`, overridden by `given`.

    Raises `StartupRefused` if `given` changes an option that was fixed at genesis. In a multi-machine network, only the
    `NODE_OPTIONS` may change. Fork options are ignored here; `require_same_forks` checks them.
    """
    given = {name: value for name, value in given.items() if name not in FORK_OPTIONS}
    if given.get("committees") == "auto" and stored.fits_auto:
        del given["committees"]
    if stored.only is not None and not is_same_place(replace(stored, **given), stored):
        raise StartupRefused("the options differ from those of this multi-machine network: omit them (set ports in node.toml)")
    for name in GENESIS_OPTIONS:
        if name in given and given[name] != getattr(stored, name):
            actual = getattr(stored, name)
            created = NO_ECONOMY if actual is None else f"{flag(name)} {_shown(name, actual)}, not {_shown(name, given[name])}"
            raise StartupRefused(
                f"this network was created with {created}: "
                f"leave {flag(name)} out to resume it, choose another --data-dir for a second network, or delete the chains with --fresh"
            )
    return replace(stored, **given)


def _shown(name: str, value: object) -> str:
    return f"{value / 1000:g}" if name.endswith("_ms") and isinstance(value, int) else str(value)
