"""Merkle trees over chunks of data, in the form that the storage deal contract verifies."""

from __future__ import annotations

from collections.abc import Sequence

from primitives.hashing import keccak256

MIX_ITEM = 13
"""Position of the random value (`mixHash`) among the fields of an RLP-encoded block header."""
NUMBER_ITEM = 8
"""Position of the block number among the fields of an RLP-encoded block header."""
NOTHING = bytes(32)
"""The placeholder hash for a Merkle tree node that has no sibling."""


def drawn_leaf(header: bytes, leaves: int) -> int:
    """Pick the Merkle leaf that a storage provider must prove it holds, using a block header's randomness. Return the leaf's index."""
    import rlp

    items = rlp.decode(header)
    drawn = keccak256(items[MIX_ITEM] + items[NUMBER_ITEM].rjust(32, b"\0"))
    return int.from_bytes(drawn, "big") % leaves


class Tree:
    """A binary Keccak Merkle tree with at least one leaf."""

    def __init__(self, leaves: Sequence[bytes]) -> None:
        assert leaves, "a tree has a leaf"
        self.leaves = list(leaves)
        self._levels = [[keccak256(leaf) for leaf in leaves]]
        while len(level := self._levels[-1]) > 1:
            padded = [*level, NOTHING] if len(level) % 2 else level
            self._levels.append([keccak256(padded[i] + padded[i + 1]) for i in range(0, len(padded), 2)])

    @property
    def root(self) -> bytes:
        return self._levels[-1][0]

    def path(self, place: int) -> list[bytes]:
        """Return the Merkle proof of the leaf at index `place`: its sibling hashes from the bottom up."""
        found = []
        for level in self._levels[:-1]:
            beside = place ^ 1
            found.append(level[beside] if beside < len(level) else NOTHING)
            place //= 2
        return found
