"""A sample of the receipt state machine, and its detection of broken rules. `make receipts` runs more."""

import pytest

from tests.simulation.receipt_machine import run_steps
from tests.simulation.receipt_mutations import BROKEN, caught


@pytest.mark.release
def test_random_programs_lose_no_receipt_and_no_wei() -> None:
    """The steps suffice to cover every kind of receipt, crashes and closed channels."""
    counts = run_steps(400, 1)
    assert counts["steps"] >= 400
    for kind in (
        "credit",
        "call",
        "call_with_callback",
        "result",
        "crashes",
        "closed channels",
        "callbacks run",
        "callbacks failed",
        "moves opened",
    ):
        assert counts[kind], f"nothing of {kind}: {counts}"


@pytest.mark.release
@pytest.mark.parametrize("network", ["rules 4", "upgrade to rules 4"])
def test_random_programs_lose_nothing_under_rules_4(network: str) -> None:
    counts = run_steps(200, 1, networks=[network])
    assert all(counts[kind] for kind in ("blocks of rules 4", "credit", "call", "result")), counts


@pytest.mark.release
@pytest.mark.parametrize("network", ["rules 5", "upgrade to rules 5"])
def test_random_programs_reach_each_rule_of_version_5(network: str) -> None:
    counts = run_steps(800, 1, networks=[network])
    aliases = ("aliases with earlier coins", "aliases paid by others", "aliases paid change")
    assert all(counts[kind] for kind in (*aliases, "refunds for missing code", "underpaid calls run", "underpaid callbacks run")), counts


@pytest.mark.release
@pytest.mark.parametrize("name", BROKEN)
def test_receipt_state_machine_detects_each_injected_fault(name: str) -> None:
    assert caught(name) is not None
