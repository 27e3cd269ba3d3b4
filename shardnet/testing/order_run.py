"""Runs user actions and cross-shard message deliveries in one particular order, and records a readable report of the run."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from primitives.errors import UserError
from shardnet.testing.messages import HeldMessage, deliver_message, held_messages
from shardnet.testing.order_tree import Moves
from shardnet.testing.shards import Reverted, Shard

MOVES_MAX = 200
"""Maximum number of steps and deliveries in one order. Contracts can send each other messages without end."""
Check = Callable[[], object]
"""A function that raises an exception or returns False if the state is wrong."""


@dataclass(frozen=True, slots=True)
class Step:
    """One action of a user, usually a transaction, which may revert. It is run many times, so it must not keep state outside the chains."""

    name: str
    """Words that follow the user's name in a report, such as "withdraws"."""
    run: Callable[[], object]
    shard: int | None = None
    """The only shard that the step reads or changes, which spares equivalent orders. Leave it out if the step moves the clock."""


@dataclass(frozen=True, slots=True)
class Order:
    """The record of one test run so far: the user actions and message deliveries in the order they ran, and any failure."""

    moves: tuple[str, ...] = ()
    """For a step, the user's name. For a delivery, `SOURCE>DESTINATION`."""
    lines: tuple[str, ...] = ()
    held: tuple[tuple[HeldMessage, int], ...] = ()
    """Each held message, with the number of the report line that sent it, or 0 if it was sent before this ordering began."""
    failure: Exception | None = None


class OrderRun:
    """Runs user actions and message deliveries one by one, so that `Network.explore` can test different orders."""

    def __init__(self, shards: Sequence[Shard], users: Mapping[str, Sequence[Step]], invariant: Check, always: Check | None) -> None:
        self._shards = shards
        self._users = users
        self._invariant = invariant
        self._always = always
        self.order = Order(held=tuple((message, 0) for message in held_messages(shards)))
        self.reverts: dict[tuple[str, int], str | None] = {}
        """Maps (user, step index) to the step's report line if it has reverted in every run so far, and otherwise to None."""

    def ready(self) -> Moves:
        if self.order.failure is not None:
            return {}
        steps = {user: own[done].shard for user, own in self._users.items() if (done := self.order.moves.count(user)) < len(own)}
        moves = steps | {f"{message.source}>{message.destination}": message.destination for message, _ in self.order.held}
        # `always` sees the state between two moves, so with it even the order of moves on different shards matters.
        return moves if self._always is None else dict.fromkeys(moves)

    def run(self, move: str) -> None:
        before = self.order
        if len(before.moves) == MOVES_MAX:
            raise UserError(f"a run of explore() exceeded {MOVES_MAX} steps and message deliveries: check the contracts for a message loop")
        line, failure = self._step(move) if move in self._users else (self._deliver(*map(int, move.split(">"))), None)
        senders = {message.id: number for message, number in before.held}
        held = tuple((message, senders.get(message.id, len(before.lines) + 1)) for message in held_messages(self._shards))
        self.order = Order((*before.moves, move), (*before.lines, line), held, failure or _failure_of(self._always))

    def finish(self) -> Order:
        """End the run: check the invariant, unless a step has already failed. Return the steps that ran and the failure, if any."""
        return replace(self.order, failure=self.order.failure or _failure_of(self._invariant))

    def save(self) -> object:
        return self._shards[0].rpc("evm_snapshot"), self.order

    def restore(self, saved: Any) -> None:
        snapshot, self.order = saved
        if not self._shards[0].rpc("evm_revert", snapshot):
            raise UserError("explore() cannot restore its snapshot: remove any evm_revert or network reset from the steps")

    def _step(self, user: str) -> tuple[str, Exception | None]:
        position = self.order.moves.count(user)
        step = self._users[user][position]
        line = f"{user} {step.name}"
        heights = self._other_heights(step)
        try:
            step.run()
        except Reverted as error:
            line += f", which reverts: {error.reason}"
            self.reverts.setdefault((user, position), line)
        except Exception as error:
            return line, error
        else:
            self.reverts[user, position] = None
        if heights != self._other_heights(step):
            raise UserError(f'the step "{user} {step.name}" changed a shard other than {step.shard}: correct or omit its shard argument')
        return line, None

    def _other_heights(self, step: Step) -> list[str]:
        return [shard.rpc("eth_blockNumber") for shard in self._shards if step.shard not in (None, shard.number)]

    def _deliver(self, source: int, destination: int) -> str:
        message = deliver_message(self._shards, source, destination)
        number = next(number for held, number in self.order.held if held.id == message.id)
        line = f"shard {destination} receives the {message.kind} from {f'line {number}' if number else f'shard {source}'}"
        return line if message.success else f"{line}, which fails: {message.reason}"


def _failure_of(check: Check | None) -> Exception | None:
    try:
        return AssertionError("the check returned False after this order of steps") if check is not None and check() is False else None
    except Exception as error:
        return error
