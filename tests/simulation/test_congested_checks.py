"""Each check of congested networks fails if the node policy that it guards is switched off."""

import pytest

from primitives.blocks import sources_of
from shard.executor.blocks.crashes import CrashRecord
from shard.executor.building.outbox_room import OutboxRoom
from shardnet.simulator.congestion.script import run_congested
from tests.simulation.test_congested_seeds import FULL_SEED

pytestmark = pytest.mark.release

TWO_OF_FOUR_LACK_SEED = 75
ALL_DISTANT_LACK_SEED = 19


def first_violation(seed: int) -> str:
    return "".join(run_congested(seed).violations[:1])


def test_transaction_that_fails_on_a_full_outbox_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(OutboxRoom, "apply", lambda room, *arguments: room._execution.apply(*arguments))
    assert "a valid transaction failed" in first_violation(FULL_SEED)


def test_delivery_that_fails_on_a_full_outbox_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    deliver = CrashRecord.deliver
    monkeypatch.setattr(CrashRecord, "deliver", lambda crashes, *arguments: deliver(crashes, *arguments[:4]))
    assert "a valid delivery failed" in first_violation(FULL_SEED)


def test_builder_that_gets_the_backlog_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    def everything(height, taken, recorded, available, parameters, version):
        return {source: receipts for source, receipts in available.items() if receipts}

    monkeypatch.setattr("node.core.receipts.inbound.one_block_of", everything)
    assert "a builder of shard 1 got" in first_violation(FULL_SEED)


def test_round_trip_per_page_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("node.core.receipts.downloads.PARALLEL_PAGES_MAX", 1)
    assert "consecutive round trips" in first_violation(ALL_DISTANT_LACK_SEED)


def test_shard_that_stops_for_missing_receipts_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("shardnet.simulator.checks.recovery.RECOVERY_MS_MAX", 30_000)  # A stopped shard is expensive to simulate.
    assert first_violation(TWO_OF_FOUR_LACK_SEED) == ""
    monkeypatch.setattr("node.core.chains.shard.chain.unexcused_omissions", lambda header, parent: sources_of(header.extra().missing))
    monkeypatch.setattr("node.core.receipts.omissions.Omissions.sources", lambda *arguments, **options: [])
    violation = first_violation(TWO_OF_FOUR_LACK_SEED)
    assert "chain 1" in violation or "not mined" in violation


def test_backlog_that_never_drains_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("node.core.receipts.inbound.Inbound.fetch", lambda inbound: False)
    assert "the backlog did not drain" in first_violation(ALL_DISTANT_LACK_SEED)
