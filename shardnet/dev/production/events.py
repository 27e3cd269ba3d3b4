"""The controls that only `shardnet dev` has."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from node.core.effects import Control
from shard.results import BlockResult, Edited


@dataclass(frozen=True, slots=True)
class HoldMessages(Control):
    """Event: a developer pauses or resumes the delivery of cross-shard messages."""

    is_on: bool
    passing: Mapping[tuple[int, int], int] = field(default_factory=dict)
    """By (source, destination), how many of a channel's first messages may be delivered while delivery is paused."""


@dataclass(frozen=True, slots=True)
class RequestCrosslinks(Control):
    """Event: crosslink every shard now, because a client asked for finalized blocks."""


@dataclass(frozen=True, slots=True)
class AccountsEdited(Control):
    """Event: a developer has edited the state of a shard's head block."""

    shard: int
    edited: Edited


@dataclass(frozen=True, slots=True)
class BlocksSkipped(Control):
    """Event: `shardnet dev` has extended a shard's stored chain by a range of empty blocks, which ends in `head`."""

    shard: int
    head: BlockResult


@dataclass(frozen=True, slots=True)
class BlocksMined(Control):
    """Event: the executor has answered the `Build` job of `view` with a run of empty blocks, and has made them canonical."""

    shard: int
    view: int
    blocks: tuple[BlockResult, ...]


DevControl = AccountsEdited | BlocksMined | BlocksSkipped | HoldMessages | RequestCrosslinks
