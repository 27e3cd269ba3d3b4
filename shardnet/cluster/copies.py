"""Checks that some node of a stopped network still has each database (docs/guide/running.md#damaged-data).

A single node cannot know this. If all nodes followed the advice to sync from their peers, the chains would restart from genesis.
"""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

from node.hosting.names import STORE, STORE_RECORD, restore_advice, store_of
from primitives.errors import StartupRefused
from shard.database import LevelDatabase
from shard.database.files import find_damage, holds_database
from shardnet.cluster.layout import Layout, Options


def require_intact_copies(layout: Layout, options: Options) -> None:
    """Raise `StartupRefused` if a database that the network once had is missing or damaged on every node.

    Do nothing if other machines run some of the nodes, or if there is only one node, which checks itself.
    """
    if options.only is not None or options.nodes == 1:
        return
    nodes = [layout.node(node) for node in options.here]
    store = _intact_copy(nodes, STORE)
    if store is None:
        if any(holds_database(node / STORE) or (node / STORE_RECORD).exists() for node in nodes):
            raise _refusal(layout, nodes, STORE)
        return
    for shard in range(options.shards):
        name = store_of(shard)
        if _intact_copy(nodes, name) is None and _has_blocks(store, shard):
            raise _refusal(layout, nodes, name)


def _intact_copy(nodes: list[Path], name: str) -> Path | None:
    return next((node / name for node in nodes if holds_database(node / name) and _damage(node / name) is None), None)


def _damage(database: Path) -> str | None:
    try:
        return find_damage(database)
    except OSError:
        return None  # the node reports a file that it cannot read


def _has_blocks(store: Path, shard: int) -> bool:
    """Return whether the node's store in the folder `store` has recorded a crosslink of a shard."""
    from node.core.records import crosslink_key  # slow to import, and a normal start does not need it

    with closing(LevelDatabase(store)) as database:
        return next(database.iterate(crosslink_key(shard, 1), crosslink_key(shard + 1, 0)), None) is not None


def _refusal(layout: Layout, nodes: list[Path], name: str) -> StartupRefused:
    damage = next((f"{node / name}: {found}" for node in nodes if (found := _damage(node / name))), None)
    problem = "is missing on every node" if damage is None else f"is damaged or missing on every node ({damage})"
    return StartupRefused(f"{name}/ {problem}, and no peer has a copy: {restore_advice(f'each {layout.folder}/node-N')}")
