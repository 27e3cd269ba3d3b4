"""Shard blocks that are built for a persona, beside those that its core proposes."""

from __future__ import annotations

import functools
from collections import OrderedDict
from collections.abc import Callable
from dataclasses import dataclass

from node.core.effects import Build
from primitives.types import Root
from primitives.votes import Certificate, Proposal
from shard.results import BuiltBlock

SECOND_BLOCKS_MAX = 64
"""Second blocks that a persona keeps. The oldest goes first."""


@dataclass(frozen=True, slots=True)
class BuildBoth:
    """The order to build the block that the core asked for and one for the persona. The core hears of its own when both are built."""

    extra: Build
    keep: Callable[[BuiltBlock], None]
    """Receives the extra block. It is not called if building fails."""
    honest: Build


@dataclass(frozen=True, slots=True)
class Second:
    """A block that can be proposed in place of an honest one."""

    block: bytes
    root: Root
    parent: Certificate
    """Certificate of the block that it builds on."""


class SecondBlocks:
    """Second blocks by shard, parent and view of the honest block."""

    def __init__(self) -> None:
        self._blocks: OrderedDict[tuple[int, bytes, int], tuple[BuiltBlock, Certificate | None]] = OrderedDict()

    def build(self, extra: Build, honest: Build, parent: Certificate | None = None) -> BuildBoth:
        """Returns the order to build both blocks.

        Args:
            extra: the second block.
            honest: the block that the core asked for.
            parent: certificate of the second block's parent. None: both blocks have the same parent.
        """
        return BuildBoth(extra, functools.partial(self._keep, honest, parent), honest)

    def _keep(self, honest: Build, parent: Certificate | None, built: BuiltBlock) -> None:
        self._blocks[honest.shard, honest.parent, honest.context.view] = (built, parent)
        if len(self._blocks) > SECOND_BLOCKS_MAX:
            self._blocks.popitem(last=False)

    def find(self, honest: Proposal) -> Second | None:
        """Returns the second block for an honest proposal, if there is one."""
        found = self._blocks.get((honest.vote.instance.chain, honest.parent.root, honest.vote.view))
        if found is None:
            return None
        built, parent = found
        return Second(built.block, Root(built.result.hash), parent or honest.parent)
