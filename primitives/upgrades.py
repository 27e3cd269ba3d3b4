"""Names of block versions, and the rule for which version may follow which (docs/reference/protocol/beacon.md#upgrades)."""

from __future__ import annotations

import re

from primitives.forks import GENESIS_VERSION, UPGRADES, Upgrade
from primitives.parameters import Parameters

_NAME = re.compile(r"\s*rules\s+(\d{1,3})\s*,\s*(\w+)\s*", re.ASCII)


def known_versions() -> frozenset[int]:
    """Return the block versions that this release can follow."""
    return frozenset({GENESIS_VERSION, *UPGRADES})


def version_name(version: int) -> str:
    """Return the name of any block version, such as "rules 3, osaka"."""
    if version in UPGRADES:
        return str(UPGRADES[version])
    return "the genesis rules" if version == GENESIS_VERSION else f"version {version}"


def version_of(rules_version: int, fork_name: str) -> int:
    """Return the block version for a rules version and a hard fork. Raise `ValueError` if this release has none."""
    for version, upgrade in UPGRADES.items():
        if (upgrade.rules_version, upgrade.fork.name) == (rules_version, fork_name):
            return version
    choices = "; ".join(map(str, UPGRADES.values()))
    raise ValueError(f"this release has no upgrade to rules {rules_version}, {fork_name}: choose one of {choices}")


def versions_under(rules_version: int) -> list[int]:
    """Return the block versions with these rules, oldest fork first."""
    return [version for version, upgrade in UPGRADES.items() if upgrade.rules_version == rules_version]


def parse_version(name: str) -> int:
    """Return the block version that has a name such as "rules 3, osaka". Raise `ValueError` if this release has none."""
    match = _NAME.fullmatch(name.lower())
    if match is None:
        raise ValueError('an upgrade names a rules version and a hard fork: write it like "rules 3, osaka"')
    return version_of(int(match[1]), match[2])


def in_force(parameters: Parameters, version: int, timestamp: int) -> Upgrade:
    """Return the rules version and the fork of a block with a known `version`. The genesis file's schedule counts, at Unix `timestamp`."""
    return Upgrade(parameters.rules_version_of(version), parameters.chain_config(0).fork_at(timestamp, version))


def includes(present: Upgrade, other: Upgrade) -> bool:
    """Return whether the rules and the fork of `present` are both at least as new as those of `other`."""
    return other.rules_version <= present.rules_version and other.fork.number <= present.fork.number


def upgrade_error(parameters: Parameters, before: int, after: int, timestamp: int) -> str:
    """Return why a network at the known version `before` cannot be upgraded to `after` at Unix `timestamp`, or "" if it can."""
    now = in_force(parameters, before, timestamp)
    target = UPGRADES.get(after)
    if after == GENESIS_VERSION:
        return "a network cannot return to its genesis rules"
    if target is None:
        return f"this release does not know version {after}: install a newer shardnet"
    if target == now:
        return f"the network already follows {now}"
    if not includes(target, now):
        return f"the network follows {now}, and cannot go back to {target}: choose rules and a fork that are no older"
    if now.rules_version == 1 and target.rules_version != 1:
        return "a network of rules 1 cannot adopt later rules: keep rules 1, and choose a later fork"
    return ""


def unknown_version_message(version: int, height: int, *, is_first: bool) -> str:
    """Return why a node stops at a final beacon block. `is_first` is False if an earlier block may have had this version."""
    place = "at" if is_first else "at or before"
    return f"the network was upgraded to version {version} {place} beacon block {height}: install a newer shardnet"
