"""The controls that only `shardnet dev` has."""

from __future__ import annotations

from dataclasses import dataclass

from node.core.effects import Control


@dataclass(frozen=True, slots=True)
class HoldMessages(Control):
    """Event: a developer pauses or resumes the delivery of cross-shard messages."""

    is_on: bool
    passing: tuple[int, int, int] | None = None
    """The (source, destination, nonce) of one message that may be delivered while delivery is paused."""


@dataclass(frozen=True, slots=True)
class RequestCrosslinks(Control):
    """Event: crosslink every shard now, because a client asked for finalized blocks."""


DevControl = HoldMessages | RequestCrosslinks
