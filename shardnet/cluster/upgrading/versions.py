"""The block versions that a node reports in `beacon_getParameters`, and the choice of one from the user's options."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from msgspec import UNSET

from primitives.api.parameters import BlockVersion, NetworkParameters
from primitives.errors import InvalidConfig
from primitives.forks import FORKS, GENESIS_VERSION
from primitives.rules import NEWEST
from shardnet.client.api.beacon import BeaconEndpoint
from shardnet.client.api.parameters import get_parameters
from shardnet.client.api.reading import InvalidResult
from shardnet.client.rpc import Client
from shardnet.cluster.fork_options import RULES_MIN

_FORK_ORDER = {fork.name: fork.number for fork in FORKS}


@dataclass(frozen=True, slots=True)
class Version:
    """A block version, with the rules and the hard fork that it stands for."""

    number: int
    rules: int
    hardfork: str
    is_provisional: bool = False

    def __str__(self) -> str:
        """Return the version as the setting `upgrade_to` names it."""
        return f"rules {self.rules}, {self.hardfork}"

    def as_json(self) -> dict[str, object]:
        return {"number": self.number, "rules": self.rules, "hardfork": self.hardfork, "provisional": self.is_provisional}


@dataclass(frozen=True, slots=True)
class Versions:
    """One node's report of its versions."""

    active: Version
    accepted: Version | None
    """The version that the node's operator has accepted, until it takes effect."""
    available: tuple[Version, ...]
    """The versions that the node knows, and to which the network may still move."""

    @property
    def is_upgraded(self) -> bool:
        return self.active.number != GENESIS_VERSION

    def knows(self, version: Version) -> bool:
        """Return whether the node runs `version`, or can move to it."""
        return version == self.active or version in self.available


def fetch_versions(client: Client) -> Versions | None:
    """Return a node's versions, or None if it reports no valid ones. Errors of the request propagate."""
    try:
        return reported_versions(get_parameters(BeaconEndpoint(client)))
    except InvalidResult:
        return None


def reported_versions(parameters: NetworkParameters) -> Versions:
    """Return the versions in a node's parameters. Raise `InvalidResult` if they are missing."""
    active = parameters.active_version
    accepted = parameters.accepted_version
    available = parameters.available_versions
    if active is UNSET or accepted is UNSET or available is UNSET:
        raise InvalidResult("the node reports no block versions, because its release is too old")
    return Versions(_version(active), None if accepted is None else _version(accepted), tuple(map(_version, available)))


def _version(reported: BlockVersion) -> Version:
    return Version(int(reported.number), int(reported.rules), reported.hardfork, reported.provisional)


def choose_version(versions: Versions, rules: int | None, hardfork: str | None) -> Version:
    """Return the active or available version with these rules and this fork. None stands for the active one's.

    Raise `InvalidConfig` if there is no such version.
    """
    active = versions.active
    rules = active.rules if rules is None else rules
    hardfork = hardfork or active.hardfork
    for version in (active, *versions.available):
        if (version.rules, version.hardfork) == (rules, hardfork):
            return version
    choices = " or ".join(f"`--rules {each.rules} --hardfork {each.hardfork}`" for each in versions.available)
    if rules < active.rules or _FORK_ORDER.get(hardfork, len(FORKS)) < _FORK_ORDER.get(active.hardfork, len(FORKS)):
        remedy = f"create a new network, or choose {choices}" if choices else "create a new network instead"
        raise InvalidConfig("", f"the network runs {active}, and there is no way back to rules {rules}, {hardfork}: {remedy}")
    remedy = f"choose {choices}" if choices else "its nodes know no later version"
    if RULES_MIN <= active.rules < rules <= NEWEST and all(each.rules < rules for each in versions.available):
        remedy = "its nodes do not know these rules, so install this release on them first"
    raise InvalidConfig("", f"the network runs {active}, and cannot move to rules {rules}, {hardfork}: {remedy}")


def upgrade_advice(reports: Sequence[Versions], command: str) -> str | None:
    """Return a recommendation to adopt the newest rules with `command`, or None if the nodes that sent `reports` run them already."""
    rules = max((report.active.rules for report in reports), default=NEWEST)
    if rules >= NEWEST:
        return None
    risk = f"recommendation: protocol version {rules} can lose coins that version {NEWEST} returns, so"
    if rules < RULES_MIN:
        return f"{risk} create a new network, because this version cannot be upgraded"
    if all(any(version.rules == NEWEST for version in report.available) for report in reports):
        return f"{risk} adopt it with {command}"
    return f"{risk} install this release on all nodes, and then adopt it with {command}"
