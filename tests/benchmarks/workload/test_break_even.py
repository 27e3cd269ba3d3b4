"""The search for the break-even share trusts only measured rows."""

from types import SimpleNamespace

import pytest

from shardnet.workload.break_even import find_break_even


def row(rate, is_steady=True):
    return SimpleNamespace(shards=2, total=SimpleNamespace(actions_per_second=rate), is_steady=is_steady)


@pytest.mark.parametrize("predicted", [-1, 22, 60, 200])
@pytest.mark.parametrize(("true", "bracket"), [(22, (20, 25)), (20, (15, 20)), (0, (None, 0)), (101, (100, None))])
def test_a_wrong_prediction_changes_no_result(predicted, true, bracket):
    found = find_break_even(row(100), lambda percent: 100 + predicted - percent, lambda percent: row(100 + true - percent))
    assert (found.faster_at_percent, found.not_faster_at_percent, found.is_steady) == (*bracket, True)


def test_a_bracket_with_an_unsteady_row_says_so():
    assert not find_break_even(row(100), lambda percent: 122 - percent, lambda percent: row(122 - percent, percent != 25)).is_steady
