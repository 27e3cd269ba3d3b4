"""Finds the call in which a revert began, and the source lines of every call that reverted."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any

from primitives.errors import UserError
from shardnet.client.abis import Contract
from shardnet.client.abis.source_maps import SourceMap
from shardnet.client.abis.sources import source_map
from shardnet.client.calls import REVERTED
from shardnet.client.sent.guard import handling
from shardnet.client.traces.blame import revert_lines
from shardnet.client.traces.tree import Json

STEPS_MAX = 100_000
"""Maximum number of instructions that are traced. A longer execution gets no line."""
FRAMES_MAX = 64
"""Maximum number of calls in one execution that get a line."""
STEP_TRACER = {"disableStack": True, "disableStorage": True, "limit": STEPS_MAX}
_CALLS = ("CALL", "CALLCODE", "DELEGATECALL", "STATICCALL", "CREATE", "CREATE2")


@dataclass(slots=True)
class _Steps:
    """The program counters of one frame's instructions, and the same for each call that it made."""

    positions: list[int] = field(default_factory=list)
    calls: list[_Steps] = field(default_factory=list)


def revert_path(frame: Json) -> list[Json]:
    """Return a failed `callTracer` frame, followed by the nested calls whose failure it passes on. The failure began in the last."""
    path = [frame]
    while (last := (path[-1].get("calls") or [{}])[-1]).get("error") == frame["error"] and last.get("output") == frame.get("output"):
        path.append(last)
    return path


def lines_text(lines: list[str]) -> str:
    """Return the words that follow a failure, for its source line and the lines of its callers."""
    return " at " + ", called from ".join(lines) if lines else ""


def add_lines(top: Json, contract_at: Callable[[str | None], Contract | None], trace: Callable[[Json], Any]) -> None:
    """Set "lines" in each reverted frame of a call whose source is known. `trace(options)` reruns the call with a tracer."""
    sources: dict[int, SourceMap] = {}
    for frame in _frames(top):
        if len(sources) < FRAMES_MAX and frame.get("error") == REVERTED and not frame["type"].startswith("CREATE"):
            contract = contract_at(frame.get("to"))
            if contract and (source := source_map(contract)):
                sources[id(frame)] = source
    if not sources:
        return
    try:
        with handling(UserError):
            logs = trace(STEP_TRACER)["structLogs"]
    except UserError:  # The node may refuse long traces.
        return
    pending = [(top, _nested(logs))] if len(logs) < STEPS_MAX else []
    while pending:
        frame, steps = pending.pop()
        if id(frame) in sources:
            frame["lines"] = revert_lines(sources[id(frame)], bytes.fromhex(frame["input"][2:10]), steps.positions)
        calls = [each for each in frame.get("calls", ()) if each["type"] in _CALLS]
        if len(calls) == len(steps.calls):
            pending += zip(calls, steps.calls, strict=True)


def _frames(top: Json) -> Iterator[Json]:
    pending = [top]
    while pending:
        frame = pending.pop()
        yield frame
        pending += frame.get("calls", ())


def _nested(logs: list[Json]) -> _Steps:
    """Sort the struct logs of an execution into its frames."""
    frames = [_Steps()]
    for log in logs:
        del frames[log["depth"] :]
        if log["depth"] > len(frames):
            frames.append(frames[-1].calls[-1] if frames[-1].calls else _Steps())
        frames[-1].positions.append(log["pc"])
        if log["op"] in _CALLS and "error" not in log:
            frames[-1].calls.append(_Steps())
    return frames[0]
