"""A shrunk order shows the bug that the search found, and never a failure that comes from leaving a step out."""

from functools import partial

import pytest

from primitives.errors import UserError
from shardnet.dev.exploring.report.shrink import SHRINK_RUNS_MAX
from shardnet.testing import OrderFailed, Step
from shardnet.testing.explore.cautions import unreported
from tests.shardnet.testing.ledger import Ledger


@pytest.fixture
def ledger() -> Ledger:
    return Ledger()


def adds(ledger: Ledger, copy: str, amount: int) -> list[Step]:
    """Return two steps that lose an update if another user writes between them."""
    return [ledger.sets(copy, lambda state: state["total"]), ledger.sets("total", lambda state: state[copy] + amount)]


def race(ledger: Ledger) -> dict[str, list[Step]]:
    return {"alice": adds(ledger, "a", 2), "bob": adds(ledger, "b", 3), "carol": [ledger.sets("noise", lambda _: 1)]}


def failure(ledger: Ledger, users, invariant, **options) -> OrderFailed:
    with pytest.raises(OrderFailed) as found:
        ledger.explore(users, invariant, **options)
    return found.value


@pytest.mark.parametrize("seed", range(5))
def test_shrinking_keeps_the_steps_that_the_invariant_counts_on(ledger: Ledger, seed: int) -> None:
    found = failure(ledger, race(ledger), lambda: ledger.state["total"] == 5, seed=seed)
    assert "carol sets noise" in found.left_out
    assert {"alice sets total", "bob sets total"} <= set(found.lines)
    replayed = failure(ledger, race(ledger), lambda: ledger.state["total"] == 5, replay=found.replay)
    assert (replayed.lines, replayed.replay) == (found.lines, found.replay)


def test_shrinking_can_be_turned_off_and_a_replay_is_not_shrunk(ledger: Ledger) -> None:
    found = failure(ledger, race(ledger), lambda: ledger.state["total"] == 5, shrink=False)
    assert (len(found.lines), found.left_out) == (5, ())
    assert failure(ledger, race(ledger), lambda: ledger.state["total"] == 5, replay=found.replay).lines == found.lines


def test_failure_of_every_order_is_not_shrunk(ledger: Ledger) -> None:
    found = failure(ledger, race(ledger), lambda: ledger.state["total"] == 6)
    assert len(found.lines) == 5
    assert "\nNo order passed, so no step was left out. The bug may not depend on the order.\n" in str(found)


def test_steps_that_undo_each_other_are_left_out_together(ledger: Ledger) -> None:
    users = race(ledger) | {"dave": [ledger.sets("debt", lambda s: s["debt"] + 1)], "erin": [ledger.sets("debt", lambda s: s["debt"] - 1)]}
    found = failure(ledger, users, lambda: (ledger.state["total"], ledger.state["debt"]) == (5, 0))
    assert found.left_out == ("carol sets noise", "dave sets debt", "erin sets debt")


def test_shrinking_does_not_move_to_another_assertion(ledger: Ledger) -> None:
    def invariant() -> None:
        assert ledger.state["total"] == 5 or not ledger.state["noise"]
        assert ledger.state["total"] == 5

    assert "carol sets noise" in failure(ledger, race(ledger), invariant).lines


def test_step_stays_if_another_would_revert_without_it(ledger: Ledger) -> None:
    users = {
        "alice": [ledger.sets("price", lambda _: 20)],
        "bob": [ledger.sets("price", lambda _: 10)],
        "carol": [ledger.sets("paid", lambda state: state["price"] or None)],
    }
    # The search finds that carol pays 20. Without alice, the same order fails too, but because carol's payment reverts.
    found = failure(ledger, users, lambda: ledger.state["paid"] == 10, fail_fast=True, seed=1)
    assert found.lines == ("alice sets price", "carol sets paid", "bob sets price")


def test_failure_of_always_is_shrunk_and_keeps_its_last_step(ledger: Ledger) -> None:
    users = {"alice": [ledger.sets("open", lambda _: 1)], "bob": [ledger.sets("noise", lambda _: 1), ledger.sets("paid", lambda _: 1)]}
    found = failure(ledger, users, lambda: True, always=lambda: ledger.state["paid"] <= ledger.state["open"])
    assert (found.lines, found.replay) == (("bob sets paid",), "bob,skip>bob:1")


def test_error_of_a_shrinking_run_does_not_hide_the_failure(ledger: Ledger, monkeypatch: pytest.MonkeyPatch) -> None:
    def follow(*_: object) -> None:
        raise UserError("a message loop")

    monkeypatch.setattr("shardnet.dev.exploring.chains.run.OrderRun.follow", follow)
    assert failure(ledger, race(ledger), lambda: ledger.state["total"] == 5).left_out == ()


def test_fail_fast_stops_at_the_first_failure_and_shrinking_is_bounded(ledger: Ledger) -> None:
    users = race(ledger) | {"dave": [ledger.sets("count", lambda state: state["count"] + 1)] * 15}
    results = []

    def invariant() -> bool:
        results.append((ledger.state["total"], ledger.state["count"]) == (5, 15))
        return results[-1]

    exploration = failure(ledger, users, invariant, fail_fast=True).exploration
    assert exploration.summary.endswith("(stopped at the first failure), and 1 failed.")
    assert (exploration.orders, exploration.is_complete) == (results.index(False) + 1, False)
    # The reported order runs once more, for its call trees.
    assert len(results) == exploration.orders + SHRINK_RUNS_MAX + 1


def test_replay_cannot_skip_an_unknown_step(ledger: Ledger) -> None:
    with pytest.raises(ValueError, match="unknown step 'carol:2'"):
        ledger.explore(race(ledger), lambda: True, replay="alice,skip>carol:2")


def test_verdict_of_pytest_in_a_shrinking_run_does_not_hide_the_failure(ledger: Ledger) -> None:
    def invariant() -> bool:
        if not ledger.state["noise"]:
            pytest.fail("carol has not run")
        return ledger.state["total"] == 5

    assert "carol sets noise" in failure(ledger, race(ledger), invariant).lines


def test_seed_determines_the_orders(ledger: Ledger) -> None:
    def orders(seed: int) -> str:
        log: list[str] = []
        users = {user: [ledger.sets("x", lambda _, user=user: log.append(user) or 1)] * 2 for user in "abc"}
        ledger.explore(users, partial(log.append, " "), orders_max=4, seed=seed)
        unreported.clear()
        return "".join(log)

    assert orders(7) == orders(7) != orders(8)
