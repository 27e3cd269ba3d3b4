"""Finds the nodes of a stopped network whose validators have been slashed."""

from __future__ import annotations

from contextlib import closing

from consensus.beacon.staked import STATES
from node.core.records import beacon_state_key
from node.hosting.genesis import load_genesis
from node.hosting.names import STORE
from shard.database import LevelDatabase
from shard.database.files import find_damage, holds_database
from shardnet.cluster.layout import Layout, Options


def slashed_nodes(layout: Layout, options: Options) -> frozenset[int]:
    """Return the nodes that run only slashed validators. A validator counts as slashed if any node's stored beacon state says so."""
    slashed: set[int] = set()
    kind = STATES[load_genesis(layout.genesis).parameters.rules_version]
    for node in range(options.nodes):
        folder = layout.node(node) / STORE
        if not holds_database(folder) or find_damage(folder):
            continue  # the node itself reports the damage
        with closing(LevelDatabase(folder)) as database:
            data = database.get(beacon_state_key(options.shards))
        if data is not None:
            slashed |= {index for index, validator in enumerate(kind.decode(data).validators) if validator.slashed_at}
    hosted = options.validators_per_node
    return frozenset(node for node in range(options.nodes) if slashed.issuperset(range(node * hosted, (node + 1) * hosted)))
