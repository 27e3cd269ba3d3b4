"""Decides whether a network can follow an upgrade, from the reports of its nodes."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from shardnet.cluster.upgrading.versions import Version, Versions

BEHIND_BLOCKS_MAX = 8
"""A node counts as behind if another node has more final beacon blocks than it has, plus this number."""


@dataclass(frozen=True, slots=True)
class Report:
    """The state of one node. A node that does not respond has only a `name` and a `failure`."""

    name: str
    failure: str | None = None
    release: str = ""
    versions: Versions | None = None
    """None if the node has a `failure`."""
    is_ready: bool = False
    is_dev: bool = False
    beacon_height: int = 0
    problems: tuple[str, ...] = ()
    validators: tuple[int, ...] = ()

    def knows(self, version: Version) -> bool:
        return self.versions is not None and self.versions.knows(version)


@dataclass(frozen=True, slots=True)
class Committee:
    """The validators of one chain in one epoch."""

    chain: str
    epoch: int
    weights: Mapping[int, int]
    """Each member's voting weight, by validator index."""
    is_past: bool = False
    """True for a shard's committee of the previous epoch, which serves until its handover."""


def node_obstacles(reports: Sequence[Report], version: Version) -> dict[str, str]:
    """Return a sentence for each node that could not follow an upgrade to `version`, by the node's name."""
    height = max(report.beacon_height for report in reports)
    return {report.name: f"{report.name} {found}" for report in reports if (found := _obstacle(report, version, height))}


def _obstacle(report: Report, version: Version, height: int) -> str | None:
    if report.failure is not None:
        return f"cannot be asked ({report.failure})"
    if not report.knows(version):
        return f"runs release {report.release}, which cannot follow (install a newer one)"
    if report.problems:
        return f"is unhealthy ({report.problems[0]})"
    if not report.is_ready or report.beacon_height + BEHIND_BLOCKS_MAX < height:
        return "is behind (let it catch up)"
    return None


def unseen_validators(reports: Sequence[Report], committees: Sequence[Committee]) -> list[int]:
    """Return the members of the present and next committees that run on none of the reporting nodes."""
    seen = {validator for report in reports for validator in report.validators}
    return sorted({validator for committee in committees if not committee.is_past for validator in committee.weights} - seen)


def lacking_quorum(committees: Sequence[Committee], validators: Collection[int]) -> Committee | None:
    """Return a committee in which `validators` have at most two thirds of the weight, or None if they have a quorum in all."""
    for committee in committees:
        weight = sum(weight for validator, weight in committee.weights.items() if validator in validators)
        if 3 * weight <= 2 * sum(committee.weights.values()):
            return committee
    return None
