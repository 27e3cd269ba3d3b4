"""Gives the work of a simulated node's executors a duration."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from random import Random

from node.core import effects as fx
from node.driver.block_work import BlockWork, Work, complete
from shardnet.simulator.executors import Machine
from shardnet.simulator.node.clock import NodeClock
from shardnet.simulator.overload import EXECUTOR_FREEZE, Load

EXECUTION_MS = (2, 25)
"""Minimum and maximum simulated duration of an executor job, in ms. Each job's duration is drawn at random."""
WITHDRAWAL_MS = 2
"""Simulated time that it takes to cancel a block's execution."""


@dataclass(slots=True, eq=False)
class _Job:
    """A job queued on a simulated executor."""

    effect: Work
    cost_ms: int
    due_ms: int = 0
    result: fx.Event | None = None
    """The job's result, once it is computed. The node receives it only after the modelled time of any slow transactions has passed."""


class Jobs:
    """The job queues of one node's executors. An executor runs one job at a time, and `deliver` receives each result when it is due."""

    def __init__(
        self, block_work: BlockWork, machine: Machine, clock: NodeClock, load: Load, rng: Random, deliver: Callable[[fx.Event], None]
    ) -> None:
        self._block_work = block_work
        self._machine = machine
        self._clock = clock
        self._load = load
        self._rng = rng
        self._deliver = deliver
        self._jobs: dict[int, deque[_Job]] = {}
        """The unfinished jobs, by shard."""

    def add(self, shard: int, effect: Work) -> None:
        """Queue a job behind the shard's earlier ones."""
        jobs = self._jobs.setdefault(shard, deque())
        job = _Job(effect, self._load.scaled_ms(self._cost_ms(effect)))
        self._plan(shard, job, jobs[-1].due_ms if jobs else self._clock.now_ms)
        jobs.append(job)

    def withdraw(self, shard: int, root: bytes) -> None:
        """Cancel the queued execution of a block. Do nothing if the execution has already finished."""
        jobs = self._jobs.get(shard, deque())
        place = next((n for n, job in enumerate(jobs) if isinstance(job.effect, fx.Execute) and job.effect.root == root), None)
        if place is None:
            return
        end_ms = jobs[place - 1].due_ms if place else self._clock.now_ms
        del jobs[place]
        self._plan_in_turn(shard, list(jobs)[place:], end_ms)
        self._clock.later(WITHDRAWAL_MS, self._deliver, fx.ExecutionWithdrawn(shard, root))

    def discard(self, shard: int) -> None:
        """Discard a shard's queued jobs. They deliver no event."""
        self._jobs.pop(shard, None)

    def _cost_ms(self, effect: Work) -> int:
        return self._rng.randint(*(self._machine.job_ms or EXECUTION_MS))

    def _plan(self, shard: int, job: _Job, begin_ms: int) -> None:
        job.due_ms = begin_ms + job.cost_ms
        self._clock.later(job.due_ms - self._clock.now_ms, self._finish, shard, job, job.due_ms)

    def _finish(self, shard: int, job: _Job, due_ms: int) -> None:
        jobs = self._jobs.get(shard)
        if not jobs or jobs[0] is not job or job.due_ms != due_ms:
            return
        if frozen_ms := self._load.left_ms(EXECUTOR_FREEZE):
            self._plan_in_turn(shard, list(jobs), self._clock.now_ms + frozen_ms)
            return
        if job.result is None:
            began_ms = self._machine.wall_ms
            job.result = self._result_of(job.effect)
            job.cost_ms = self._machine.wall_ms - began_ms
            if job.cost_ms:
                self._plan_in_turn(shard, list(jobs), self._clock.now_ms)
                return
        jobs.popleft()
        self._deliver(job.result)

    def _plan_in_turn(self, shard: int, jobs: list[_Job], begin_ms: int) -> None:
        for job in jobs:
            self._plan(shard, job, begin_ms)
            begin_ms = job.due_ms

    def _result_of(self, effect: Work) -> fx.Event:
        return complete(self._block_work.event_of(effect))
