"""The block versions that a node runs, has accepted and could move to (docs/reference/upgrades.md#watching)."""

from __future__ import annotations

from node.backend.beacon_interface import VersionsView, VersionView
from node.core.chains.beacon.chain import BeaconChain
from primitives.upgrades import in_force, upgrade_error


def _timestamp(beacon: BeaconChain) -> int:
    """Return the Unix time of the next beacon block. It decides which forks of the genesis schedule count as active."""
    return max(beacon.final_state.timestamp, beacon.context.now.wall_ms // 1000)


def refusal_of(beacon: BeaconChain, version: int) -> str:
    """Return why the network cannot move to `version`, or "" if it can."""
    return upgrade_error(beacon.context.parameters, beacon.upgrades.active, version, _timestamp(beacon))


def versions_of(beacon: BeaconChain) -> VersionsView:
    """Return the node's versions. An acceptance is left out once the network has reached or passed it."""

    def view(version: int) -> VersionView:
        return VersionView(version, in_force(beacon.context.parameters, version, _timestamp(beacon)))

    upgrades = beacon.upgrades
    available = {version: view(version) for version in sorted(upgrades.known) if not refusal_of(beacon, version)}
    accepted = None if upgrades.accepted is None else available.get(upgrades.accepted)
    return VersionsView(view(upgrades.active), accepted, tuple(available.values()))
