"""Names the moves that force a failure (docs/contributing/decisions/explore.md).

Such a move is a variant of a delivery or job, and is named `MOVE>FAILURE`, as in `0>1>skip`. No other move has two `>`.
"""

from __future__ import annotations

from collections.abc import Iterable

SKIP = "skip"
OUT_OF_GAS = "out-of-gas"
_PLAIN_WEIGHT = 8
"""A random draw takes a plain move this many times as often as one variant. With even odds, the first messages would get all failures."""


def failure_of(move: str) -> str | None:
    """Return the failure that a move forces, or None for a plain move."""
    return move.rpartition(">")[2] if move.count(">") == 2 else None


def plain(move: str) -> str:
    """Return the move without its forced failure."""
    return move.rpartition(">")[0] if failure_of(move) else move


def variants(move: str, ready: Iterable[str]) -> list[str]:
    """Return those of `ready` that force a failure on the plain `move`."""
    return [name for name in ready if name != move and plain(name) == move]


def weighted(moves: list[str]) -> list[str]:
    """Return a list to draw from evenly, which repeats each move by its weight."""
    if not any(map(failure_of, moves)):
        return moves
    return [move for move in moves for _ in range(1 if failure_of(move) else _PLAIN_WEIGHT)]
