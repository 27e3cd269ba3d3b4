"""Errors and mistakes that only Python has."""

import sys
from types import SimpleNamespace

import pytest

from shardnet.testing import Step
from shardnet.testing.orders import mistakes
from shardnet.testing.orders.cautions import unreported
from tests.shardnet.testing.ledger import Ledger


@pytest.mark.parametrize("kind", [pytest.fail.Exception, pytest.skip.Exception, SystemExit, KeyboardInterrupt])
@pytest.mark.parametrize(("place", "replay"), [("always", "a"), ("step", "a,a"), ("invariant", "a")])
def test_an_error_that_is_no_exception_keeps_its_type_and_gets_the_order(kind, place, replay) -> None:
    def stop() -> None:
        raise kind("stop")

    ledger = Ledger()
    steps = [ledger.sets("x", lambda _: 1), *([Step("stops", stop)] if place == "step" else [])]
    with pytest.raises(kind) as raised:
        ledger.explore({"a": steps}, stop, always=stop if place == "always" else None)
    (note,) = raised.value.__notes__
    assert "\n  1. a sets x\n" in note
    assert note.endswith(f"replay={replay!r}")
    assert not ledger.state


def test_a_failure_without_a_traceback_has_its_order_among_the_cautions() -> None:
    ledger = Ledger()
    with pytest.raises(pytest.fail.Exception):
        ledger.explore({"a": [ledger.sets("x", lambda _: 1)]}, lambda: pytest.fail("wrong", pytrace=False))
    assert unreported.pop().endswith("replay='a'")


def test_optimized_python_is_a_mistake_unless_pytest_has_kept_the_asserts(monkeypatch) -> None:
    monkeypatch.setattr(mistakes, "sys", SimpleNamespace(flags=SimpleNamespace(optimize=1)))
    ledger = Ledger()
    users = {"a": [ledger.sets("x", lambda _: 1)]}
    assert "without its assert" in ledger.explore(users, sys.stdout.flush).summary
    assert "without its assert" not in ledger.explore(users, lambda: None).summary
