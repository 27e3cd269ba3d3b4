"""Runs the tasks of a search: steps, checks, and questions that need the test's ABIs."""

from __future__ import annotations

import inspect
import sys
from collections.abc import Callable, Mapping, Sequence
from numbers import Number
from pathlib import Path
from traceback import walk_tb
from typing import assert_never

from shardnet.client.api.explore import Answer, ClosureTask, Mistake, NameTask, Raised, Task, TraceTask
from shardnet.testing.explore.records import Check, Step
from shardnet.testing.shards import Reverted, Shard, declared_name

MESSAGE_CHARACTERS_MAX = 10_000


class Tasks:
    """The functions of one call of `explore`."""

    def __init__(
        self, shards: Sequence[Shard], steps: Sequence[Sequence[Step]], checks: Mapping[str, Check], trace: Callable[[str], str]
    ) -> None:
        """`steps` has those of each user, and then those of the recovery. `trace` returns the call tree of a hash."""
        self._shards = shards
        self._steps = steps
        self._checks = checks
        self._trace = trace
        self._assertions: dict[object, int] = {}
        self.errors: dict[int, BaseException] = {}
        """The errors to which the result may refer, by the number of their task."""

    def answer(self, number: int, task: Task) -> Answer:
        """Run a task. Only KeyboardInterrupt and SystemExit pass through a step or check."""
        match task:
            case ClosureTask():
                return self._run(number, task)
            case NameTask():
                return Answer(text=self._name(task))
            case TraceTask():
                try:
                    return Answer(text=self._trace(task.hash))
                except Exception as error:  # This must not hide the failure that the search has found.
                    return Answer(raised=Raised(str(error)))
            case _:
                assert_never(task)

    def _run(self, number: int, task: ClosureTask) -> Answer:
        closure = self._steps[task.user][task.step].run if task.kind == "step" else self._checks[task.kind]
        try:
            result = closure()
        except (KeyboardInterrupt, SystemExit):
            raise
        except BaseException as error:
            return self._failure(number, task, error)
        if task.kind == "step":
            return Answer(mistake=_unfinished_work(result))
        if result is False:
            return self._failure(number, task, AssertionError("the check returned False after this order of steps"))
        return Answer(mistake=_unfinished_work(result) or _ignored_verdict(result) or _removed_asserts(closure, result))

    def _failure(self, number: int, task: ClosureTask, error: BaseException) -> Answer:
        # `pytest.fail` raises no Exception. It must stop the search, because pytest's timeout looks the same.
        stops = not isinstance(error, Exception)
        if task.keeps_error or stops:
            self.errors[number] = error
        if task.kind == "step" and isinstance(error, Reverted):
            return Answer(revert=error.reason)
        # The first frame is that of `_run`, and the second is the step or check.
        frames = tuple((frame.f_code.co_filename, line) for frame, line in walk_tb(error.__traceback__))[1:]
        own = [f"{Path(file).name}:{line}" for file, line in frames if file == frames[0][0]]
        assertion = self._assertions.setdefault((task.kind, type(error), frames), len(self._assertions))
        headline = f"{type(error).__name__}: {error}".splitlines()[0].removesuffix(": ")
        message = headline[:MESSAGE_CHARACTERS_MAX].encode(errors="backslashreplace").decode()
        return Answer(raised=Raised(message, assertion, own[-1] if own else None, stops))

    def _name(self, task: NameTask) -> str | None:
        shard = self._shards[task.shard]
        data = bytes.fromhex(task.data[2:])
        if task.kind == "function":
            return shard.function_name(task.address, data)
        if task.kind == "error":
            return shard.reverted(data, "", task.address).reason
        return declared_name(shard, task.address)


def _unfinished_work(result: object) -> Mistake | None:
    """Find code that a check or step has returned instead of running it."""
    if inspect.iscoroutine(result) and inspect.getcoroutinestate(result) == inspect.CORO_CREATED:
        result.close()  # Python would warn once for every order.
    if inspect.isawaitable(result):
        return "not_awaited"
    if inspect.isgenerator(result) or inspect.isasyncgen(result) or isinstance(result, map | filter):
        return "generator"
    return "function" if callable(result) else None


def _ignored_verdict(result: object) -> Mistake | None:
    """Find a check's result that looks like a failure, but passes."""
    if isinstance(result, list | tuple) and any(each is False for each in result):
        return "false_entry"
    # NumPy's booleans are no numbers, but have an empty shape.
    is_number = isinstance(result, Number) or getattr(result, "shape", None) == ()
    return "zero" if is_number and not result else None


def _removed_asserts(check: object, result: object) -> Mistake | None:
    """Find a check that may have lost its assertions to `python -O`. pytest keeps them in the modules that it rewrites."""
    is_rewritten = "@pytest_ar" in getattr(check, "__globals__", ())
    return "no_asserts" if sys.flags.optimize and result is None and not is_rewritten else None
