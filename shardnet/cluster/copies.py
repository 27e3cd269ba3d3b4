"""Checks the databases of a stopped network before any node starts (docs/guide/troubleshooting.md#damaged-data).

A single node cannot know whether it holds the last copy. If all nodes followed the advice to sync from their peers, final blocks would
be lost. A node that starts also moves its records on, so only a check before the start gives the same result every time.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from node.hosting.names import STORE, restore_advice, store_of
from primitives.errors import UserError
from primitives.support.collector import long_lived
from shardnet.cluster.fleet import NetworkFailed
from shardnet.cluster.layout import Layout, Options

if TYPE_CHECKING:
    from node.driver.inventory import Inventory


def take_inventories(layout: Layout, options: Options) -> dict[int, Inventory]:
    """Return the state of each node's databases, by node. Return none for the only node of a network, which checks itself."""
    if options.nodes == 1:
        return {}
    with long_lived():
        from node.driver.inventory import take_inventory  # slow to import, and a new network does not need it
        from node.hosting.genesis import load_genesis

    try:
        genesis = load_genesis(layout.genesis)
    except UserError:
        return {}  # every node reports this before it opens a database
    return {node: take_inventory(layout.node(node), genesis) for node in options.here}


def require_intact_copies(layout: Layout, options: Options, nodes: list[Inventory]) -> list[str]:
    """Raise `NetworkFailed` if a database is damaged, or is intact on no node. Return a warning if some must catch up from peers.

    If other machines run some of the nodes, they may have the intact copies.
    """
    if options.only is None and (lost := lost_databases(nodes, options.shards)):
        raise NetworkFailed(f"{'; '.join(lost)}, and no peer has a copy: {restore_advice(f'each {layout.folder}/node-N')}")
    if damaged := damaged_databases(nodes):
        advice = f"move {'this folder' if len(damaged) == 1 else 'these folders'} aside and restart to sync from peers"
        condition = "" if options.only is None else "if a peer has an intact copy, "
        raise NetworkFailed(f"{'; '.join(damaged)}: {condition}{advice}")
    behind = older_databases(nodes)
    return [f"{'; '.join(behind)}: catching up from peers"] if behind else []


def lost_databases(nodes: list[Inventory], shards: int) -> list[str]:
    """Describe each database that is intact on none of a network's nodes, of which there may be only one."""
    if any(node.refusal for node in nodes):
        return []  # that node may have the intact copy
    return [_describe_loss(nodes, name) for name in _lost_everywhere(nodes, shards)]


def damaged_databases(nodes: list[Inventory]) -> list[str]:
    """Describe each database with which its node refuses to start."""
    return [f"{node.folder / name} is damaged ({reason})" for node in nodes for name, reason in node.damaged.items()]


def older_databases(nodes: list[Inventory]) -> list[str]:
    """Describe each missing or older database, which its node must sync from peers."""
    return [f"{node.folder / name} {problem}" for node in nodes for name, problem in node.behind.items()]


def _lost_everywhere(nodes: list[Inventory], shards: int) -> list[str]:
    """Return the names of the databases that the network once had, and of which no node has an intact copy."""
    intact = [node for node in nodes if node.has_store and not node.problem(STORE)]
    if not intact:
        return [STORE] if any(node.problem(STORE) for node in nodes) else []
    lost = []
    for shard in range(shards):
        # Nodes stop at different heights. Peers can complete the lowest from their votes, even if the highest copy is gone.
        crosslinked = any(node.crosslinked.get(shard) for node in intact)
        reached = [height for node in intact if (height := node.reached.get(shard))]
        held = [node.heights[shard] for node in nodes if shard in node.heights]
        if max(held, default=0) < min(reached, default=0) or (crosslinked and not held):
            lost.append(store_of(shard))
    return lost


def _describe_loss(nodes: list[Inventory], name: str) -> str:
    if len(nodes) == 1:
        return f"{nodes[0].folder / name} {nodes[0].problem(name) or 'is missing'}"
    present = [f"{node.folder / name} {node.problem(name)}" for node in nodes if node.problem(name) and (node.folder / name).exists()]
    return f"{name}/ is damaged, older or missing on every node ({present[0]})" if present else f"{name}/ is missing on every node"
