"""Leaves out the steps that do not matter to a failing order (docs/contributing/decisions/explore.md).

An invariant such as `total() == 5` fails in any order once a step is missing. So steps are left out only if that changes nothing:
the failing order still fails in the same way, and the control orders, which pass with all steps, still pass.
A forced failure is dropped if the same assertion fails without it.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from itertools import combinations

from primitives.errors import UserError
from shardnet.dev.exploring.chains.forced import failure_of, plain
from shardnet.dev.exploring.chains.records import Conditions, Order, StepId
from shardnet.dev.exploring.chains.run import OrderRun
from shardnet.dev.exploring.errors import Stopped

SHRINK_RUNS_MAX = 100
"""Maximum number of orders that run to shrink a failing one."""
_SURVIVING_MAX = 3
"""Maximum number of controls with forced failures. Each costs a run whenever steps could be left out."""


class Shrinker:
    """Reruns a failing order with fewer steps. The network must be at the start of an order, and is there again afterwards."""

    def __init__(self, run: OrderRun, show: Callable[[str], None]) -> None:
        self._run = run
        self._users = run.users
        self._show = show
        self._runs = 0

    def unforce(self, failing: Order) -> Order:
        """Return `failing` without the forced failures that do not matter."""
        names = [move.name for move in failing.moves]
        for at in (at for at, name in enumerate(names) if failure_of(name)):
            unforced = [*names[:at], plain(names[at]), *names[at + 1 :]]
            order = self._attempt(partial(self._run.follow, unforced, failing.left_out), failing.conditions)
            if order and order.failure and failing.failure and order.failure.assertion == failing.failure.assertion:
                return self.unforce(order)
        return failing

    def shrink(self, failing: Order, searched: Sequence[Order]) -> Order | None:
        """Return `failing` without the steps that do not matter, or None if neither a serial order nor one of `searched` passes."""
        if len({move.cause for move in failing.moves} - {None}) < 2:
            return failing
        turns = list(self._users)
        serial = [self._attempt(partial(self._run.serially, users), Conditions()) for users in (turns, turns[::-1])]
        passing = {order.moves: order for order in serial if order and not order.failure}
        controls = list(passing.values()) or [order for order in searched if not order.failure][:1]
        if not controls:
            return None
        controls += _surviving(failing, searched)
        tried: set[frozenset[StepId]] = set()
        before = None
        while failing is not before:
            before = failing
            for group in self._groups(failing):
                left_out = failing.left_out | group
                if left_out in tried or not any(move.cause in group for move in failing.moves):
                    continue
                tried.add(left_out)
                shorter = self._without(failing, left_out)
                if shorter and _is_same_failure(failing, shorter) and all(self._passes(control, left_out) for control in controls):
                    failing = shorter
            if failing is not before:
                failing = self.unforce(failing)
        return failing

    def _groups(self, order: Order) -> list[frozenset[StepId]]:
        """Return the sets of steps to try leaving out: whole users, single steps, then pairs, which may undo each other."""
        # Later steps go first, because they may need earlier ones.
        steps = [move.cause for move in reversed(order.moves) if move.cause and move.name in self._users]
        users = [frozenset((user, index) for index in range(len(own))) for user, own in self._users.items()]
        return [*users, *(frozenset(group) for size in (1, 2) for group in combinations(steps, size))]

    def _passes(self, control: Order, left_out: frozenset[StepId]) -> bool:
        order = self._without(control, left_out)
        return order is not None and order.failure is None

    def _without(self, order: Order, left_out: frozenset[StepId]) -> Order | None:
        names = [move.name for move in order.moves if move.cause not in left_out]
        return self._attempt(partial(self._run.follow, names, left_out), order.conditions)

    def _attempt(self, run_order: Callable[[], Order], conditions: Conditions) -> Order | None:
        """Run an order, restore the network, and return the order. Return None if the budget is spent or the order cannot run."""
        if self._runs == SHRINK_RUNS_MAX:
            return None
        self._runs += 1
        self._show(f"explore: shrinking a failing order, run {self._runs} of at most {SHRINK_RUNS_MAX}")
        start = self._run.save()
        try:
            with self._run.under(conditions):
                return run_order()
        except UserError:
            # For example, messages loop without a step that stops them. That must not hide the failure that the search found.
            return None
        except Stopped:
            # `pytest.fail` and `pytest.raises` may object to a missing step. pytest's timeout looks the same, so shrinking ends here.
            self._runs = SHRINK_RUNS_MAX
            return None
        finally:
            self._run.restore(start)


def _surviving(failing: Order, searched: Sequence[Order]) -> list[Order]:
    """Return controls that pass despite forced failures, if possible some of those in `failing`. They keep the steps of a way back."""
    passing = {tuple(order.forced): order for order in searched if failing.forced and order.forced and not order.failure}
    related = [order for forced, order in passing.items() if set(forced) <= set(failing.forced)]
    return (related or list(passing.values()))[:_SURVIVING_MAX]


def _is_same_failure(failing: Order, shorter: Order) -> bool:
    """Return whether `shorter` fails at the same place, after each remaining step and message has succeeded or failed as before."""
    if failing.failure is None or shorter.failure is None or shorter.failure.kind != failing.failure.kind:
        return False
    return shorter.moves == tuple(move for move in failing.moves if move.cause not in shorter.left_out)
