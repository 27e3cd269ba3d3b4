"""Runs all orders, those with the fewest delayed messages first (docs/contributing/decisions/explore.md).

A run always takes the move that comes first in the serial order. Each such choice leaves a branch that delays the move instead. A delayed
move sleeps until another has run with which it does not commute, because any earlier place is equivalent to the one that was tested.
It can then be delayed further, which counts as the same delay.

If no such rival exists, the branch only repeats other orders. So a branch is dormant until a run has shown a rival. That loses no order in
the end. But the run that shows the rival may need more delays than the branch, so within `DELAYS_MAX` dormant branches run too.

A choice also leaves a branch for each failure that can be forced on its move. A delayed move sleeps together with these variants.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from shardnet.dev.exploring.chains.forced import failure_of, plain, variants
from shardnet.dev.exploring.searches.schedules import Chooser, NamedWorld, PlayedMove, play, serial_moves
from shardnet.dev.exploring.searches.tree import require_same_moves

DELAYS_MAX = 2
"""The highest number of delayed messages for which coverage is proved."""


@dataclass(slots=True)
class _Branch:
    """The orders that begin with `prefix`, and then delay the moves in `asleep`."""

    prefix: tuple[PlayedMove, ...] = ()
    asleep: tuple[PlayedMove, ...] = ()
    delayed: frozenset[str] = frozenset()
    """The origins of the messages and steps that were delayed so far."""
    length: int = 0
    """The total length of the delays, measured in conflicting moves that run ahead of a delayed one."""
    changes_turns: bool = False
    """Whether a step is among the delayed moves."""
    is_dormant: bool = False
    failing: PlayedMove | None = None
    """The move after the prefix, if the branch forces a failure there. Only its name and `ready` are known."""
    failures: int = 0
    """The number of forced failures, including `failing`."""

    @property
    def is_bounded(self) -> bool:
        return not self.changes_turns and len(self.delayed) <= DELAYS_MAX

    @property
    def rank(self) -> tuple[int, ...]:
        """Lower ranks run first. A failure counts like a delay, but goes first. Short delays go before longer ones."""
        return not self.is_bounded, len(self.delayed) + self.failures, len(self.delayed), self.is_dormant, self.length


class DelayTree:
    """The branches that have yet to run. A run may repeat an equivalent order."""

    def __init__(self, users: Sequence[str], choose: Chooser) -> None:
        self._users = users
        self._choose = choose
        self._branches = {"": _Branch()}
        """Keyed by the names of the prefix and of the move that the branch delays or forces."""

    @property
    def is_done(self) -> bool:
        return all(branch.is_dormant for branch in self._branches.values())

    @property
    def bound(self) -> int:
        """All orders with the steps in their listed sequence, at most this many delayed messages and no forced failure have run."""
        return min((len(each.delayed) - 1 for each in self._branches.values() if each.is_bounded and not each.failures), default=DELAYS_MAX)

    def failure_bound(self, delays: int, failures_max: int) -> int:
        """Return up to how many forced failures all orders have run that have the steps as listed, and at most `delays` delays."""
        waiting = (each.failures for each in self._branches.values() if each.is_bounded and len(each.delayed) <= delays)
        return min(waiting, default=failures_max + 1) - 1

    def run_next(self, world: NamedWorld) -> list[PlayedMove]:
        """Run the next branch to the end of an order, and return that order."""
        branch = self._take()
        order = []
        for move in branch.prefix:
            require_same_moves(move.ready, world.ready())
            order.append(play(world, move.name))
        asleep = branch.asleep
        if branch.failing:
            require_same_moves(branch.failing.ready, world.ready())
            order.append(play(world, branch.failing.name))
            asleep = tuple(filter(order[-1].commutes_with, asleep))
        elif asleep:
            require_same_moves(asleep[-1].ready, world.ready())
        while awake := [name for name in serial_moves(world, self._users) if all(name != each.name for each in asleep)]:
            move = play(world, awake[0])
            if len(awake) > 1:
                self._branches[_key([*order, move])] = _Branch(
                    prefix=tuple(order),
                    asleep=(*asleep, move),
                    delayed=branch.delayed | {move.origin},
                    length=branch.length + 1,
                    changes_turns=branch.changes_turns or move.name in self._users,
                    is_dormant=True,
                    failures=branch.failures,
                )
            for name in variants(move.name, move.ready):
                failing = move._replace(name=name)
                self._branches[_key([*order, failing])] = replace(
                    branch, prefix=tuple(order), asleep=asleep, is_dormant=False, failing=failing, failures=branch.failures + 1
                )
            order.append(move)
            asleep = tuple(filter(move.commutes_with, asleep))
        # Any moves that are left have met no rival. They may still be the rivals of earlier moves.
        while rest := serial_moves(world, self._users):
            order.append(play(world, rest[0]))
        for at in range(len(order)):
            if (other := self._branches.get(_key(order[: at + 1]))) and other.is_dormant:
                # A job that stayed blocked might be a rival in another order.
                other.is_dormant = not (world.has_blocked_jobs() or _has_rival(order[at:]))
        return order

    def _take(self) -> _Branch:
        ranks = {key: branch.rank for key, branch in self._branches.items() if branch.is_bounded or not branch.is_dormant}
        lowest = min(ranks.values())
        return self._branches.pop(self._choose([key for key, rank in ranks.items() if rank == lowest]))


def _key(moves: Sequence[PlayedMove]) -> str:
    return ",".join(move.name for move in moves)


def _has_rival(moves: Sequence[PlayedMove]) -> bool:
    """Return whether the end of an order has a move that might run before its first one, and does not commute with it."""
    first, *later = moves
    # A failure or a cancelled job hides moves, about which nothing is known.
    for move, ready in zip(moves, [*(each.ready for each in later), {}], strict=True):
        if any(name != plain(move.name) and name not in ready and not failure_of(name) for name in move.ready):
            return True
    followers = [first]
    for move in later:
        if any(plain(move.name) == plain(each.name) or move.origin.startswith(f"{each.origin}.") for each in followers):
            followers.append(move)
        elif not move.commutes_with(first):
            return True
    return False
