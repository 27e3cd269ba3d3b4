"""Tests the possible interleavings of user actions and cross-shard messages, and reports those that fail."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial

from primitives.errors import UserError
from shardnet.testing.orders.activity import describe_trees
from shardnet.testing.orders.cautions import unreported
from shardnet.testing.orders.confirming import search_states
from shardnet.testing.orders.progress import Show, progress_line
from shardnet.testing.orders.records import Check, Order, Step
from shardnet.testing.orders.replays import failures_in, run_replay
from shardnet.testing.orders.report import Ending, Exploration, OrderFailed, describe_interruption, other_failures, summarize
from shardnet.testing.orders.run import OrderRun
from shardnet.testing.orders.search import DelaySearch, RandomSearch
from shardnet.testing.orders.session import exploring
from shardnet.testing.orders.shrink import Shrinker
from shardnet.testing.orders.states import StateOptions
from shardnet.testing.shards import Shard

ORDERS_MAX = 100
"""Default budget of a search."""
FIRST_ORDERS_MAX = 4
"""Number of orders that run on the real chains before a search over states, to find mistakes in the test."""
ASSERTIONS_MAX = 4
"""Maximum number of failed assertions that a report names."""
_NONE_PASSED = "No order passed, so no step was left out. The bug may not depend on the order."
_FORCED_IN_TREES = "The call trees blame a low fee or gas limit for a forced failure. Raising those does not prevent it."
_NOT_REPEATED = "The order did not fail when it ran again, so it has no call trees: keep no state outside the chains in steps and checks."


def explore(
    shards: Sequence[Shard],
    users: Mapping[str, Sequence[Step]],
    invariant: Check | None,
    options: StateOptions,
    *,
    search: str = "random",
    always: Check | None,
    orders_max: int,
    seed: int,
    replay: str | None,
    shrink: bool,
    keep: bool,
    trace: Callable[[str], str],
    explorer: str | None,
    failures_max: int = 0,
    recover: Sequence[Step] = (),
) -> Exploration:
    """Implement `Network.explore`. `trace` returns the call tree of a hash as text, and `explorer` is a URL for the report."""
    __tracebackhide__ = True
    _validate(len(shards), users, orders_max)
    _validate_options(search, invariant, always)
    _validate_state_options(search, advance_clock=options.advance_clock, merge_adapter_states=options.merge_adapter_states)
    _validate_failures(failures_max, recover)
    _validate_limits(seconds_max=options.seconds_max, megabytes_max=options.megabytes_max)
    is_strict = search != "random"
    searches_states = search == "states" and replay is None
    orders: list[Order] = []
    # A search would bury its report under thousands of transactions, so only a replay prints them.
    with _holding(shards[0], is_quiet=replay is None) as (snapshot, keep_state), ExitStack() as stack:
        session = stack.enter_context(exploring(shards[0], snapshot, searches_states=searches_states))
        show = stack.enter_context(progress_line())
        budget = failures_max if replay is None else failures_in(replay)
        create_run = partial(OrderRun, retries=options.retries, recover=recover, delay_arrivals=options.delay_arrivals)
        allows_skips = replay is not None or not session.never_skips
        run = create_run(shards, users, invariant, always, failures_max=budget, allows_skips=allows_skips)
        stack.enter_context(_noting_order(run, users, orders))
        run.mistakes |= dict.fromkeys(_missing_parts(run, users, has_check=invariant is not None or always is not None))
        if replay is None:
            orders_max = min(orders_max, FIRST_ORDERS_MAX) if searches_states else orders_max
            exploration = _search_orders(run, users, orders, show, orders_max, seed, fail_fast=options.fail_fast, is_strict=is_strict)
            if searches_states and not run.mistakes and not (options.fail_fast and _by_assertion(orders)):
                exploration = search_states(shards, session.id, run, orders, options, show)
        else:
            order, cautions = run_replay(run, users, replay, may_end_early=always is not None)
            orders.append(order)
            exploration = summarize(run, orders, "replay", seed, None, cautions)
        groups = _by_assertion(orders)
        found, has_control = _examples(run, users, groups, orders, show, shrinks=shrink and replay is None)
        if found and (failure := (first := found[0][0]).failure):
            others = other_failures(found[1:], len(groups) - len(found), users)
            show("explore: tracing the failing order")
            again = _run_again(run, first) if replay is None else first
            others += [_FORCED_IN_TREES] if again and again.forced else []
            others += describe_trees(shards, again.lines, again.activities, trace) if again else [_NOT_REPEATED]
            if keep and again:
                keep_state()
                others.append(_kept(explorer))
            raise OrderFailed(exploration, first, users, [] if has_control else [_NONE_PASSED], others) from failure.error
    if is_strict and run.mistakes:
        raise UserError("\n".join(["explore() cannot check what this test describes.", *run.mistakes]))
    print(exploration.summary)
    if not exploration.is_complete or "\n" in exploration.summary:
        unreported.append(exploration.summary)
    return exploration


def _examples(
    run: OrderRun, users: Mapping[str, Sequence[Step]], groups: list[list[Order]], orders: Sequence[Order], show: Show, *, shrinks: bool
) -> tuple[list[tuple[Order, int]], bool]:
    """Return an example and the size of the first groups, shortest first. Also return False if the first could not be shrunk."""
    __tracebackhide__ = True
    shrinker = Shrinker(run, users, show)
    examples = [shrinker.unforce(group[0]) if shrinks else group[0] for group in groups[:ASSERTIONS_MAX]]
    shrunk = [shrinker.shrink(order, orders) if shrinks else order for order in examples]
    found = sorted(((order or examples[at], len(groups[at])) for at, order in enumerate(shrunk)), key=lambda each: each[0].size)
    return found, all(shrunk[:1])


@contextmanager
def _noting_order(run: OrderRun, users: Mapping[str, Sequence[Step]], orders: Sequence[Order]) -> Iterator[None]:
    """Add the current order to any error that ends the search. It keeps its type: `pytest.fail` looks like a timeout, which must stop."""
    __tracebackhide__ = True
    try:
        yield
    except BaseException as error:
        if not isinstance(error, OrderFailed) and (note := describe_interruption(run, users, orders)):
            error.add_note(note)
            if not getattr(error, "pytrace", True) or any(order.failure for order in orders):
                # pytest shows no notes for a skipped test, or after `pytrace=False`.
                unreported.append(note)
        raise


def _missing_parts(run: OrderRun, users: Mapping[str, Sequence[Step]], *, has_check: bool) -> Iterator[str]:
    if not has_check:
        yield "The invariant is missing, so nothing was checked: pass the function itself, without calling it."
    if not users and not run.ready():
        yield "There are no steps and no messages, so there is nothing to order: give a list of steps for each user."
    for user, own in users.items():
        if not own:
            yield f"The user {user} has no steps: add some, or remove the user."


def _only_reverts(run: OrderRun, orders: Sequence[Order]) -> bool:
    """Return whether each order consists of steps that revert. The summary of the random search names them one by one."""
    return bool(run.reverts) and all(run.reverts.values()) and all(len(order.moves) == len(run.reverts) for order in orders)


def _run_again(run: OrderRun, order: Order) -> Order | None:
    """Run a failing order, and leave the chains in its state. Return None unless it fails again after the same moves."""
    try:
        again = run.follow([move.name for move in order.moves], order.left_out)
    except UserError:
        return None
    return again if again.failure and again.moves == order.moves else None


def _kept(explorer: str | None) -> str:
    kept = "The chains stay in this state, and messages stay held."
    remedy = f"The explorer is at {explorer} while the network runs" if explorer else "Look at them in the explorer"
    return f"{kept} {remedy}. pytest undoes a test's changes when it ends: run it with --pdb to pause before that."


def _by_assertion(orders: Sequence[Order]) -> list[list[Order]]:
    """Group the failing orders by the assertion that failed. Smaller orders come first, within a group and among the groups."""
    groups: dict[object, list[Order]] = {}
    for order in sorted(orders, key=lambda order: order.size):
        if order.failure:
            groups.setdefault(order.failure.assertion, []).append(order)
    return list(groups.values())


def _validate_options(search: str, invariant: object, always: object) -> None:
    if search not in ("random", "delays", "states"):
        raise ValueError(f'`search` is unknown: use "states", "delays" or "random", not {search!r}')
    for name, check in {"invariant": invariant, "always": always}.items():
        if check is not None and not callable(check):
            raise TypeError(f"`{name}` is not a function: pass the function itself, without calling it")


def _validate_state_options(search: str, **options: bool) -> None:
    for name, is_on in options.items():
        if is_on and search != "states":
            raise ValueError(f'`{name}` works only with search="states": use that search, or remove the option')


def _validate_failures(failures_max: object, recover: object) -> None:
    if type(failures_max) is not int or failures_max < 0:
        raise ValueError("`failures_max` must be a whole number from 0: give the most forced failures per order, such as 1")
    if not isinstance(recover, Sequence) or not all(type(step) is Step for step in recover):
        raise TypeError('`recover` has the wrong type: give a list of steps, as in [Step("settles", settle)]')


def _validate_limits(**limits: object) -> None:
    for name, limit in limits.items():
        if isinstance(limit, bool) or not isinstance(limit, int | float) or not 0 < limit < math.inf:
            raise ValueError(f"`{name}` is {limit!r}: give a finite number above 0")


def _validate(shard_count: int, users: Mapping[str, Sequence[Step]], orders_max: int) -> None:
    if orders_max < 1:
        raise ValueError(f"orders_max is {orders_max}, but must be at least 1")
    if not isinstance(users, Mapping) or not all(isinstance(own, Sequence) and all(type(s) is Step for s in own) for own in users.values()):
        raise TypeError('`users` has the wrong type: give a list of steps for each user, as in {"alice": [Step("pays", pay)]}')
    for user, own in users.items():
        if not user or "," in user or ">" in user:
            raise ValueError(f"the user name {user!r} is empty or contains ',' or '>': choose another name")
        if wrong := next((step for step in own if step.shard not in (None, *range(shard_count))), None):
            raise ValueError(f'the step "{wrong.name}" of {user} names the unknown shard {wrong.shard!r}: use 0 to {shard_count - 1}')


@contextmanager
def _holding(shard: Shard, *, is_quiet: bool) -> Iterator[tuple[str, Callable[[], object]]]:
    """Hold back cross-shard messages during the `with` block, then revert the network.

    Yield the snapshot, and a function that cancels the revert. `is_quiet` turns off transaction logging.
    """
    if not shard.rpc("dev_getAutomine") or shard.rpc("dev_getIntervalMining"):
        raise UserError("explore() cannot run with manual or interval mining: use shardnet dev with automine and without --block-time")
    snapshot = shard.rpc("evm_snapshot")
    with ExitStack() as logging, ExitStack() as reverting:
        logging.callback(shard.rpc, "anvil_setLoggingEnabled", True)
        reverting.callback(shard.rpc, "evm_revert", snapshot)
        shard.rpc("dev_holdMessages", True)
        shard.rpc("anvil_setLoggingEnabled", not is_quiet)
        yield snapshot, reverting.pop_all


def _search_orders(
    run: OrderRun,
    users: Mapping[str, Sequence[Step]],
    orders: list[Order],
    show: Show,
    orders_max: int,
    seed: int,
    *,
    fail_fast: bool,
    is_strict: bool,
) -> Exploration:
    """Run a search on the real chains, append its orders to `orders`, and return its outcome."""
    __tracebackhide__ = True
    step_counts = {user: len(own) for user, own in users.items()}
    chosen = DelaySearch(step_counts, orders_max, seed) if is_strict else RandomSearch(orders_max, seed)
    ending = _search(run, chosen, orders, orders_max, show, fail_fast=fail_fast, is_strict=is_strict)
    bounds = chosen.failure_bounds(run.failures_max) if isinstance(chosen, DelaySearch) else ()
    exploration = summarize(run, orders, ending, seed, None if chosen.is_done else chosen.bound, (), bounds)
    if is_strict and _only_reverts(run, orders):
        run.mistakes[f"Every step reverts, so no message was tested: check the setup and the fees.\n  1. {orders[0].lines[0]}"] = None
    return exploration


def _search(
    run: OrderRun, search: RandomSearch | DelaySearch, orders: list[Order], orders_max: int, show: Show, *, fail_fast: bool, is_strict: bool
) -> Ending:
    """Append distinct orders to `orders`, and restore the network after each. Return why the search ended."""
    failed = 0
    while not search.is_done:
        if fail_fast and failed:
            return "failure"
        # A mistake will fail the test, so more orders would only cost time.
        if search.is_spent or (is_strict and run.mistakes and orders and not failed):
            return "sample"
        show(f"explore: ran {len(orders)} of at most {orders_max} orders, {failed} failed")
        start = run.save()
        if search.run_next(run):
            orders.append(run.finish())
            failed += orders[-1].failure is not None
        run.restore(start)
    return "complete"
