"""A search tells what it left untested, and names every assertion that failed."""

import re
import sys
from pathlib import Path

import pytest

from shardnet.dev.exploring.chains.records import Delivery, Order
from shardnet.dev.exploring.report.cautions import failing_messages
from shardnet.testing import OrderFailed
from tests.e2e.harness import ROOT
from tests.shardnet.kit.test_project import run
from tests.shardnet.testing.ledger import Ledger
from tests.shardnet.testing.test_order_shrink import failure

SEARCHES = """
from tests.shardnet.testing.ledger import Ledger

ledger = Ledger()
users = {user: [ledger.sets(user, lambda _: 1)] for user in "ab"}

def test_reverting():
    ledger.explore({"a": [ledger.sets("x", lambda _: None), ledger.sets("y", lambda _: 1)]}, lambda: True)

def test_complete():
    ledger.explore(users, lambda: True)

def test_sample():
    ledger.explore(users, lambda: True, orders_max=1)
"""
CAUTIONS = """
test_searches.py::test_reverting
  Ran 1 order (all that are distinct), and none failed.
  In every order, a sets x, which reverts: refused
test_searches.py::test_sample
  Ran 1 order (not all: raise orders_max or change seed=0), and none failed.
"""


def test_plain_pytest_shows_the_cautions_of_passing_searches_without_a_warning(tmp_path: Path) -> None:
    (tmp_path / "test_searches.py").write_text(SEARCHES)
    command = (sys.executable, "-m", "pytest", "-p", "shardnet.testing.plugin", "-W", "error")
    output = run(tmp_path, *command, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1", PYTHONPATH=str(ROOT))
    assert CAUTIONS in output
    assert "3 passed" in output


def test_only_a_message_that_never_succeeds_gets_a_caution() -> None:
    always, rare, sometimes = (Delivery(name, None, f"{name} fails") for name in "abc")
    orders = [Order(deliveries=(None, always, rare, sometimes)), Order(deliveries=(always, Delivery("c", None, None)))]
    assert failing_messages(orders) == ["In every order, a fails", "In every order that sends it, b fails"]


def test_report_names_another_assertion_with_its_count_and_replay() -> None:
    ledger = Ledger()
    users = {f"user{value}": [ledger.sets("last", lambda _, value=value: value)] for value in (1, 2, 3)}

    def invariant() -> None:
        assert ledger.state["last"] != 1, "one"
        assert ledger.state["last"] != 2, "two"

    found = failure(ledger, users, invariant)
    other = re.search(r"\nOther failures:\n  2 orders at test_order_report.py:\d+: AssertionError: (\w+)\n    replay='(.*)'$", str(found))
    assert {str(found.__cause__)[:3], other[1]} == {"one", "two"}
    assert str(failure(ledger, users, invariant, replay=other[2]).__cause__).startswith(other[1])
    assert "\nShortest failing order:\n" in str(found)
    assert "\nShortest failing order found:\n" in str(failure(ledger, users, invariant, orders_max=5))


def test_report_bounds_the_other_failures_and_counts_one_assertion_once() -> None:
    ledger = Ledger()
    errors = dict(zip("abcde", (KeyError, ValueError, TypeError, IndexError, OSError), strict=True))
    users = {user: [ledger.sets(user, lambda _: 1)] for user in errors}

    def always() -> None:
        raise errors[next(iter(ledger.state))]

    with pytest.raises(OrderFailed, match=r"\n  And 1 more\.$") as found:
        ledger.explore(users, lambda: True, always=always)
    assert str(found.value).count("replay=") == 4
    assert "Other failures" not in str(failure(ledger, users, lambda: True, always=lambda: False))
