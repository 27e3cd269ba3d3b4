"""The yields that the scenario `farming` reports agree with the chain's logs, and do not depend on timing."""

import pytest

from shardnet.apps.scenarios.report import COIN
from tests.shardnet.apps.scenarios.packs.raw import logged_payments, slow_down
from tests.shardnet.apps.scenarios.runs import run_scenario


def rounds_in_logs(run):
    """Return each round's liquidity, fees and rewards in wei, by replaying everything that entered or left the pool."""
    pool = run.outcome.contracts[1].address
    reserves = {True: 0, False: 0}
    rounds = []
    for each in logged_payments(run):
        if each.stream == "liquidity" and each.payer == pool:
            break
        change = each.amount * ((each.payee == pool) - (each.payer == pool))
        reserves[each.is_coins] += change
        if each.stream == "liquidity" and not each.is_coins:
            rounds.append({"coins": reserves[True], "tokens": reserves[False], "fees": 0, "rewards": 0})
        elif each.stream in ("trade", "liquidity fee") and each.is_coins:
            rounds[-1]["fees"] += change
        elif (each.event, each.stream) == ("Paid", "farm reward"):
            rounds[-1]["rewards"] += each.amount
    return [(2 * each["coins"], each["fees"], each["rewards"] * each["coins"] // each["tokens"]) for each in rounds]


def percentage(text):
    return pytest.approx(float(text.removesuffix(" %")), rel=0.005)


@pytest.mark.long
def test_yields_and_books_agree_with_the_logs():
    run = run_scenario("farming", "providers=3", "protocol_bp=2000")
    rounds = rounds_in_logs(run)
    rows = run.outcome.story.tables[0].rows
    assert [row[1:4] for row in rows] == rounds
    for row, (liquidity, fees, rewards) in zip(rows, rounds, strict=True):
        assert 100 * (fees + rewards) / liquidity == percentage(row[4])
        assert 100 * rewards / (fees + rewards) == percentage(row[5])
    # A round trip of 20 coins through a reserve of 50 costs 20 * (1 - 0.997²) / (1 + 0.997² * 20 / 50).
    assert rounds[0] == pytest.approx((100 * COIN, 0.085733 * COIN, 0.8 * COIN), rel=1e-4)
    assert "fell from 0.886 % to 0.302 %" in run.text

    providers = [f"provider {number}" for number in (1, 2, 3)]
    assert sum(run.account(each).earned for each in providers) == pytest.approx(sum(fees for _, fees, _ in rounds), abs=10**4)
    assert sum(run.account(each, "CROP").earned for each in providers) == pytest.approx(240 * COIN, abs=10**5)
    assert run.account("protocol", "CROP").earned == 60 * COIN
    assert 0 <= 300 * COIN - run.account("issuer", "CROP").spent <= len(providers)
    deposits = [each for each in logged_payments(run) if each.stream == "liquidity" and not each.is_coins][:3]
    share = 100 * 300 * COIN / (300 * COIN + sum(each.amount for each in deposits))
    assert f"emitted 300 tokens, of which the protocol kept 60. Emitted tokens are now {share:.2f} %" in run.text


@pytest.mark.release
def test_report_is_the_same_on_a_slow_machine(monkeypatch):
    usual = run_scenario("farming")
    slow_down(monkeypatch)
    assert run_scenario("farming").outcome.story == usual.outcome.story


@pytest.mark.release
def test_without_an_emission_nothing_is_called_dilution():
    run = run_scenario("farming", "emission=0", "providers=2")
    assert [(row[3], row[5]) for row in run.outcome.story.tables[0].rows] == [(0, "0 %")] * 2
    assert run.outcome.story.lesson.startswith("Without an emission")
    assert "emitted" not in run.text
