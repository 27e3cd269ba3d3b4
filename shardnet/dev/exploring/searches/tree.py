"""Chooses the interleavings of the random search (docs/contributing/decisions/explore.md).

A "move" is a user action or a message delivery. Moves on different shards commute, so equivalent interleavings are skipped (sleep-set
partial-order reduction). Each run picks an untested interleaving at random, so stopping early tests a random sample.

A delivery and its failing variants share a shard, so they never commute. Two failures on different shards may compete for the last of
the budget. Then the one that sleeps is no longer ready, and an order that has both stays valid if they swap.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from random import Random
from typing import Protocol

from primitives.errors import UserError
from shardnet.dev.exploring.chains.forced import weighted

Moves = dict[str, int | None]
"""The shard of each move, by its name. None stands for a move that commutes with nothing."""


class World(Protocol):
    """Interface of a system that is tested with its moves in different orders. A move is a user action or a message delivery."""

    def ready(self) -> Moves:
        """Return the user actions and message deliveries that can run next. There are none once the test run has ended."""

    def run(self, move: str) -> frozenset[str] | None:
        """Run one of the moves that `ready` returned. Return the moves on other shards with which it does not commute, if any."""

    def save(self) -> object:
        """Return a snapshot of the current state. It can be passed to `restore` only once."""

    def restore(self, saved: object) -> None:
        """Return to a saved state."""


def require_same_moves(earlier: Moves, ready: Moves) -> None:
    """Raise UserError unless the same moves are ready as after the same beginning of an earlier order."""
    if earlier != ready:
        raise UserError("the steps sent different messages when explore() repeated them: make each step depend only on chain state")


@dataclass(slots=True)
class OrderTree:
    """A node in the search tree of event orderings. It stands for all orderings that share one prefix."""

    asleep: Moves = field(default_factory=dict)
    """Moves that need not run next, because other branches cover the orders that would follow."""
    conflicts: dict[str, frozenset[str]] = field(default_factory=dict)
    """The result of `World.run` for each move that is asleep or has a child."""
    ready: Moves | None = None
    children: dict[str, OrderTree] = field(default_factory=dict)
    is_done: bool = False

    def run_next(self, world: World, random: Random) -> bool:
        """Run the user actions and message deliveries in a new order, and return True. Return False if no order is left to try."""
        ready = world.ready()
        if self.ready is not None:
            require_same_moves(self.ready, ready)
        self.ready = ready
        is_found = not ready
        while not is_found and (choices := self._choices()):
            move = random.choice(weighted(choices))
            # Only sleeping moves lead to a dead end, and none can follow a new node's first choice unless it sleeps already.
            saved = world.save() if len(choices) > 1 and (self.asleep or self.children) else None
            self.conflicts[move] = world.run(move) or frozenset()
            is_found = self._child(move, ready).run_next(world, random)
            if not is_found and saved is not None:
                world.restore(saved)
        self.is_done = not self._choices()
        return is_found

    def _choices(self) -> list[str]:
        return [
            move for move in self.ready or () if move not in self.asleep and not (move in self.children and self.children[move].is_done)
        ]

    def _child(self, move: str, ready: Moves) -> OrderTree:
        if move not in self.children:
            covered = self.asleep | {other: ready[other] for other in self.children}
            own = ready[move]
            asleep = {
                other: shard
                for other, shard in covered.items()
                if None not in (own, shard) and shard != own and other not in self.conflicts[move] and move not in self.conflicts[other]
            }
            self.children[move] = OrderTree(asleep, {other: self.conflicts[other] for other in asleep})
        return self.children[move]
