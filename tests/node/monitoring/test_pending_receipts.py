"""Receipt ages use bounded memory and never understate the age of the oldest receipt."""

import pytest

from node.monitoring import pending_receipts
from node.monitoring.pending_receipts import PendingReceipts
from tests.node.monitoring.test_metrics import send_receipts
from tests.node.support import make_core


def test_when_the_timestamp_table_is_full_new_receipts_are_aged_from_its_last_entry(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pending_receipts, "MARKS_MAX", 2)
    core, found = make_core(), PendingReceipts()
    ages = []
    for count, timestamp, taken in ((1, 10, 0), (2, 20, 0), (3, 30, 0), (4, 40, 0), (4, 50, 1), (4, 60, 2), (4, 60, 4)):
        send_receipts(core, count, timestamp, taken)
        state = core.beacon.final_state
        found.note(state)
        ages.append(found.oldest_seconds(0, 1, now=100.0))
    assert ages == [90, 90, 90, 90, 80, 80, 0]
    assert found.oldest_seconds(1, 0, now=100.0) == 0


def test_receipt_age_is_never_negative_when_the_clock_lags() -> None:
    core, found = make_core(), PendingReceipts()
    send_receipts(core, 1, 50)
    state = core.beacon.final_state
    found.note(state)
    assert found.oldest_seconds(0, 1, now=40.0) == 0
