"""Writes and reads the strings that name an order. Mirrors shardnet-kit's order-replays.js."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence

from shardnet.testing.orders.forced import OUT_OF_GAS, SKIP, failure_of, plain
from shardnet.testing.orders.records import Order, Step, StepId
from shardnet.testing.orders.run import OrderRun


def skipped_steps(order: Order, users: Mapping[str, Sequence[Step]]) -> list[StepId]:
    """Return the steps that an order leaves out, in their listed sequence."""
    return [(user, index) for user, own in users.items() for index in range(len(own)) if (user, index) in order.left_out]


def replay_of(order: Order, users: Mapping[str, Sequence[Step]], *further: str) -> str:
    """Return the string that repeats an order, and then the `further` moves."""
    return ",".join(
        [*(move.name for move in order.moves), *further, *(f"skip>{user}:{index + 1}" for user, index in skipped_steps(order, users))]
    )


def failures_in(replay: str) -> int:
    """Return the number of failures that `replay` forces."""
    return sum(failure_of(word) is not None for word in replay.split(","))


def parse_replay(users: Mapping[str, Sequence[Step]], replay: str) -> tuple[list[str], frozenset[StepId]]:
    """Return the moves in `replay`, and the steps that it leaves out as `skip>USER:NUMBER`."""
    skips = {f"skip>{user}:{index + 1}": (user, index) for user, own in users.items() for index in range(len(own))}
    words = list(filter(None, replay.split(",")))
    moves = [word for word in words if word not in skips]
    for word in moves:
        if failure_of(word) not in (None, SKIP, OUT_OF_GAS):
            raise ValueError(f'`replay` names an unknown failure in "{word}": use "{SKIP}" or "{OUT_OF_GAS}"')
        move = plain(word)
        job = re.fullmatch(r"([^>]*)>\d+(\.\d+)+", move)
        if move not in users and not re.fullmatch(r"\d+>\d+", move) and not (job and job[1] in ("", *users)):
            unknown = f"step {move.removeprefix('skip>')!r}" if move.startswith("skip>") else f"user {job[1] if job else move!r}"
            raise ValueError(f"`replay` names the unknown {unknown}: copy `replay` from a failed explore() with the same `users`")
    return moves, frozenset(skips[word] for word in words if word in skips)


def run_replay(run: OrderRun, users: Mapping[str, Sequence[Step]], replay: str, *, may_end_early: bool) -> tuple[Order, list[str]]:
    """Run a replay, and note it as a mistake if another order runs. Return the order, and cautions.

    `may_end_early` allows further moves, with a caution. A failure of `always` cuts its order short, and the mended code continues.
    """
    moves, left_out = parse_replay(users, replay)
    run.leave_out(left_out)
    dropped = []
    for number, move in enumerate(moves, 1):
        if move in run.ready():
            run.run(move)
        elif run.order.failure is None:
            dropped.append(f"{number} ({move})")
    named = len(run.order.moves)
    order = run.follow((), left_out)
    remedy = f"search again, or accept it with replay={replay_of(order, users)!r}."
    if dropped:
        run.mistakes[f"The replay's move{'s' * (len(dropped) > 1)} {', '.join(dropped)} could not run, so another order ran: {remedy}"] = (
            None
        )
    elif len(order.moves) > named:
        line = f"The replay names only {named} of {len(order.moves)} moves, so a longer order ran: {remedy}"
        if may_end_early:
            return order, [line]
        run.mistakes[line] = None
    return order, []
