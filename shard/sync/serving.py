"""Reads trie nodes and code for a peer that is syncing state."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from primitives.errors import InvalidEncoding
from shard.sync.nodes import Part, parts_below

NODES_PER_PAUSE = 512
"""Number of trie nodes read for a syncing peer (about 10 ms of work) before pausing to let block execution run."""


def read_parts(
    read: Callable[[bytes], bytes | None], wanted: Sequence[Part], bytes_max: int, pause: Callable[[], None] = lambda: None
) -> list[bytes]:
    """Return the requested trie nodes for a state sync, each followed by its subtree. Skip missing and duplicate nodes.

    The result is limited to `bytes_max`, but always includes the first node. `pause` is called regularly, to let block execution run.
    """
    open_parts = list(reversed(wanted))
    seen = set()
    found: list[bytes] = []
    size = 0
    while open_parts:
        part = open_parts.pop()
        if part in seen:
            continue
        seen.add(part)
        if len(seen) % NODES_PER_PAUSE == 0:
            pause()
        data = read(part[1])
        if data is None:
            continue
        size += len(data)
        if found and size > bytes_max:
            break
        found.append(data)
        try:
            open_parts.extend(reversed(parts_below(part[0], data)))
        except InvalidEncoding:
            continue  # a corrupted shard referenced this as a node: the requester will see that it is not one
    return found
