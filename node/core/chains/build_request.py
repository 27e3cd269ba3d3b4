"""Holds the engine's request for a block until that block's parent is fetched and executed."""

from __future__ import annotations

from typing import Any, Protocol

from consensus.simplex import events as simplex
from node.core.chains.blocks import BlockStore
from node.core.chains.policy import PacedChain, Pacing
from node.core.chains.tree import BlockEntry, Status
from primitives.types import View


class BuildingChain(PacedChain, Protocol):
    """The parts of a chain that start its blocks."""

    blocks: BlockStore[Any]
    started_height: int

    def prepare(self, parent: BlockEntry[Any], announced: simplex.Prepare) -> None: ...

    def build_block(self, parent: BlockEntry[Any], build: simplex.Build) -> None: ...

    def built(self, parent_root: bytes, view: View, entry: BlockEntry[Any] | None) -> None: ...


class BuildRequest:
    """One chain's newest request to prepare or build a block."""

    def __init__(self, chain: BuildingChain, pacing: Pacing) -> None:
        self._chain = chain
        self._pacing = pacing
        self._waiting: simplex.Prepare | simplex.Build | None = None

    @property
    def is_waiting(self) -> bool:
        return self._waiting is not None

    def clear(self) -> None:
        self._waiting = None

    def drop_until(self, view: int) -> None:
        """Drop a request for `view` or an earlier view."""
        if self._waiting is not None and self._waiting.view <= view:
            self._waiting = None

    def start(self, build: simplex.Prepare | simplex.Build) -> None:
        self._waiting = build
        self.retry()

    def retry(self) -> None:
        """Start the block if its parent is executed. Otherwise ask for that parent."""
        build = self._waiting
        if build is None:
            return
        parent = self._chain.tree.get(build.parent_root)
        if parent is None:
            self._chain.blocks.fetch_block(build.parent_root)
        elif parent.status is Status.VALID:
            self._waiting = None
            self._build_on(parent, build)
        elif isinstance(build, simplex.Build):
            self._chain.blocks.require_executed(build.parent_root, build.parent.view)

    def _build_on(self, parent: BlockEntry[Any], build: simplex.Prepare | simplex.Build) -> None:
        is_ended = parent.info.is_boundary and parent.info.epoch == self._chain.engine.instance.epoch
        if isinstance(build, simplex.Prepare):
            if not is_ended and self._pacing.builds_early(self._chain, parent.info.root):
                self._chain.prepare(parent, build)
        elif is_ended:
            self._chain.built(build.parent_root, build.view, None)
        else:
            self._chain.started_height = max(self._chain.started_height, parent.info.height + 1)
            self._chain.build_block(parent, build)
