"""`shardnet economy`, its simulation, and the policy files that it rejects or cannot follow."""

import csv
import json
from pathlib import Path
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest

from shardnet.cli.staking.economy import show_accounts
from tests.shardnet.cli.test_commands import Captured, run
from tests.shardnet.staking_results import economy_result

EXAMPLE = Path(__file__).parents[4] / "docs" / "examples" / "economy" / "policies.toml"
SVG = "{http://www.w3.org/2000/svg}"


def test_economy_simulate_compares_policies_in_text_csv_and_chart(tmp_path: Path, capsys: Captured) -> None:
    table, chart = tmp_path / "out.csv", tmp_path / "out.svg"
    assert run("economy", "simulate", "--policy", EXAMPLE, "--years", 2, "--csv", table, "--chart", chart) == 0
    shown = capsys.readouterr().out
    assert shown.splitlines()[0].split() == ["default", "burn-all", "yield-hunters"]
    assert "supply after 2 years" in shown
    rows = list(csv.DictReader(table.read_text().splitlines()))
    assert len(rows) == 3 * 25
    for row in rows:
        parts = [int(row[name]) for name in ("owners", "delegators", "treasury", "others")]
        assert 0 <= int(row["supply"]) - sum(parts) < 4, "each is rounded down to coins"
        assert abs(int(row["supply"]) - 10**8 - int(row["issued"]) + int(row["burned"])) <= 1
    panels = ElementTree.fromstring(chart.read_text()).findall(f"{SVG}g")
    assert [len(panel.findall(f"{SVG}polyline")) for panel in panels] == [3] * 4


def test_economy_simulate_json_has_exact_wei_amounts(capsys: Captured) -> None:
    assert run("economy", "simulate", "--years", 1, "--json") == 0
    rows = json.loads(capsys.readouterr().out)["default"]
    assert len(rows) == 13
    last = {name: int(value) for name, value in rows[-1].items() if name != "yield_percent"}
    assert last["supply"] == 10**26 + last["issued"] - last["burned"]
    assert last["supply"] == last["owners"] + last["delegators"] + last["treasury"] + last["others"]


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("burn_bp = 1", "write a header like [default] above it"),
        ("[a]\nburn = 1", "burn is unknown; the valid keys are burn_bp, treasury_bp"),
        ("[a]\nburn_bp = 9500", "add up to more than 10000"),
        ("[a]\nstaked = 95", "less than or equal to 90"),
        ("[a]\nstaked = [[5, 10], [2, 20]]", "not in ascending order"),
        ("[a]\nfees = -1", "fees: "),
        ("[a", "is not TOML"),
        ("", "has 0 policies"),
    ],
)
def test_invalid_policy_file_gives_a_one_line_error(text: str, says: str, tmp_path: Path, capsys: Captured) -> None:
    path = tmp_path / "policies.toml"
    path.write_text(text)
    assert run("economy", "simulate", "--policy", path) == 2
    error = capsys.readouterr().err
    assert error.startswith("error: option --policy: ")
    assert says in error
    assert error.count("\n") == 1


@pytest.mark.parametrize(
    ("values", "says"),
    [
        # The 70 million unstaked coins pay for 23 epochs in full.
        ("fees = 3_000_000", "in 342 epochs, starting in year 1, users had too few unstaked coins to pay the fees"),
        ("coins = 100_000_000_000", "in 365 epochs, starting in year 1, issuance was cut, because it stops at a supply of 79,228,162,514"),
        ("staked = 5", "in 365 epochs, starting in year 1, issuance was capped at 20 % of the stake"),
        ("staked = 0", "in 365 epochs, starting in year 1, no validator had any stake"),
        ("staked = [[0, 0], [5, 30]]", "no validator had any stake"),
        ("fees = 1_000_000_000\ntreasury_bp = 5000\nstaked = [[0, 10], [1, 90]]", "too few unstaked coins to delegate"),
        ("issuance_max_bp = 200\nstaked = [[0, 90], [1, 1]]", "validators never unstake"),
        ("staked = 0\nfees = 1_000_000\ntreasury_bp = 0", "in 265 epochs, starting in year 1, users had too few"),  # Burns every coin.
    ],
)
def test_simulation_warns_if_it_cannot_follow_a_policy(values: str, says: str, tmp_path: Path, capsys: Captured) -> None:
    path = tmp_path / "policies.toml"
    path.write_text(f"[mine]\n{values}\n[usual]")
    assert run("economy", "simulate", "--policy", path, "--years", 1, "--json", "--chart", tmp_path / "chart.svg") == 0
    shown = capsys.readouterr()
    assert list(json.loads(shown.out)) == ["mine", "usual"]
    assert says in shown.err
    assert all(line.startswith("warning: [mine] in ") for line in shown.err.splitlines())


def test_simulation_warns_of_an_option_that_comes_before_its_name(capsys: Captured) -> None:
    assert run("economy", "--json", "simulate", "--years", 1) == 0
    assert capsys.readouterr().err == "warning: --json is ignored: economy simulate reads only the options that follow simulate\n"


def test_economy_says_what_the_commission_includes(capsys: Captured) -> None:
    epoch = economy_result(parts={"commission": 10**18})
    assert show_accounts(SimpleNamespace(call=lambda *arguments: [epoch]), 1, False) == 0
    assert " 1  commission, including what validators pay themselves on their own stake\n" in capsys.readouterr().out


def test_economy_reports_an_epoch_that_does_not_open_with_the_previous_balances(capsys: Captured) -> None:
    epochs = [economy_result(epoch=1), economy_result(epoch=2, opening={"feePool": 1}, closing={"feePool": 1})]
    assert show_accounts(SimpleNamespace(call=lambda *arguments: epochs), 2, False) == 1
    assert capsys.readouterr().err == "  DOES NOT ADD UP: fee pool\n"


def test_chart_option_rejects_a_non_svg_file_name(tmp_path: Path, capsys: Captured) -> None:
    assert run("economy", "simulate", "--chart", tmp_path / "chart.png") == 2
    assert "chart.svg" in capsys.readouterr().err
    assert list(tmp_path.iterdir()) == []
