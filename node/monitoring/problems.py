"""Tells the log what /health reports, for those who look there first."""

from __future__ import annotations

import logging
import re
from collections.abc import Callable

import trio

from primitives.log_events import LogEvent

POLL_SECONDS = 5.0
REPEAT_SECONDS = 60.0
"""For which a problem that lasts is not logged again."""
_LOG = logging.getLogger("shardnet.node")
_DURATION = re.compile(r"\d+ s\b")


async def log_problems(health: Callable[[], list[str]]) -> None:
    """Logs each problem when it begins, once a minute while it lasts, and when it is over."""
    logged: dict[str, float] = {}
    """When each problem was logged last, by `_kind`."""
    last: dict[str, str] = {}
    """Each problem as it was found last."""
    while True:
        await trio.sleep(POLL_SECONDS)
        now, found = trio.current_time(), {_kind(problem): problem for problem in health()}
        for over in logged.keys() - found.keys():
            del logged[over]
            _LOG.info(LogEvent("problem_over", "problem_over {problem}", problem=last[over]))
        last = found
        for kind, problem in found.items():
            if kind not in logged or now - logged[kind] >= REPEAT_SECONDS:
                logged[kind] = now
                _LOG.warning(LogEvent("problem", "problem {problem}", problem=problem))


def _kind(problem: str) -> str:
    """A problem without how long it has lasted, and without what is added after a semicolon while it lasts."""
    return _DURATION.sub("", problem).partition(";")[0]
