"""The Merkle tree of the accounts. Each node has four children."""

from __future__ import annotations

import copy
from typing import NamedTuple

from shardnet.apps.zk.rules.poseidon import RATE, poseidon

LEVELS = 6
TOP_LEVELS = 2
"""The circuit hashes these levels once per batch, and the others for each changed account."""
INDEX_BITS = 2 * LEVELS
ACCOUNTS_MAX = 2**INDEX_BITS - 1
"""Accounts count from 1. Index 0 stands in where an operation has no sender or no receiver."""
NODE_TAG, LEAF_TAG, DATA_TAG = range(3)


class Account(NamedTuple):
    """A leaf of the tree. The balance is in wei."""

    key: int = 0
    nonce: int = 0
    balance: int = 0


class Opening(NamedTuple):
    """An account with its Merkle proof. `path` lists the four child hashes of each of the leaf's ancestors, from the bottom up."""

    account: Account
    path: list[list[int]]


class Tree:
    """A Merkle tree of accounts, by index. Hashing is lazy: a changed node is rehashed only when it or an ancestor is read.

    `stand_in` is the leaf at index 0, which is not listed in `accounts`.
    """

    def __init__(self, stand_in: Account) -> None:
        self.accounts: dict[int, Account] = {}
        self._stand_in = stand_in
        self._empty = [int(poseidon(LEAF_TAG, Account()))]
        for _ in range(LEVELS):
            self._empty.append(int(poseidon(NODE_TAG, [self._empty[-1]] * RATE)))
        # By height and position. None marks a stale node, and a missing node has no account below it.
        self._nodes: dict[tuple[int, int], int | None] = {(height, 0): None for height in range(LEVELS + 1)}

    def copy(self) -> Tree:
        other = copy.copy(self)
        other.accounts = dict(self.accounts)
        other._nodes = dict(self._nodes)
        return other

    def get(self, index: int) -> Account:
        return self.accounts.get(index, Account() if index else self._stand_in)

    def put(self, index: int, account: Account) -> None:
        assert 0 <= index <= ACCOUNTS_MAX
        self.accounts[index] = account
        for height in range(LEVELS + 1):
            self._nodes[height, index // RATE**height] = None

    def node(self, height: int, position: int) -> int:
        """Return the hash of a node. Leaves have height 0."""
        found = self._nodes.get((height, position), self._empty[height])
        if found is None:
            hashed = poseidon(NODE_TAG, self._children(height, position)) if height else poseidon(LEAF_TAG, self.get(position))
            found = int(hashed)
            self._nodes[height, position] = found
        return found

    def open(self, index: int) -> Opening:
        return Opening(self.get(index), [self._children(height, index // RATE**height) for height in range(1, LEVELS + 1)])

    def _children(self, height: int, position: int) -> list[int]:
        return [self.node(height - 1, RATE * position + child) for child in range(RATE)]
