"""When blocks of a chain are made: there is work, or a developer who has the network alone wants them (PROTOCOL 2, Timing)."""

from __future__ import annotations

from abc import abstractmethod
from typing import TypeVar

from consensus.simplex import events as simplex
from node.core.building.times import HELD_MS
from node.core.chains.blocks import HeldBlocks
from node.core.chains.tree import Held, Status
from node.core.context import Context
from primitives.types import Root

Outcome = TypeVar("Outcome")


class PacedBlocks(HeldBlocks[Outcome]):
    """Answers the questions of the engine about pace; `Outcome` is what executing a block gives."""

    def __init__(self, context: Context, number: int, head: Held[Outcome]) -> None:
        super().__init__(context, number, head)
        self.begun = 0
        """Height of the highest block that was begun here; what is ordered after that is on top of it."""
        self.mine_until = 0
        """Height up to which blocks are made one after another, without waiting and without work (a developer's order)."""
        self.idle_on: int | None = None
        """Height of a block that gets no child without work: what a developer has set is for the next transaction."""

    @abstractmethod
    def work_on(self, parent: Held[Outcome]) -> bool:
        """Whether there is work for a child of an executed parent (PROTOCOL 2, Pacing)."""

    def sees_work(self, parent: Root) -> bool:
        """Whether there is work for a child of `parent`."""
        held = self.tree.get(parent)
        return held is not None and held.status is Status.VALID and self.work_on(held)

    def mine(self, until: int) -> None:
        """Has blocks made at once up to a height; see `node.core.effects.Mine`."""
        self.mine_until = max(self.mine_until, until)
        self.post(simplex.ChainChanged())

    def wants_now(self, parent: Root) -> bool:
        """Whether a child of `parent` was asked for without waiting."""
        held = self.tree.get(parent)
        return held is not None and (held.info.height < self.mine_until or (self.context.automine and self.sees_work(parent)))

    def interval_ms(self, parent: Root) -> int | None:
        """See `consensus.simplex.events.ChainView`; a developer sets it for shards only."""
        if self.number == self.context.parameters.beacon:
            return None
        held = self.tree.get(parent)
        if held is not None and held.info.height == self.idle_on and not self.sees_work(parent):
            return HELD_MS
        return self.context.interval_ms
