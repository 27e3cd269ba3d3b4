"""Errors and mistakes that only Python has."""

import sys
from types import SimpleNamespace

import pytest

from primitives.errors import UserError
from shardnet.testing import Step
from shardnet.testing.explore import tasks
from shardnet.testing.explore.cautions import unreported
from tests.shardnet.testing.ledger import Ledger

PAYEE = "0x" + "77" * 20


@pytest.mark.long
@pytest.mark.e2e
@pytest.mark.parametrize("kind", [pytest.fail.Exception, pytest.skip.Exception, SystemExit, KeyboardInterrupt])
@pytest.mark.parametrize(("place", "replay"), [("always", "a"), ("step", "a,a"), ("invariant", "a")])
def test_an_error_that_is_no_exception_keeps_its_type_and_gets_the_order(shop, kind, place, replay) -> None:
    def stop() -> None:
        raise kind("stop")

    home = shop.network.shards[0]
    steps = [Step("pays", lambda: home.send(PAYEE, value=1)), *([Step("stops", stop)] if place == "step" else [])]
    with pytest.raises(kind) as raised:
        shop.network.explore({"a": steps}, stop, always=stop if place == "always" else None)
    (note,) = raised.value.__notes__
    assert "\n  1. a pays\n" in note
    assert note.endswith(f"replay={replay!r}")
    assert home.balance(PAYEE) == 0


@pytest.mark.long
@pytest.mark.e2e
def test_interrupt_during_shrinking_restores_the_network(shop) -> None:
    home = shop.network.shards[0]

    def sets(balance: int) -> list[Step]:
        return [Step("sets", lambda: home.rpc("anvil_setBalance", PAYEE, hex(balance)))]

    def invariant() -> bool:
        # Only shrinking leaves out Carol's step.
        if shop.gap() == 0:
            raise KeyboardInterrupt
        return home.balance(PAYEE) == 2

    with pytest.raises(KeyboardInterrupt):
        shop.network.explore({"carol": [shop.step("stamps", 2)], "alice": sets(1), "bob": sets(2)}, invariant, search="delays")
    assert (home.balance(PAYEE), shop.gap()) == (0, 0)


def test_a_failure_without_a_traceback_has_its_order_among_the_cautions() -> None:
    ledger = Ledger()
    with pytest.raises(pytest.fail.Exception):
        ledger.explore({"a": [ledger.sets("x", lambda _: 1)]}, lambda: pytest.fail("wrong", pytrace=False))
    assert unreported.pop().endswith("replay='a'")


def test_optimized_python_is_a_mistake_unless_pytest_has_kept_the_asserts(monkeypatch) -> None:
    monkeypatch.setattr(tasks, "sys", SimpleNamespace(flags=SimpleNamespace(optimize=1)))
    ledger = Ledger()
    users = {"a": [ledger.sets("x", lambda _: 1)]}
    with pytest.raises(UserError, match="without its assert"):
        ledger.explore(users, sys.stdout.flush)
    assert ledger.explore(users, lambda: None).is_complete
