"""The whole course of one call of `explore`.

A test gives each user's steps, and checks that must hold however those steps interleave with their cross-shard messages. The steps and
checks are functions in the test's own process, so its kit runs them on request. Everything else happens here, once for all languages.

A pass means that every order was checked, unless the test has asked for a sample:

1. A few orders run on the real chains. They expose mistakes in the test, such as a check that never runs.
2. The search over states visits every state once, in a model of the chains. If the model cannot run the scenario, the "delays" search
   runs on the real chains instead, and must complete too.
3. A failure of the model is replayed on the real chains, shrunk, and reported with its call trees.

The search is synchronous, because its recursion and its snapshots read best that way. It runs in a thread, and `Host` is its only way to
the event loop. docs/contributing/decisions/explore.md has the reasons behind each search.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from primitives.errors import UserError
from primitives.support.texts import printable
from shardnet.client.api.explore import ClosureTask, Result, Scenario
from shardnet.dev.exploring.chains.records import Conditions, Order
from shardnet.dev.exploring.chains.run import OrderRun
from shardnet.dev.exploring.errors import BadOption, Stopped, Unsupported
from shardnet.dev.exploring.host import Host
from shardnet.dev.exploring.kit import Kit
from shardnet.dev.exploring.options import UNCHECKABLE, Options, check_users, parse_options
from shardnet.dev.exploring.report.failure import Example, describe_failure, describe_interruption
from shardnet.dev.exploring.report.replays import parse_replay, run_replay
from shardnet.dev.exploring.report.shrink import Shrinker
from shardnet.dev.exploring.report.summary import Ending, Summary, describe_incomplete, summarize_replay, summarize_sample
from shardnet.dev.exploring.report.trees import describe_trees
from shardnet.dev.exploring.searches.sampling import DelaySearch, RandomSearch
from shardnet.dev.exploring.searches.states import StateSearches
from shardnet.dev.exploring.states.closures import NotRepeatable

FIRST_ORDERS_MAX = 4
"""Number of orders that run on the real chains before a search over states, to find mistakes in the test."""
ASSERTIONS_MAX = 4
"""Maximum number of failed assertions that a report names."""
_NOT_REPEATED = "The order did not fail when it ran again, so it has no call trees: keep no state outside the chains in steps and checks."


class Exploration:
    """One call of `explore`. The caller reverts the network afterwards, unless `keeps_chains` is set."""

    def __init__(self, scenario: Scenario, host: Host) -> None:
        self._host = host
        self._kit = Kit(scenario, host.perform)
        self._options = Options()
        self._run: OrderRun | None = None
        self._orders: list[Order] = []
        """The distinct orders that have run on the real chains."""
        self.keeps_chains = False

    def run(self) -> Result:
        """Search, and return the result for the kit."""
        spelling = self._kit.spelling
        try:
            return self._explore()
        except BadOption as error:
            return Result(problem=spelling.error(str(error)), is_bad_option=True)
        except UserError as error:
            return Result(problem=spelling.error(str(error)), note=self.interruption())
        except Stopped as stop:
            return Result(cause=stop.cause, note=self.interruption())

    def interruption(self) -> str:
        """Return the order during which the search has ended early, or an empty text."""
        return "" if self._run is None else describe_interruption(self._run, self._orders)

    def _explore(self) -> Result:
        self._options = parse_options(self._kit.scenario.options, self._kit.spelling)
        check_users(self._kit.scenario, len(self._host.shards))
        if self._options.replay is None:
            run = self._begin(failures_max=self._options.failures_max, allows_skips=self._host.allows_skips)
            summary = self._sample(run) if self._options.is_sample else self._search_completely(run)
            run.mistakes |= dict.fromkeys(self._host.unrelayed())
        else:
            run, summary = self._replay(self._options.replay)
        summary.cautions += filter(None, [run.gas_hint])
        if self._has_failure():
            summary.cautions += run.mistakes
            return self._report_failure(run, summary)
        if run.mistakes:
            return Result(problem="\n".join([UNCHECKABLE, *run.mistakes]))
        if summary.unproven:
            return Result(problem="\n".join([*summary.counts, *summary.unproven]))
        return Result(coverage=summary.coverage())

    def _begin(self, *, failures_max: int, allows_skips: bool) -> OrderRun:
        host = self._host
        retries = self._options.retries
        self._run = OrderRun(
            host.shards, self._kit, host.equal_times, retries=retries, failures_max=failures_max, allows_skips=allows_skips
        )
        if missing := list(_missing_parts(self._run)):
            raise UserError("\n".join([UNCHECKABLE, *missing]))
        return self._run

    def _replay(self, text: str) -> tuple[OrderRun, Summary]:
        replay = parse_replay(text, self._kit, delays_arrivals=bool(self._options.delay_arrivals))
        run = self._begin(failures_max=replay.failures, allows_skips=True)
        self._host.shards[0].call("anvil_setLoggingEnabled", True)
        order, cautions = run_replay(run, replay)
        self._orders.append(order)
        # Another order may have the step that relays a message in time.
        return run, summarize_replay(run, order, [*cautions, *self._host.unrelayed()])

    def _sample(self, run: OrderRun) -> Summary:
        options = self._options
        search = RandomSearch(options.orders_max, options.seed) if options.search == "random" else self._delays(options.orders_max)
        return self._run_orders(run, search, Conditions(delays_arrivals=bool(options.delay_arrivals)))

    def _search_completely(self, run: OrderRun) -> Summary:
        options = self._options
        first = self._run_orders(run, self._delays(min(options.orders_max, FIRST_ORDERS_MAX)), Conditions())
        has_failed = self._has_failure()
        if run.mistakes or (has_failed and options.fail_fast):
            return first
        try:
            return StateSearches(self._host, run, options, self._orders).run()
        except NotRepeatable as error:
            if not has_failed:
                subject = self._kit.subject(ClosureTask(*error.closure))
                remedy = "let it use no variable, cache, clock or random value"
                raise UserError(f"{subject} had two different results in the same state: {remedy}") from None
        except Unsupported as error:
            if not has_failed:
                return self._fall_back(run, error)
        return first

    def _fall_back(self, run: OrderRun, refusal: Unsupported) -> Summary:
        """Search on the real chains, because the model cannot run the scenario."""
        options = self._options
        spelling = self._kit.spelling
        reason = printable(str(refusal))
        delays = spelling.option("search", "delays")
        ways = [] if refusal.option is None else [f"pass {spelling.option(refusal.option, False)}"]
        if options.search == "states":
            raise UserError(f"{spelling.option('search', 'states')} cannot run, because {reason}: {', or '.join([*ways, f'use {delays}'])}")
        run.trusts_shards = False
        conditions = Conditions(delays_arrivals=options.delay_arrivals is not False)
        summary = self._run_orders(run, self._delays(options.orders_max), conditions)
        if summary.is_complete and not self._has_failure() and self._host.has_time_readers():
            second = self._run_orders(run, self._delays(options.orders_max), replace(conditions, has_equal_times=True))
            summary.counts.append(f"With equal timestamps, r{second.counts[0].removeprefix('R')}")
            summary.orders += second.orders
            summary.is_complete = second.is_complete
        summary.counts.insert(0, f'The search over states cannot run, because {reason}, so "delays" ran on the real chains.')
        if refusal.follows_failure:
            summary.unproven = ["An order failed in the search over states before that, so nothing is proven: avoid what it cannot run."]
        elif not summary.is_complete:
            ways += ["use fewer users, steps or forced failures", f"raise {spelling.name('orders_max')}"]
            summary.unproven = [describe_incomplete(ways, spelling)]
        return summary

    def _has_failure(self) -> bool:
        return any(order.failure for order in self._orders)

    def _delays(self, orders_max: float) -> DelaySearch:
        step_counts = {user: len(own) for user, own in self._kit.users.items()}
        return DelaySearch(step_counts, orders_max, self._options.seed)

    def _run_orders(self, run: OrderRun, search: DelaySearch | RandomSearch, conditions: Conditions) -> Summary:
        """Run the orders of a search on the real chains. They replace those of an earlier search, in which none has failed."""
        orders = self._orders
        orders.clear()
        failed = 0
        ending: Ending = "complete"
        while not search.is_done:
            if failed and self._options.fail_fast:
                ending = "failure"
                break
            # A mistake will fail the test, so more orders would only cost time.
            if search.is_spent or (run.mistakes and orders and not failed):
                ending = "sample"
                break
            self._host.show(f"explore: ran {len(orders)} of at most {search.orders_max:.0f} orders, {failed} failed")
            with run.trial(conditions):
                if search.run_next(run):
                    orders.append(run.finish())
                    failed += orders[-1].failure is not None
        if not failed and not run.mistakes and (mistake := _futile_scenario(run, orders)):
            run.mistakes[mistake] = None
        return summarize_sample(run, orders, search, ending, self._options.seed)

    def _report_failure(self, run: OrderRun, summary: Summary) -> Result:
        groups = _by_assertion(self._orders)
        shrinker = Shrinker(run, self._host.show)
        examples = [self._example(group, shrinker) for group in groups[:ASSERTIONS_MAX]]
        examples.sort(key=lambda example: example.order.size)
        self._host.show("explore: tracing the failing order")
        again = examples[0].order if self._options.replay is not None else _run_again(run, examples[0].order)
        ending = describe_trees(self._host.shards, again, self._kit) if again else [_NOT_REPEATED]
        if again and self._options.keep:
            self.keeps_chains = True
            explorer = self._kit.scenario.explorer
            looking = f"The explorer is at {explorer} while the network runs." if explorer else "Look at them in the explorer."
            ending.append(f"The chains stay in this state, and messages stay held. {looking} {self._kit.spelling.staying}")
        failed = describe_failure(self._kit, summary, examples, len(groups) - len(examples), ending)
        return Result(coverage=summary.coverage(), failed=failed, cause=examples[0].failure.cause)

    def _example(self, group: Sequence[Order], shrinker: Shrinker) -> Example:
        order = group[0]
        has_control = True
        if self._options.shrink and self._options.replay is None:
            order = shrinker.unforce(order)
            shrunk = shrinker.shrink(order, self._orders)
            has_control = shrunk is not None
            order = shrunk or order
        assert order.failure is not None, "shrinking keeps the failure"
        return Example(order, order.failure, len(group), has_control)


def _missing_parts(run: OrderRun) -> Iterator[str]:
    scenario = run.kit.scenario
    if not (scenario.has_invariant or scenario.has_always):
        yield "The invariant is missing, so nothing was checked: pass the function itself, without calling it."
    if not scenario.users and not run.ready():
        yield "There are no steps and no messages, so there is nothing to order: give a list of steps for each user."
    for user in scenario.users:
        if not user.steps:
            yield f"The user {user.name} has no steps: add some, or remove the user."


def _futile_scenario(run: OrderRun, orders: Sequence[Order]) -> str | None:
    """Return a mistake if each order consists of steps that change nothing, so that only the initial state was checked."""
    if not run.reverts or any(len(order.moves) != len(run.reverts) for order in orders):
        return None
    if all(run.reverts.values()):
        return f"Every step reverts, so no message was tested: check the setup and the fees.\n  1. {orders[0].lines[0]}"
    if not run.has_changed_chains:
        return f"No step changes the chains, so no message was tested: {run.kit.spelling.sending}, and that it does not hide a revert."
    return None


def _by_assertion(orders: Sequence[Order]) -> list[list[Order]]:
    """Group the failing orders by the assertion that failed. Smaller orders come first, within a group and among the groups."""
    groups: dict[object, list[Order]] = {}
    for order in sorted(orders, key=lambda order: order.size):
        if order.failure:
            groups.setdefault(order.failure.assertion, []).append(order)
    return list(groups.values())


def _run_again(run: OrderRun, order: Order) -> Order | None:
    """Run a failing order, and leave the chains in its state. Return None unless it fails again after the same moves."""
    try:
        with run.under(order.conditions):
            again = run.follow([move.name for move in order.moves], order.left_out)
    except UserError:
        return None
    return again if again.failure and again.moves == order.moves else None
