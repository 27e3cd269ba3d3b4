"""Sends a scenario to `shardnet dev`, runs the tasks of its search, and returns or raises its result."""

from __future__ import annotations

import math
import sys
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing, suppress
from numbers import Integral

import msgspec

from primitives.errors import UserError
from shardnet.client.api.explore import VERSION, ListedStep, Reply, Result, Scenario, User
from shardnet.client.rpc import Client
from shardnet.testing.explore.cautions import unreported
from shardnet.testing.explore.progress import progress_line
from shardnet.testing.explore.records import Check, Exploration, OrderFailed, Step
from shardnet.testing.explore.tasks import Tasks
from shardnet.testing.shards import TIMEOUT_SECONDS, Shard, new_connection

_GUARD_TIMEOUT_SECONDS = 3600.0
"""Far above the time for which `dev` holds the request. A timeout would look like the death of this process."""
_PROGRESS_SECONDS = 0.2


def explore(
    shards: Sequence[Shard],
    users: Mapping[str, Sequence[Step]],
    invariant: Check | None,
    *,
    always: Check | None,
    recover: Sequence[Step],
    trace: Callable[[str], str],
    explorer: str | None,
    **options: object,
) -> Exploration:
    """Implement `Network.explore`. `trace` returns the call tree of a hash as text, and `explorer` is a URL for the report."""
    __tracebackhide__ = True
    checks = {name: check for name, check in {"invariant": invariant, "always": always}.items() if check is not None}
    _check_types(users, recover, checks)
    scenario = Scenario(
        version=VERSION,
        language="python",
        users=tuple(User(user, _listed(steps)) for user, steps in users.items()),
        recover=_listed(recover),
        has_always=always is not None,
        has_invariant=invariant is not None,
        options={name: _as_json(value) for name, value in options.items()},
        explorer=explorer,
    )
    tasks = Tasks(shards, [*users.values(), recover], checks, trace)
    id = shards[0].rpc("dev_beginExploring", msgspec.to_builtins(scenario))
    try:
        threading.Thread(target=_guard, args=(new_connection(shards[0], _GUARD_TIMEOUT_SECONDS), id), daemon=True).start()
        result = _serve(shards[0], id, tasks)
    except BaseException as error:
        # The error may have cut off a request, which leaves its connection unusable. If the network has stopped, that must not hide it.
        with suppress(UserError), closing(new_connection(shards[0], TIMEOUT_SECONDS)) as connection:
            (ended,) = connection.batch([("dev_endExploring", (id,))], "/shard/0")
            _add_note(error, msgspec.convert(ended, Result).note)
        raise
    return _conclude(result, None if result.cause is None else tasks.errors[result.cause])


def _check_types(users: object, recover: object, checks: Mapping[str, object]) -> None:
    if not isinstance(users, Mapping) or not all(isinstance(user, str) and _are_steps(steps) for user, steps in users.items()):
        raise TypeError('`users` has the wrong type: give a list of steps for each user, as in {"alice": [Step("pays", pay)]}')
    if not _are_steps(recover):
        raise TypeError('`recover` has the wrong type: give a list of steps, as in [Step("settles", settle)]')
    for name, check in checks.items():
        if not callable(check):
            raise TypeError(f"`{name}` is not a function: pass the function itself, without calling it")


def _are_steps(steps: object) -> bool:
    return isinstance(steps, Sequence) and all(type(step) is Step for step in steps)


def _listed(steps: Sequence[Step]) -> tuple[ListedStep, ...]:
    return tuple(ListedStep(str(step.name), _as_json(step.shard)) for step in steps)


def _as_json(value: object) -> object:
    """Return a value that JSON can hold. Anything else becomes its text, which `dev` can parse or reject."""
    if value is None or isinstance(value, bool | str) or (isinstance(value, float) and math.isfinite(value)):
        return value
    return int(value) if isinstance(value, Integral) else repr(value)


def _guard(connection: Client, id: str) -> None:
    """Keep a request open until the session ends, so that `dev` notices the death of this process."""
    with closing(connection), suppress(UserError):
        while connection.batch([("dev_guardExploring", (id,))], "/shard/0")[0]:
            pass


def _serve(shard: Shard, id: str, tasks: Tasks) -> Result:
    """Run tasks until the search has a result."""
    __tracebackhide__ = True
    answer: tuple[object, ...] = ()
    shown = 0.0
    with progress_line() as show:
        while True:
            reply = msgspec.convert(shard.rpc("dev_continueExploring", id, *answer), Reply)
            if reply.result is not None:
                return reply.result
            if time.monotonic() - shown >= _PROGRESS_SECONDS:
                shown = time.monotonic()
                show(reply.progress)
            answer = () if reply.task is None else (reply.number, msgspec.to_builtins(tasks.answer(reply.number, reply.task)))


def _conclude(result: Result, cause: BaseException | None) -> Exploration:
    __tracebackhide__ = True
    if result.coverage is None:
        error = cause or (ValueError if result.is_bad_option else UserError)(result.problem or "another explore() has replaced this one")
        _add_note(error, result.note)
        raise error
    exploration = Exploration(**msgspec.structs.asdict(result.coverage))
    if result.failed is not None:
        raise OrderFailed(exploration, result.failed) from cause
    print(exploration.summary)
    if not exploration.is_complete or "\n" in exploration.summary:
        unreported.append(exploration.summary)
    for caution in result.cautions:
        print(f"Caution: {caution}", file=sys.stderr)
        unreported.append(f"Caution: {caution}")
    return exploration


def _add_note(error: BaseException, note: str) -> None:
    """Add the current order to an error that has ended the search. The error keeps its type, because a timeout must stay one."""
    if not note:
        return
    error.add_note(note)
    # pytest shows no notes for a skipped test, or after `pytrace=False`.
    if not getattr(error, "pytrace", True) or "An earlier order failed" in note:
        unreported.append(note)
