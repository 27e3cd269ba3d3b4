"""Reports a search over states: its counts, its smallest failing orders, and the limits of what it has shown."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping

import msgspec

from primitives.support.texts import printable
from shardnet.client.abis import Abis
from shardnet.dev.exploring.readers import BlockReaders, Dependence, Site
from shardnet.dev.exploring.states.records import Move
from shardnet.dev.exploring.states.search import StateSearch
from shardnet.dev.exploring.states.tally import Target
from shardnet.dev.exploring.states.walk import Ending, FailingOrder

FAILURES_MAX = 4
"""Maximum number of failed assertions for which a report has an order."""
_SCOPES = {
    "complete": "every order",
    "failure": "stopped at the first failure",
    "time": "stopped at the time limit",
    "memory": "stopped at the memory limit",
    "states": "stopped at the limit of states",
}
_FEE_METHODS = {"eth_getBalance", "eth_gasPrice", "eth_baseFee"}


class Report(msgspec.Struct, rename="camel"):
    """The result of a search, for the kit."""

    ending: Ending
    states: int
    outcomes: int
    summary: list[str]
    failures: list[list[Move]]
    """An order for each failed assertion, smallest first."""
    first_assertion: int | None
    """The kit's number for the assertion that fails in the first of those orders."""
    asserts: list[list[Move]]
    """Orders that lead to a failed Solidity `assert`, each in another step or function. They end with that move, or before the recovery."""
    succeeded_steps: list[tuple[int, int]]
    """The user and index of each step that did not always revert."""
    busy_steps: list[tuple[int, int]]
    """The same for the steps that have ever changed something, reverted or failed."""
    reads_time: bool
    """Whether a contract has read the time, in the model or on the real chains."""
    unmerged_because: str | None
    """Why the keys have forgotten less than the plan allows."""


def report(search: StateSearch, ending: Ending, readers: BlockReaders, codes: Mapping[Target, bytes], abis: Abis) -> Report:
    """Return the report of a search that has ended. `codes` has the code of each target that never succeeded. This may read files."""
    walk = search.walk
    tally = search.moves.tally
    counts = f"{_counted(len(walk.states), 'state')} ({_SCOPES[ending]}) with {_counted(len(walk.outcomes), 'outcome')}"
    opening = "With one second per block, searched" if search.plan.advance_clock else "Searched"
    lines = [f"{opening} {counts}, and {f'{walk.failed_outcomes:,}' if walk.failed_outcomes else 'none'} failed."]
    lines += [f"Assumption: {each}" for each in _assumptions(search, readers, abis)]
    if ending == "complete":
        lines += _futile_work(search, codes, abis)
    return Report(
        ending=ending,
        states=len(walk.states),
        outcomes=len(walk.outcomes),
        summary=lines,
        failures=_smallest(walk.failures.values()),
        first_assertion=min(walk.failures, key=lambda number: walk.failures[number].size, default=None),
        asserts=_smallest(walk.asserts.values()),
        succeeded_steps=sorted((step.user, step.step) for step in tally.succeeded_steps),
        busy_steps=sorted((step.user, step.step) for step in tally.busy_steps),
        reads_time=readers.has_time_readers,
        unmerged_because=search.forgetting.reason,
    )


def _smallest(orders: Iterable[FailingOrder]) -> list[list[Move]]:
    return [order.path.moves() for order in sorted(orders, key=lambda order: order.size)[:FAILURES_MAX]]


def _assumptions(search: StateSearch, readers: BlockReaders, abis: Abis) -> Iterator[str]:
    """Yield a sentence for each simplification of the model that the scenario has touched."""
    methods = search.closures.methods
    if not search.plan.advance_clock and (names := readers.describe(Dependence.TIME, abis)):
        yield f"only steps move the clock. The time is read by {names}."
    if names := readers.describe(Dependence.NUMBER, abis):
        yield f"only steps, deliveries and jobs add blocks. The block number is read by {names}."
    if names := readers.describe(Dependence.BASE_FEE, abis):
        yield f"base fees never change. A fee is read or quoted by {names}."
    if methods & _FEE_METHODS:
        yield "base fees never change. A step or check reads a balance or a gas price."
    if "eth_getBlockByNumber" in methods:
        yield "a block's time, base fee and hash do not matter, since the model simplifies them. A step or check reads a block."
    if search.has_browser_read:
        yield "no step or check uses a browser. One has read the real chains, which lack the steps of the search."
    if search.deliveries.has_hurried_arrival:
        yield "an adapter's message arrives as soon as it is sent. Only its job waits. Vary it with delay_arrivals or delayArrivals."


def _futile_work(search: StateSearch, codes: Mapping[Target, bytes], abis: Abis) -> Iterator[str]:
    tally = search.moves.tally
    every_order = "In every order without a forced failure" if tally.could_fail else "In every order"
    for target, code in codes.items():
        site = Site(target.shard, target.address, code)
        yield f"{every_order} that sends it, the {target.kind}{_function(target, site, abis)} to {site.describe(abis)} fails."
    if tally.has_blocked_end and not tally.has_unblocked_end:
        yield f"{every_order}, a job never runs, because an earlier message blocks it."
    if search.plan.failures_max and not tally.could_fail:
        yield "No message could fail, so no failure was tested: only calls, callbacks and jobs can."


def _function(target: Target, site: Site, abis: Abis) -> str:
    known = abis.identify(site.address, site.code)
    entries = [] if known is None else known.entries.get(("function", target.selector), [])
    return f" of {printable(entries[0]['name']) if entries else '0x' + target.selector.hex()}" if target.selector else ""


def _counted(count: int, noun: str) -> str:
    return f"{count:,} {noun}{'' if count == 1 else 's'}"
