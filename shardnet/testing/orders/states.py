"""Runs steps and checks for the search over states, which is in `shardnet.dev.exploring`. Mirrors shardnet-kit's order-states.js."""

from __future__ import annotations

import re
import time
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from shardnet.testing.orders.mistakes import unfinished_work
from shardnet.testing.orders.progress import Show
from shardnet.testing.orders.records import Failure, StepId, as_failure
from shardnet.testing.orders.report import error_line
from shardnet.testing.orders.run import OrderRun
from shardnet.testing.shards import Reverted, Shard, declared_name

SECONDS_MAX = 120.0
"""Default time limit of a search over states."""
MEGABYTES_MAX = 1000.0
"""Default limit of the memory that a search over states adds to `dev`."""
CLOCK_STATES_MAX = 2000
"""Number of states after which the search with one second per block stops, unless the test has asked for that search."""
REASONS_MAX = 3
"""Maximum number of reasons that are named for a step that always reverts."""
FAILED_ASSERT = "assert(false)"
"""The reason of a revert that a Solidity `assert` has caused."""
_PROGRESS_SECONDS = 0.2
_STOP = -1
"""The failure that ends a search at once."""


@dataclass(frozen=True, slots=True)
class StateOptions:
    """The options of `explore` that `dev` needs for a search over states."""

    retries: bool
    delay_arrivals: bool
    fail_fast: bool
    seconds_max: float
    megabytes_max: float
    advance_clock: bool
    merge_adapter_states: bool


class ClosureRunner:
    """Runs the tasks of one search."""

    def __init__(self, shards: Sequence[Shard], run: OrderRun, *, advances_clock: bool) -> None:
        self.advances_clock = advances_clock
        self._shards = shards
        self._shard = shards[0]
        self._run = run
        self._users = list(run.steps)
        self._assertions: dict[object, int] = {}
        self.reasons: dict[StepId, dict[str, None]] = {}
        """The first distinct reasons for which each step has reverted."""
        self.errors: dict[int, str] = {}
        """The first error of each assertion that has failed, by the assertion's number."""
        self.interruption: BaseException | None = None
        """An error such as that of `pytest.fail`, which must end the test."""

    def search(self, session: int, options: StateOptions, show: Show) -> dict[str, Any]:
        """Return the last reply of `dev`, which has a `report`, a `refusal`, or the closure that is `unrepeatable`."""
        reply: dict[str, Any] = self._shard.rpc("dev_searchStates", session, self._plan(options))
        shown = 0.0
        while not reply.keys() & {"report", "refusal", "unrepeatable"}:
            if "states" in reply and time.monotonic() - shown >= _PROGRESS_SECONDS:
                shown = time.monotonic()
                show(f"explore: states searched: {reply['states']:,}, outcomes failed: {reply['failed']:,}")
            task = reply.get("task")
            answer = () if task is None else (task["number"], self._verdict(task))
            reply = self._shard.rpc("dev_continueSearch", session, *answer)
        return reply

    def step_id(self, user: int, step: int) -> StepId:
        return self._users[user], step

    def user_steps(self) -> list[StepId]:
        """Return all steps except those of the recovery."""
        return [(user, index) for user in self._users[:-1] for index in range(len(self._run.steps[user]))]

    def describe(self, closure: dict[str, Any]) -> str:
        """Return the subject of a sentence about a closure."""
        if closure["kind"] == "step":
            return f'The step "{self._run.words(self.step_id(closure["user"], closure["step"]))}"'
        return "The check `always`" if closure["kind"] == "always" else "The invariant"

    def with_names(self, line: str) -> str:
        """Return a line of `dev`, with the names of the contracts whose artifacts only the test knows."""

        def named(site: re.Match[str]) -> str:
            return declared_name(self._shards[int(site[2])], site[1]) or site[0]

        return re.sub(r"the contract(?= at (0x\w{40}) on shard (\d+))", named, line)

    def _plan(self, options: StateOptions) -> dict[str, object]:
        *steps, recovery = (len(own) for own in self._run.steps.values())
        return {
            "steps": steps,
            "recoverySteps": recovery,
            "hasAlways": self._run.always is not None,
            "hasInvariant": self._run.invariant is not None,
            "adapters": sorted(self._run.order.backlog.adapters),
            "failuresMax": self._run.failures_max,
            "retries": bool(options.retries),
            "delayArrivals": bool(options.delay_arrivals),
            "failFast": bool(options.fail_fast),
            "secondsMax": options.seconds_max,
            "megabytesMax": options.megabytes_max,
            "advanceClock": self.advances_clock,
            "statesMax": CLOCK_STATES_MAX if self.advances_clock and not options.advance_clock else None,
            "mergeAdapterStates": bool(options.merge_adapter_states),
        }

    def _verdict(self, task: dict[str, Any]) -> dict[str, object]:
        try:
            failure = self._run_step(task) if task["kind"] == "step" else self._run.check(task["kind"])
        except Reverted as error:
            reasons = self.reasons.setdefault(self.step_id(task["user"], task["step"]), {})
            if len(reasons) < REASONS_MAX:
                reasons[error.reason] = None
            return {"reverted": True, "asserted": error.reason == FAILED_ASSERT}
        except BaseException as error:
            if isinstance(error, Exception | KeyboardInterrupt | SystemExit):
                raise
            self.interruption = error
            return {"failure": _STOP}
        if failure is None:
            return {}
        number = self._assertions.setdefault(failure.assertion, len(self._assertions))
        self.errors.setdefault(number, error_line(failure.error))
        return {"failure": number}

    def _run_step(self, task: dict[str, Any]) -> Failure | None:
        user, index = self.step_id(task["user"], task["step"])
        try:
            result = self._run.steps[user][index].run()
        except Reverted:
            raise
        except Exception as error:
            return as_failure(error, "step", None)
        self._run.note(self.describe(task), unfinished_work(result))
        return None
