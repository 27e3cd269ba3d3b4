"""The text form and the lower limit of the setting `keep`."""

import pytest

from primitives.errors import InvalidConfig
from primitives.parameters import Parameters
from primitives.settings.retention import Retention, format_keep, parse_keep, resembles_months, retention_of, spell_keep


@pytest.mark.parametrize(("text", "seconds"), [("90s", 90), ("1h30m", 5400), (" 24H ", 86_400), ("2w", 1_209_600), ("0s", 0)])
def test_retention_duration_round_trips_through_parse_and_format(text, seconds):
    assert parse_keep(text) == parse_keep(format_keep(seconds)) == seconds


@pytest.mark.parametrize("text", ["", "24", "h", "-1h", "1.5h", "1 h", "1y", "\u0663h", "9" * 5000 + "s", "1h\n1m"])
def test_invalid_duration_is_rejected_with_an_example(text):
    with pytest.raises(InvalidConfig, match="such as 24h") as raised:
        retention_of(text, Parameters())
    assert len(str(raised.value)) < 200


@pytest.mark.parametrize(
    ("epoch_length", "block_time_ms", "least", "blocks"), [(10, 1000, 64, 64), (60, 1000, 120, 120), (10, 1010, 65, 64)]
)
def test_too_short_retention_is_rejected_with_the_minimum_value(epoch_length, block_time_ms, least, blocks):
    parameters = Parameters(epoch_length=epoch_length, block_time_ms=block_time_ms)
    assert retention_of(format_keep(least), parameters) == Retention(least, blocks)
    with pytest.raises(InvalidConfig, match=f"use {format_keep(least)} or more"):
        retention_of(f"{least - 1}s", parameters)


@pytest.mark.parametrize(
    ("text", "spelled", "is_like_months"),
    [
        ("6M", "6 minutes", True),
        ("6m", "6 minutes", False),
        (" 1H30M ", "1 hour 30 minutes", True),
        ("2W1d01s", "2 weeks 1 day 1 second", False),
        ("6 Months", "6 Months", False),
    ],
)
def test_units_are_spelled_out_and_a_capital_m_is_noticed(text, spelled, is_like_months):
    assert (spell_keep(text), resembles_months(text)) == (spelled, is_like_months)
