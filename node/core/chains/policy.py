"""The questions that a chain asks its production policy. `node.core.production` has the implementations.

A policy decides only about the blocks that this node builds. It cannot make a block valid or invalid, so nodes with different policies
follow each other's chains.
"""

from __future__ import annotations

from typing import Protocol

from node.core.building.limits import Limits


class ShardPolicy(Protocol):
    """Decides when a shard's next block is due, its time, its limits and what it may include."""

    @property
    def limits(self) -> Limits: ...
