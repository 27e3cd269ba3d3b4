"""Finds the upgrade that a local network has adopted, for `shardnet up`. The genesis file does not show it."""

from __future__ import annotations

from contextlib import closing, suppress

from primitives.errors import UserError
from primitives.forks import GENESIS_VERSION, UPGRADES, Upgrade
from shardnet.client.rpc import Client
from shardnet.cluster.layout import Layout, Options
from shardnet.cluster.upgrading.versions import fetch_versions

REQUEST_TIMEOUT_SECONDS = 2.0


def stored_upgrade(layout: Layout, options: Options) -> Upgrade | None:
    """Return the newest upgrade in the stores of a stopped network, or None if they have none that this release knows."""
    # These imports are slow, and most starts do not get here.
    from node.core.records import GENESIS_KEY, marked_version
    from node.hosting.names import STORE
    from shard.database import LevelDatabase
    from shard.database.files import find_damage, holds_database

    version = GENESIS_VERSION
    for node in options.here:
        folder = layout.node(node) / STORE
        if holds_database(folder) and not find_damage(folder):  # The node itself reports any damage.
            with closing(LevelDatabase(folder)) as database:
                version = max(version, marked_version(database.get(GENESIS_KEY) or b""))
    return UPGRADES.get(version)


def running_upgrade(layout: Layout, options: Options) -> Upgrade | None:
    """Return the upgrade that a running network's first node follows. Return None if it has none, or does not respond."""
    if layout.state.exists():
        with suppress(UserError), closing(Client(options.url(options.here[0]), REQUEST_TIMEOUT_SECONDS)) as client:
            versions = fetch_versions(client)
            return None if versions is None else UPGRADES.get(versions.active.number)
    return None
