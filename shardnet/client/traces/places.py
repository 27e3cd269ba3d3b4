"""Finds the call in which a revert began, and the source line of that revert."""

from __future__ import annotations

from collections.abc import Callable
from itertools import dropwhile, takewhile
from typing import Any

from primitives.errors import UserError
from shardnet.client.abis import Contract
from shardnet.client.abis.sources import source_map
from shardnet.client.calls import REVERTED
from shardnet.client.sent.guard import handling
from shardnet.client.traces.tree import Json

STEPS_MAX = 100_000
"""Maximum number of instructions that are traced. A longer execution gets no line."""
STEP_TRACER = {"disableStack": True, "disableStorage": True, "limit": STEPS_MAX}


def origin_of(frame: Json) -> tuple[Json, int]:
    """Find the nested call where a revert started. Return its `callTracer` frame and its depth, counted from 1."""
    depth = 1
    while (last := (frame.get("calls") or [{}])[-1]).get("error") == frame["error"] and last.get("output") == frame.get("output"):
        frame = last
        depth = depth + 1
    return frame, depth


def revert_line(frame: Json, contract_at: Callable[[str | None], Contract | None], trace: Callable[[Json], Any]) -> str | None:
    """Return the `FILE:LINE` at which the call `frame` reverted, or None if unknown. `trace(options)` reruns the call with a tracer."""
    if frame.get("error") != REVERTED:
        return None
    origin, depth = origin_of(frame)
    contract = None if origin["type"].startswith("CREATE") else contract_at(origin.get("to"))
    lines = None if contract is None else source_map(contract)
    if lines is None:
        return None
    try:
        with handling(UserError):
            steps = trace(STEP_TRACER)["structLogs"]
    except UserError:  # The node may refuse long traces.
        return None
    if len(steps) >= STEPS_MAX:
        return None
    # The origin is the last call at its depth.
    backwards = takewhile(lambda step: step["depth"] >= depth, dropwhile(lambda step: step["depth"] != depth, reversed(steps)))
    return lines.first_line(step["pc"] for step in backwards if step["depth"] == depth)
