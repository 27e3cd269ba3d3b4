"""Finds the keys of a trie while the pruner walks it. A development chain stores each key's preimage under that key, for state dumps."""

from __future__ import annotations

from collections.abc import Iterator

from shard.engine.trie import HASH_BYTES, Nibbles, expand, split_node


class PreimageFinder:
    """Remembers the path to each trie node that the walk has yet to visit."""

    def __init__(self) -> None:
        self._paths: dict[bytes, Nibbles] = {}

    def take_path(self, node_hash: bytes) -> Nibbles:
        """Return and forget the path to a node. A root's path is empty."""
        return self._paths.pop(node_hash, b"")

    def keys_in(self, node: bytes, path: Nibbles) -> Iterator[bytes]:
        """Yield the full keys of the leaves in the encoded `node` at `path`, and remember the paths to its stored children."""
        items = split_node(node)
        if len(items) == 17:
            children = [(child, path + bytes((nibble,))) for nibble, child in enumerate(items[:16]) if child]
        else:
            rest, is_leaf = expand(items[0])
            path += rest
            children = [] if is_leaf else [(items[1], path)]
            if is_leaf:
                yield bytes(high << 4 | low for high, low in zip(path[::2], path[1::2], strict=False))
        for child, below in children:
            if len(child) == HASH_BYTES:
                self._paths[child] = below
            else:
                yield from self.keys_in(child, below)
