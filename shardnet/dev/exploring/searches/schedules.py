"""The serial order, and the equivalence of orders, on which `delays` and `varied` build."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import NamedTuple, Protocol, TypeVar

from primitives.hashing import keccak256
from shardnet.dev.exploring.chains.forced import failure_of, plain
from shardnet.dev.exploring.searches.tree import Moves, World

Item = TypeVar("Item")


class NamedWorld(World, Protocol):
    """A world that knows where its moves stem from."""

    def origin_of(self, move: str) -> str:
        """Return `USER>STEP` for a ready move, followed by `.N` for the Nth message of each move on the way."""

    def waiting_users(self) -> Collection[str]:
        """Return the users who have a message in flight."""

    def has_blocked_jobs(self) -> bool:
        """Return whether a job has arrived that must wait for another."""


class PlayedMove(NamedTuple):
    """A move that has run, with the facts that decide which moves it commutes with."""

    name: str
    origin: str
    conflicts: frozenset[str]
    """The result of `World.run`."""
    ready: Moves
    """The moves that could have run in its place, including itself."""

    @property
    def shard(self) -> int | None:
        return self.ready[self.name]

    def commutes_with(self, other: PlayedMove) -> bool:
        is_apart = None not in (self.shard, other.shard) and self.shard != other.shard
        return is_apart and other.name not in self.conflicts and self.name not in other.conflicts


def play(world: NamedWorld, move: str) -> PlayedMove:
    """Run a ready move, and return its record."""
    ready = world.ready()
    origin = world.origin_of(plain(move))
    return PlayedMove(move, origin, world.run(move) or frozenset(), ready)


def serial_moves(world: NamedWorld, users: Sequence[str]) -> list[str]:
    """Return the plain moves as the serial order has them: user by user, and each step's messages, oldest first, before the next step."""

    def rank(move: str) -> tuple[int, ...]:
        user, _, numbers = world.origin_of(move).partition(">")
        step, *path = map(int, numbers.split("."))
        return users.index(user) if user else -1, step, len(path), *path

    return sorted((move for move in world.ready() if not failure_of(move)), key=rank)


def fingerprint(order: Sequence[PlayedMove]) -> object:
    """Return a value that is equal for orders that differ only in the sequence of commuting moves."""
    # The number of edges into each node identifies an acyclic orientation of a graph.
    return frozenset(
        (move.origin, failure_of(move.name), move.shard, move.conflicts, sum(not move.commutes_with(earlier) for earlier in order[:at]))
        for at, move in enumerate(order)
    )


class Chooser:
    """Makes random choices that depend only on a seed."""

    def __init__(self, seed: object) -> None:
        self._seed = seed
        self._draws = 0

    def __call__(self, choices: Sequence[Item]) -> Item:
        digest = keccak256(f"{self._seed} {self._draws}".encode())
        self._draws += 1
        return choices[int.from_bytes(digest[:4]) % len(choices)]
