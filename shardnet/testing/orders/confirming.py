"""Turns the report of a search over states into a result, and replays its failures. Mirrors shardnet-kit's order-confirming.js."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from primitives.errors import UserError
from primitives.support.texts import printable
from shardnet.testing.orders.progress import Show
from shardnet.testing.orders.records import Order
from shardnet.testing.orders.report import Exploration, numbered
from shardnet.testing.orders.run import OrderRun
from shardnet.testing.orders.session import refusal
from shardnet.testing.orders.states import ClosureRunner, StateOptions
from shardnet.testing.shards import Shard

_FAILED_FIRST = "One of the first orders on the real chains failed, and the search over states did not finish:"
_REAL_ONLY = "An order on the real chains failed all the same, so its failure depends on time, on fees, or on state outside the chains."
_MODEL_ONLY = (
    "This order fails in the search, but passes on the real chains, where time and base fees change: "
    'make the checks independent of those, or use search="delays".'
)
_LIMITS = {"time": "seconds_max", "memory": "megabytes_max"}


def search_states(shard: Shard, session: int, run: OrderRun, orders: list[Order], options: StateOptions, show: Show) -> Exploration:
    """Search, and append the replays that fail to `orders`. Raise UserError if there is neither a complete pass nor a real failure."""
    __tracebackhide__ = True
    has_failed = any(order.failure for order in orders)
    closures = ClosureRunner(shard, run)
    start = run.save()
    reply = closures.search(session, options, show)
    run.restore(start)  # A step that outlasts the time limit reaches the real chains.
    report = reply.get("report")
    show("explore: replaying on the real chains")
    replays = [_replay(run, moves) for moves in report["failures"]] if report else []
    if closures.interruption is not None:
        raise closures.interruption
    if report is None:
        error = refusal(reply["refusal"]) if "refusal" in reply else _unrepeatable(closures.describe(reply["unrepeatable"]))
        if not has_failed:
            raise error
        return Exploration(len(orders), is_complete=False, summary=f"{_FAILED_FIRST}\n{error}.")
    confirmed = [order for order in replays if order.failure]
    lines = [printable(line) for line in report["summary"]]
    if replays and not (confirmed or has_failed):
        raise UserError("\n".join([*lines, _MODEL_ONLY, *numbered(replays[0])]))
    if report["ending"] in _LIMITS and not (confirmed or has_failed):
        raise UserError("\n".join([lines[0], _too_large(_LIMITS[report["ending"]])]))
    lines += [_REAL_ONLY] if has_failed and not replays and report["ending"] == "complete" else []
    lines += _futile_steps(run, closures, report) if report["ending"] == "complete" else []
    lines += [*filter(None, [run.gas_hint]), *run.mistakes]
    count = len(orders) + len(replays)
    orders += confirmed
    is_complete = report["ending"] == "complete"
    return Exploration(count, is_complete, "\n".join(lines), states=report["states"], outcomes=report["outcomes"])


def _replay(run: OrderRun, moves: Sequence[dict[str, Any]]) -> Order:
    start = run.save()
    for move in moves:
        if (name := _name_of(run, move)) in run.ready():
            run.run(name)
    order = run.follow((), frozenset())
    run.restore(start)
    return order


def _name_of(run: OrderRun, move: dict[str, Any]) -> str:
    """Return the name that a move of `dev` has at the present point of the order."""
    if move["kind"] == "step":
        return list(run.steps)[int(move["user"])]
    if move["kind"] == "delivery":
        name = f"{move['source']}>{move['destination']}"
    else:
        names = {(job.shard, job.record.adapter, job.record.number): name for name, job in run.order.backlog.jobs.items()}
        name = names.get((move["shard"], move["adapter"], move["number"]), "")
    return f"{name}>{move['failure']}" if move["failure"] else name


def _futile_steps(run: OrderRun, closures: ClosureRunner, report: dict[str, Any]) -> list[str]:
    """Return the cautions of the real orders about steps, as far as they hold in all states."""
    succeeded = {closures.step_id(*step) for step in report["succeededSteps"]}
    busy = {closures.step_id(*step) for step in report["busySteps"]}
    reverting = [step for step, line in run.reverts.items() if line and step not in succeeded and step in closures.reasons]
    lines: list[str | None] = [f"{run.words(step)}, which reverts: {', or '.join(closures.reasons[step])}" for step in reverting]
    lines += [line for step, line in run.idle.items() if step not in busy]
    return [f"In every order, {line}" for line in dict.fromkeys(lines) if line]


def _unrepeatable(subject: str) -> UserError:
    return UserError(f"{subject} had two different results in the same state: let it use no variable, cache, clock or random value")


def _too_large(option: str) -> str:
    return (
        "The scenario is too large, so nothing is proven: use fewer users, steps or forced failures, "
        f'raise {option}, or sample it with search="delays".'
    )
