"""Warnings about a full Outbox and closed channels."""

from dataclasses import replace
from types import SimpleNamespace

from node.monitoring.congestion import WARNING_SECONDS, Congestion
from primitives.forks import GENESIS_VERSION
from primitives.parameters import Parameters
from tests.node.support import make_core


def monitor(version=GENESIS_VERSION, closed=None):
    state = make_core().beacon.final_state
    if closed is not None:
        state = replace(state, shards=(state.shards[0], replace(state.shards[1], closed=closed)))
    beacon = SimpleNamespace(final_state=state, upgrades=SimpleNamespace(active=version))
    return Congestion(SimpleNamespace(beacon=beacon, context=SimpleNamespace(parameters=Parameters(rules_version=3, rules_draft=1))))


def test_full_outbox_is_a_warning_for_a_while_and_is_logged_rarely(caplog):
    congestion = monitor()
    assert congestion.warnings(0) == []
    for seconds in (0, 1, WARNING_SECONDS):
        congestion.record_deferral("1", seconds)
    (warning,) = congestion.warnings(2 * WARNING_SECONDS - 1)
    assert "shard 1 have waited for room in Outbox, which takes 500 messages and 200,000 bytes" in warning
    assert caplog.messages == [f"outbox_full {warning}"] * 2
    assert congestion.warnings(2 * WARNING_SECONDS) == []


def test_closed_channel_is_a_warning_whose_remedy_follows_an_upgrade():
    before, after = (monitor(version, closed=(1, 0, 1)).warnings(0) for version in (GENESIS_VERSION, 41))
    assert before[0].startswith("the channel from shard 1 to shard 0 is closed")
    assert ["upgrade --rules 5" in warning for warning in before + after] == [True, False]


def test_upgrade_that_raises_the_limit_ends_the_warning():
    congestion = monitor()
    congestion.record_deferral("1", 0)
    congestion._core.beacon.upgrades.active = 32
    assert len(congestion.warnings(1)) == 1
    congestion._core.beacon.upgrades.active = 42
    assert congestion.warnings(2) == []
