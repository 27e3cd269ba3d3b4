"""Writes, reads and runs the strings that name an order (docs/reference/explore.md#replay-strings)."""

from __future__ import annotations

import re
from typing import NamedTuple

from shardnet.dev.exploring.chains.forced import OUT_OF_GAS, SKIP, failure_of, plain
from shardnet.dev.exploring.chains.records import Conditions, Order, StepId
from shardnet.dev.exploring.chains.run import OrderRun
from shardnet.dev.exploring.errors import BadOption
from shardnet.dev.exploring.kit import Kit

_DELAYED_ARRIVALS = "delay>arrivals"
_IMMEDIATE_ARRIVALS = "immediate>arrivals"
_EQUAL_TIMES = "equal>timestamps"


class Replay(NamedTuple):
    """A replay string in its parts."""

    moves: list[str]
    left_out: frozenset[StepId]
    conditions: Conditions

    @property
    def failures(self) -> int:
        """The number of failures that it forces."""
        return sum(failure_of(move) is not None for move in self.moves)


def skipped_steps(order: Order, kit: Kit) -> list[StepId]:
    """Return the steps that an order leaves out, in their listed sequence."""
    return [(user, index) for user, own in kit.users.items() for index in range(len(own)) if (user, index) in order.left_out]


def replay_of(order: Order, kit: Kit, *further: str) -> str:
    """Return the string that repeats an order, and then the `further` moves."""
    words = [*(move.name for move in order.moves), *further]
    words += [f"skip>{user}:{index + 1}" for user, index in skipped_steps(order, kit)]
    if order.backlog.has_met_arrival:
        words.append(_DELAYED_ARRIVALS)
    elif order.backlog.adapters and not order.conditions.delays_arrivals and kit.scenario.options.get(kit.spelling.name("delay_arrivals")):
        words.append(_IMMEDIATE_ARRIVALS)
    if order.conditions.has_equal_times:
        words.append(_EQUAL_TIMES)
    return ",".join(words)


def replay_option(order: Order, kit: Kit, *further: str) -> str:
    """Return the option that repeats an order, as the test would pass it."""
    return kit.spelling.option("replay", replay_of(order, kit, *further))


def parse_replay(replay: str, kit: Kit, *, delays_arrivals: bool) -> Replay:
    """Return the parts of a replay string. `delays_arrivals` applies if the string says nothing about arrivals. Raise BadOption."""
    skips = {f"skip>{user}:{index + 1}": (user, index) for user, own in kit.users.items() for index in range(len(own))}
    words = list(filter(None, replay.split(",")))
    moves = [word for word in words if word not in (*skips, _DELAYED_ARRIVALS, _IMMEDIATE_ARRIVALS, _EQUAL_TIMES)]
    if not moves:
        raise BadOption("`replay` names no step or delivery: copy it from a failed explore(), or omit it to search")
    for word in moves:
        if failure_of(word) not in (None, SKIP, OUT_OF_GAS):
            raise BadOption(f'`replay` names an unknown failure in "{word}": use "{SKIP}" or "{OUT_OF_GAS}"')
        move = plain(word)
        job = re.fullmatch(r"([^>]*)>\d+(\.\d+)+", move)
        if move not in kit.users and not re.fullmatch(r"\d+>\d+", move) and not (job and job[1] in ("", *kit.users)):
            unknown = f"step {move.removeprefix('skip>')!r}" if move.startswith("skip>") else f"user {job[1] if job else move!r}"
            raise BadOption(f"`replay` names the unknown {unknown}: copy `replay` from a failed explore() with the same `users`")
    conditions = Conditions(_DELAYED_ARRIVALS in words or (delays_arrivals and _IMMEDIATE_ARRIVALS not in words), _EQUAL_TIMES in words)
    return Replay(moves, frozenset(skips[word] for word in words if word in skips), conditions)


def run_replay(run: OrderRun, replay: Replay) -> tuple[Order, list[str]]:
    """Run a replay, and note it as a mistake if another order runs. Return the order, and cautions. The chains stay as it leaves them."""
    dropped = []
    with run.under(replay.conditions):
        run.leave_out(replay.left_out)
        for number, move in enumerate(replay.moves, 1):
            if move in run.ready():
                run.run(move)
            elif run.order.failure is None:
                dropped.append(f"{number} ({move})")
        named = len(run.order.moves)
        order = run.follow((), replay.left_out)
    remedy = f"search again, or accept it with {replay_option(order, run.kit)}."
    if dropped:
        moves = "move" if len(dropped) == 1 else "moves"
        run.mistakes[f"The replay's {moves} {', '.join(dropped)} could not run, so another order ran: {remedy}"] = None
    elif len(order.moves) > named:
        line = f"The replay names only {named} of {len(order.moves)} moves, so a longer order ran: {remedy}"
        # A failure of `always` cuts its order short, and the fixed code continues.
        if run.kit.scenario.has_always:
            return order, [line]
        run.mistakes[line] = None
    return order, []
