"""Visits every state of a scenario once, and runs the checks."""

from __future__ import annotations

import time
from typing import Literal, NamedTuple

import trio
from msgspec import structs

from shardnet.dev.exploring.errors import Unsupported
from shardnet.dev.exploring.merging.jobs import JobChange, JobNumbers
from shardnet.dev.exploring.states.closures import Closures
from shardnet.dev.exploring.states.effects import Stage
from shardnet.dev.exploring.states.frontier import Frontier
from shardnet.dev.exploring.states.moves import Moves
from shardnet.dev.exploring.states.records import STOP, Closure, JobMove, Move, Plan, State
from shardnet.dev.worker import SLICE_SECONDS

MOVES_MAX = 200
"""Maximum number of moves in one order. Contracts can send each other messages without end."""
STATE_BYTES = 650
"""Memory of one state with its path, besides the entries of its tuples."""
ENTRY_BYTES = 8
Ending = Literal["complete", "failure", "time", "memory", "states"]


class Path(NamedTuple):
    """The moves that have first led to a state, as a linked list."""

    move: Move | None = None
    before: Path | None = None
    length: int = 0
    jobs: tuple[JobChange, ...] = ()

    def moves(self, numbers: JobNumbers | None = None) -> list[Move]:
        """Return the moves before the recovery, first to last. Each job has the number that it gets in this very order."""
        numbers = numbers or JobNumbers()
        earlier = [] if self.before is None else self.before.moves(numbers)
        changed = [numbers.apply(change) for change in self.jobs]
        if isinstance(self.move, JobMove) and changed:
            return [*earlier, structs.replace(self.move, number=changed[0])]
        return earlier if self.move is None else [*earlier, self.move]


class FailingOrder(NamedTuple):
    """A report prefers the lowest `size`: the number of forced failures, and then that of all moves."""

    size: tuple[int, int]
    path: Path


class Walk:
    """One attempt of a search. Its counts are valid at any time."""

    def __init__(self, plan: Plan, stage: Stage, closures: Closures, moves: Moves) -> None:
        self._plan = plan
        self._stage = stage
        self._closures = closures
        self._moves = moves
        self._waiting = Frontier[tuple[State, Path]]()
        self._states_bytes = 0
        self.states: set[State] = set()
        self.outcomes: set[object] = set()
        """The shards and the clock at the end of each order, with its failure or None."""
        self.failed_outcomes = 0
        self.failures: dict[object, FailingOrder] = {}
        """The smallest order for each assertion of the test that has failed, and for each step or target whose Solidity `assert` has."""

    async def run(self, start: State, jobs: tuple[JobChange, ...], deadline: float) -> Ending:
        """Search from `start` until the trio time `deadline` at most, and return why the search has ended.

        `jobs` has the arrival of each job that is pending at the start, if states with adapters merge.
        """
        self.states.add(start)
        self._waiting.add(0, [(start, Path(jobs=jobs))])
        turn_end = 0.0
        while self._waiting:
            if STOP in self.failures or (self.failures and self._plan.fail_fast):
                return "failure"
            if len(self.states) > self._plan.states_max:
                return "states"
            if time.monotonic() >= turn_end:
                await trio.lowlevel.checkpoint()
                turn_end = time.monotonic() + SLICE_SECONDS
                if trio.current_time() >= deadline:
                    return "time"
                if self._stage.size_bytes + self._states_bytes > self._plan.megabytes_max * 1e6:
                    return "memory"
            await self._expand(*self._waiting.take())
        await self._closures.repeat_samples()
        return "complete"

    async def _expand(self, state: State, path: Path) -> None:
        successors = await self._moves.successors(state)
        if not successors:
            await self._moves.note_end(state)
            self._end(state, path, await self._check(state, "invariant") if self._plan.has_invariant else None)
        elif path.length == MOVES_MAX:
            raise Unsupported(f"an order exceeds {MOVES_MAX} steps and deliveries, perhaps through a loop of messages")
        new = []
        for move, after, raised, asserting, jobs in successors:
            longer = Path(move, path, path.length + 1, jobs)
            failure = raised if asserting is None else asserting
            if failure is None:
                if after in self.states:
                    continue
                self.states.add(after)
                self._states_bytes += STATE_BYTES + ENTRY_BYTES * sum(map(len, (after.world.shards, after.world.messages, after.positions)))
                failure = await self._check(after, "always") if self._plan.has_always else None
            if failure is None:
                new.append((after, longer))
            else:
                self._end(after, longer, failure)
        self._waiting.add(path.length + 1, new)

    async def _check(self, state: State, kind: Literal["always", "invariant"]) -> int | None:
        effect = await self._closures.effect(state.world, Closure(kind))
        # On the real chains, the order would continue from the changed state.
        if kind == "always" and (effect.shards or effect.clock != state.world.clock):
            raise Unsupported("the check `always` changes the chains")
        return effect.verdict.failure

    def _end(self, state: State, path: Path, failure: object) -> None:
        outcome = (state.world.shards, state.world.clock, failure)
        if outcome not in self.outcomes:
            self.outcomes.add(outcome)
            self.failed_outcomes += failure is not None
        if failure is None:
            return
        order = FailingOrder((state.forced_failures, path.length), path)
        if failure not in self.failures or order.size < self.failures[failure].size:
            self.failures[failure] = order
