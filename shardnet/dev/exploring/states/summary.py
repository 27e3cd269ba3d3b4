"""Reports a search over states: its counts, its smallest failing orders, and the limits of what it has shown."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from primitives.support.texts import printable
from shardnet.client.abis import Abis
from shardnet.dev.exploring.readers import BlockReaders, Dependence, Site
from shardnet.dev.exploring.states.records import Move
from shardnet.dev.exploring.states.search import StateSearch
from shardnet.dev.exploring.states.tally import Target
from shardnet.dev.exploring.states.walk import Ending, FailingOrder

FAILURES_MAX = 4
"""Maximum number of failed assertions for which a report has an order."""


class Report(NamedTuple):
    """The result of one search over states."""

    ending: Ending
    states: int
    outcomes: int
    failed_outcomes: int
    failures: list[list[Move]]
    """An order for each failed assertion, smallest first. It ends with the failing move, or before the recovery."""
    delayed_because: str | None
    """Why the arrivals of adapters' messages are among those moves, or None if they are not."""
    depends_on_time: bool
    """Whether an advancing clock could change an outcome."""
    time_readers: str
    assumptions: list[str]
    futile_work: dict[Target | None, str]
    """A sentence without its period for each target that has never worked. That of None is about a blocked job."""
    could_fail: bool
    succeeded_steps: list[tuple[int, int]]
    """The user and index of each step that did not always revert."""
    busy_steps: list[tuple[int, int]]
    """The same for the steps that have ever changed something, reverted or failed."""
    unmerged_because: str | None
    """Why the keys have forgotten less than the plan allows."""


def report(search: StateSearch, ending: Ending, readers: BlockReaders, codes: Mapping[Target, bytes], abis: Abis) -> Report:
    """Return the report of a search that has ended. `codes` has the code of each target that never succeeded. This may read files."""
    walk = search.walk
    tally = search.moves.tally
    has_used_adapter = search.deliveries.has_used_adapter
    return Report(
        ending=ending,
        states=len(walk.states),
        outcomes=len(walk.outcomes),
        failed_outcomes=walk.failed_outcomes,
        failures=_smallest(walk.failures.values()),
        depends_on_time=readers.has_time_readers,
        time_readers=readers.describe(Dependence.TIME, abis),
        assumptions=list(_assumptions(search, readers, abis)),
        futile_work=dict(_futile_work(search, codes, abis)),
        could_fail=tally.could_fail,
        succeeded_steps=[(step.user, step.step) for step in tally.succeeded_steps],
        busy_steps=[(step.user, step.step) for step in tally.busy_steps],
        unmerged_because=search.forgetting.reason if has_used_adapter else None,
        delayed_because=search.delayed_because if has_used_adapter else None,
    )


def _smallest(orders: Iterable[FailingOrder]) -> list[list[Move]]:
    return [order.path.moves() for order in sorted(orders, key=lambda order: order.size)[:FAILURES_MAX]]


def _assumptions(search: StateSearch, readers: BlockReaders, abis: Abis) -> Iterator[str]:
    """Yield a sentence for each simplification of the model that the scenario has touched, and that a test can do something about."""
    if names := readers.describe(Dependence.NUMBER, abis):
        yield f"only steps and messages add blocks. The block number is read by {names}: to test a deadline, add a step that mines."
    if names := readers.describe(Dependence.BASE_FEE, abis):
        yield f"base fees never change. A fee is read by {names}: test other fees without explore."
    if search.has_browser_read:
        yield "no step or check uses a browser. One has read the real chains, which lack the steps of the search."


def _futile_work(search: StateSearch, codes: Mapping[Target, bytes], abis: Abis) -> Iterator[tuple[Target | None, str]]:
    tally = search.moves.tally
    every_order = "In every order without a forced failure" if tally.could_fail else "In every order"
    for target, code in codes.items():
        site = Site(target.shard, target.address, code)
        yield target, f"{every_order} that sends it, the {target.kind}{_function(target, site, abis)} to {site.describe(abis)} fails"
    if tally.has_blocked_end and not tally.has_unblocked_end:
        yield None, f"{every_order}, a job never runs, because an earlier message blocks it"


def _function(target: Target, site: Site, abis: Abis) -> str:
    known = abis.identify(site.address, site.code)
    entries = [] if known is None else known.entries.get(("function", target.selector), [])
    return f" of {printable(entries[0]['name']) if entries else '0x' + target.selector.hex()}" if target.selector else ""
