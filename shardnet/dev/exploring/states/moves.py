"""Finds the moves that can run in a state, as `OrderRun.ready` does on the real chains, and the states that they lead to."""

from __future__ import annotations

from typing import NamedTuple

from shardnet.dev.exploring.merging.jobs import JobChange
from shardnet.dev.exploring.states.closures import Closures
from shardnet.dev.exploring.states.deliveries import Deliveries
from shardnet.dev.exploring.states.jobs import Jobs
from shardnet.dev.exploring.states.records import Closure, DeliveryMove, Effect, JobMove, Move, Plan, State, StepMove
from shardnet.dev.exploring.states.tally import Tally, Target, target_of_job, target_of_message

_OUT_OF_GAS = "out-of-gas"


class Successor(NamedTuple):
    """A move, and the state after it."""

    move: Move | None
    """None within the recovery, which has only one order."""
    state: State
    failure: int | None = None
    """The failure of a step."""
    asserting: Closure | Target | None = None
    """The step, or the target of the message or job, if a Solidity `assert` has failed in it."""
    jobs: tuple[JobChange, ...] = ()
    """The changes of jobs, if states with adapters merge. A job's move changes that job first."""


class Moves:
    """The rules of a scenario. Deliveries and jobs come first, so the first order that is searched is the serial one."""

    def __init__(self, plan: Plan, closures: Closures, deliveries: Deliveries, jobs: Jobs) -> None:
        self._plan = plan
        self._closures = closures
        self._deliveries = deliveries
        self._jobs = jobs
        self.tally = Tally()

    async def successors(self, state: State) -> list[Successor]:
        """Return the successors of a state. There are none at the end of an order."""
        recovery = len(self._plan.steps)
        is_recovering = state.positions[recovery] > 0
        may_fail = state.forced_failures < self._plan.failures_max and not is_recovering
        found = await self._deliver(state, may_fail=may_fail) + await self._run_jobs(state, may_fail=may_fail)
        for user, count in enumerate(self._plan.steps):
            if state.positions[user] < count:
                found.append(await self._step(state, user))
        if not found and state.positions[recovery] < self._plan.recovery_steps:
            found.append(await self._step(state, recovery))
            is_recovering = True
        if is_recovering:
            if found and isinstance(found[0].move, JobMove):
                self._jobs.require_order(state.world, found[0].move.shard)
            return [each._replace(move=None) for each in found[:1]]
        return found

    async def note_end(self, state: State) -> None:
        """Note whether an order without forced failures ends with a blocked job."""
        if self._plan.adapters and not state.forced_failures:
            shards = range(len(state.world.shards))
            is_blocked = any([(await self._jobs.pending(state.world, shard)).has_blocked for shard in shards])
            self.tally.has_blocked_end |= is_blocked
            self.tally.has_unblocked_end |= not is_blocked

    async def _step(self, state: State, user: int) -> Successor:
        step = Closure("step", user, state.positions[user])
        effect = await self._closures.effect(state.world, step)
        self.tally.note_step(step, state.world, effect)
        world, arrivals = await self._deliveries.after_immediate(state.world.after(effect))
        positions = (*state.positions[:user], step.step + 1, *state.positions[user + 1 :])
        after = State(world, positions, state.forced_failures)
        return Successor(StepMove(user), after, effect.verdict.failure, step if effect.verdict.asserted else None, effect.jobs + arrivals)

    async def _deliver(self, state: State, *, may_fail: bool) -> list[Successor]:
        found = []
        for message in state.world.oldest_messages():
            for failure in [None, *self._deliveries.failures_of(message)] if may_fail else [None]:
                if (effect := await self._deliveries.effect(state.world, message, failure)) is None:
                    continue
                without = state._replace(world=state.world.without(message))
                found.append(await self._attempt(without, DeliveryMove(*message.channel, failure), target_of_message(message), effect))
        return found

    async def _run_jobs(self, state: State, *, may_fail: bool) -> list[Successor]:
        found = []
        for shard in range(len(state.world.shards)) if self._plan.adapters else ():
            for job in (await self._jobs.pending(state.world, shard)).ready:
                for failure in [None, _OUT_OF_GAS] if may_fail else [None]:
                    if (effect := await self._jobs.effect(state.world, shard, job, failure)) is None:
                        continue
                    move = JobMove(shard, job.adapter, job.number, failure)
                    found.append(await self._attempt(state, move, target_of_job(shard, job), effect))
        return found

    async def _attempt(self, state: State, move: Move, target: Target, effect: Effect) -> Successor:
        """Return the successor after a delivery or job."""
        is_forced = move.failure is not None
        self.tally.could_fail |= is_forced
        if not is_forced:
            self.tally.note_attempt(target, effect, follows_forced_failure=state.forced_failures > 0)
        world, arrivals = await self._deliveries.after_immediate(state.world.after(effect))
        after = State(world, state.positions, state.forced_failures + is_forced)
        return Successor(move, after, None, target if effect.verdict.asserted else None, effect.jobs + arrivals)
