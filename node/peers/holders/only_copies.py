"""Finds the blocks that this node has and none of its peers has, for `/health`, `status` and `can-stop`."""

from __future__ import annotations

from collections.abc import Mapping

from node.core.core import Core
from node.peers.holders.register import Register


def only_copies(core: Core, register: Register, oldest: Mapping[int, int], *, prunes: bool) -> list[dict[str, object]]:
    """Return the `/health` field `only_copies`. `oldest` has the height of this node's oldest block on each of its chains.

    The list is empty without peers, and it omits a chain for as long as the history of one of its followers is unknown.
    """
    if not register.connected():
        return []
    found: list[dict[str, object]] = []
    for chain in core.chains:
        first = max(1, oldest[chain.number])
        head = chain.tree.head.info.height
        shared = _shared_from(core, register, chain.number, head)
        # Nodes with the same `keep` prune at different times, so one of them always has somewhat more than the others.
        tolerated = (head - first) // 2 if prunes else 0
        if shared is not None and shared - first > max(0, tolerated):
            name = "beacon" if chain is core.beacon else f"shard {chain.number}"
            found.append({"chain": chain.number, "name": name, "first": first, "last": shared - 1})
    return found


def _shared_from(core: Core, register: Register, chain: int, head: int) -> int | None:
    """Return the height from which some peer has a chain's blocks, which is `head` + 1 if none has. Return None if that is unknown."""
    fetcher = core.context.fetcher
    if any(fetcher.height_of(peer, chain) is None for peer in fetcher.followers(chain)):
        return None
    shared = head + 1
    for peer in register.followers(chain):
        if (begins := register.begins(peer, chain)) is None:
            return None
        shared = min(shared, begins)
    return shared
