"""Each planted bug is real, and depends on the order or on a failed message."""

import textwrap
from pathlib import Path

import pytest

from shardnet.testing import OrderFailed, start_network
from tests.e2e.clients import PACKAGES, require_installed
from tests.shardnet.planted.bugs import BUGS, ROOT, compile_into, deploy
from tests.shardnet.planted.failures import FAILURE_BUGS, deploy_mendable

pytestmark = [pytest.mark.release, pytest.mark.network]
STATES = {"orders_max": 1, "shrink": False}
STATE_COUNTS = {"Grants": 59_665, "Tickets": 21_355, "Market": 12_158, "Bridge": 19_636}
STATE_COUNTS |= {"Fund": 8029, "Commands": 7624, "Vault": 7357, "Lender": 7460}
"""The counts with adapters equal those of a model of these applications without an EVM, and without moves for arrivals."""


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    require_installed("solc", PACKAGES / "solc")
    path = tmp_path_factory.mktemp("planted")
    compile_into(path)
    return path


@pytest.fixture
def network(folder):
    with start_network(args=["--quiet"], folder=folder) as started:
        yield started


@pytest.mark.parametrize("name", BUGS)
def test_one_order_fails_and_the_serial_order_passes(network, folder, name):
    users, invariant = deploy(network, folder, name)
    with pytest.raises(OrderFailed, match=r"Then: .* returned False"):
        network.explore(users, invariant, replay=BUGS[name].replay, delay_arrivals=False)
    for steps in users.values():
        for step in steps:
            assert all(message.success for message in network.wait_for_messages(step.run()))
    assert invariant()


@pytest.mark.parametrize("name", FAILURE_BUGS)
def test_only_a_forced_failure_reveals_the_bug_and_the_mended_application_passes(network, folder, name):
    failures = FAILURE_BUGS[name].failures
    explore = deploy_mendable(network, folder, name)
    assert explore(search="delays").is_complete
    with pytest.raises(OrderFailed, match=f"found, with {failures} forced failure") as found:
        explore(search="delays", failures_max=failures, fail_fast=True)
    with pytest.raises(OrderFailed) as replayed:
        explore(replay=found.value.replay)
    assert replayed.value.lines == found.value.lines
    mended = deploy_mendable(network, folder, name, is_mended=True)
    # The bug shows within the same budget.
    mended(search="delays", failures_max=failures, orders_max=max(30, 2 * found.value.exploration.orders))


@pytest.mark.parametrize("name", BUGS)
def test_the_search_over_states_finds_the_bug_without_help_from_real_orders(network, folder, name):
    with pytest.raises(OrderFailed) as found:
        network.explore(*deploy(network, folder, name), **STATES)
    assert found.value.exploration.states == STATE_COUNTS[name]
    assert found.value.exploration.is_complete


@pytest.mark.parametrize("name", BUGS)
def test_the_search_over_states_proves_the_mended_application(network, folder, name):
    assert network.explore(*deploy(network, folder, name, is_mended=True), **STATES).is_complete


@pytest.mark.parametrize("name", FAILURE_BUGS)
def test_the_search_over_states_finds_the_failure_and_proves_the_mended_application(network, folder, name):
    failures = FAILURE_BUGS[name].failures
    with pytest.raises(OrderFailed, match=f"Shortest failing order, with {failures} forced failure"):
        deploy_mendable(network, folder, name)(failures_max=failures, **STATES)
    assert deploy_mendable(network, folder, name, is_mended=True)(failures_max=failures, **STATES).is_complete


def test_the_guide_shows_the_recovery_of_these_applications():
    quoted = (ROOT / "docs/reference/explore.md").read_text().partition("### Recovery steps")[2].split("```")[1].removeprefix("python\n")
    assert textwrap.indent(quoted, "    ") in Path(__file__).with_name("failures.py").read_text()
