"""The test, as a search sees it: steps and checks that run on request, and the names that only the test's ABIs have."""

from __future__ import annotations

from collections.abc import Callable
from functools import lru_cache
from typing import NamedTuple

from primitives.errors import UserError
from primitives.support.texts import printable
from shardnet.client.api.explore import Answer, ClosureTask, ListedStep, NameTask, Scenario, Task, TraceTask
from shardnet.dev.exploring.errors import Stopped
from shardnet.dev.exploring.spelling import SPELLINGS

RECOVERY = ",recovery"
"""Takes the place of a user's name for the steps of `recover`. No user has it."""
NAMES_CACHED_MAX = 1024


class ShardRequest(NamedTuple):
    """A JSON-RPC request that a step or check has sent."""

    shard: int
    method: str
    params: list[object]
    shows_assert: bool = False
    """Whether it was rejected because a Solidity `assert` failed."""


class Performed(NamedTuple):
    """A task that the kit has finished."""

    number: int
    answer: Answer
    requests: list[ShardRequest]


class Kit:
    """Every method blocks until the kit has answered."""

    def __init__(self, scenario: Scenario, perform: Callable[[Task], Performed]) -> None:
        self.scenario = scenario
        self.spelling = SPELLINGS[scenario.language]
        self.users = {user.name: user.steps for user in scenario.users}
        # The recovery has only one order, so its steps need not promise a shard.
        self.steps = {**self.users, RECOVERY: tuple(ListedStep(step.name) for step in scenario.recover)}
        self._perform = perform
        self.name = lru_cache(NAMES_CACHED_MAX)(self._name)
        """Returns the name of a contract or function, or the reason in revert data. Returns None if the kit does not know it."""

    def words(self, user: str, index: int) -> str:
        """Return a step as a report names it."""
        return f"{'recovery:' if user == RECOVERY else user} {self.steps[user][index].name}"

    def subject(self, task: ClosureTask) -> str:
        """Return the subject of a sentence about a step or check."""
        if task.kind == "step":
            return f'The step "{self.words(list(self.steps)[task.user], task.step)}"'
        return "The check `always`" if task.kind == "always" else "The invariant"

    def run(self, task: ClosureTask) -> Performed:
        """Run a step or check on the real chains. Raise Stopped if its error must end the test."""
        performed = self._perform(task)
        if performed.answer.raised is not None and performed.answer.raised.stops:
            raise Stopped(performed.number)
        return performed

    def trace(self, hash: str) -> str | None:
        """Return the call tree of a hash, or None if the kit has no tracer. Raise UserError if tracing fails."""
        answer = self._perform(TraceTask(hash)).answer
        if answer.raised is not None:
            raise UserError(answer.raised.message)
        return answer.text

    def _name(self, task: NameTask) -> str | None:
        text = self._perform(task).answer.text
        return printable(text) if text else None
