"""Listing, changing and comparing the parameters of a scenario with `shardnet scenario`."""

import csv
import json
import re
from types import ModuleType
from typing import Annotated, Final
from xml.etree import ElementTree

import pytest

from primitives.errors import InvalidConfig
from shardnet.apps.scenarios.packs import art
from shardnet.apps.scenarios.parameters import InvalidParameter, Parameter, Setting, declared
from shardnet.apps.scenarios.report import COIN, Story
from shardnet.apps.scenarios.script import built_in
from shardnet.cli.apps import scenario
from shardnet.cli.apps.scenario_parameters import parse_comparison
from shardnet.cli.staking.chart import draw_chart, number_axis
from shardnet.client.format import with_checksum
from shardnet.client.rpc import CallRefused
from tests.shardnet.apps.scenarios.network import PAYER, Network
from tests.shardnet.apps.scenarios.runs import run_scenario
from tests.shardnet.cli.test_commands import run


@pytest.fixture
def network(monkeypatch):
    found = Network(2)
    monkeypatch.setattr(scenario, "open_client", lambda *place: found)
    return found


def test_list_shows_the_default_range_unit_and_meaning_of_each_parameter(capsys):
    assert run("scenario", "list", "art") == 0
    lines = [" ".join(line.split()) for line in capsys.readouterr().out.splitlines()]
    assert "first_price 10 0.01 to 90 coins Price that the collector pays the artists" in lines
    assert run("scenario", "list", "art", "--json") == 0
    shares = {"name": "shares", "default": "70/30", "lowest": "1", "highest": "99", "unit": "percent"}
    assert shares.items() <= json.loads(capsys.readouterr().out)[0].items()


def test_set_changes_one_run_and_the_report_lists_parameters_and_contracts(network, capsys):
    assert run("scenario", "run", "art", "--from", PAYER, "--set", "Second-Price=20.5", "--json") == 0
    report = json.loads(capsys.readouterr().out)
    assert report["tables"][0]["rows"][1][2] == str(205 * COIN // 10)
    assert (report["parameters"]["second_price"], report["parameters"]["royalty_bp"]) == ("20.5", "500")
    assert art.SECOND_PRICE == 40 * COIN
    assert [contract["source"] for contract in report["contracts"]] == ["split_v3.vy", "nft.vy", "market_v3.vy"]
    assert {contract["address"] for contract in report["contracts"]} <= {log["address"] for _, log in network.chains[0].logs}


def test_text_report_shows_the_contracts_addresses(network, capsys):
    assert run("scenario", "run", "art", "--from", PAYER) == 0
    [address] = re.findall(r"market_v3\.vy +(0x\w{40})  sales", capsys.readouterr().out)
    assert address in {with_checksum(log["address"]) for _, log in network.chains[0].logs}


@pytest.mark.parametrize(
    ("arguments", "advice"),
    [
        ("art --set royalty=5", "try royalty_bp, or list them with shardnet scenario list art"),
        ("art --set home=1", "has no parameter 'home'"),
        ("art --set royalty_bp", "write NAME=VALUE"),
        ("art --set royalty_bp=10001", "give a whole number from 0 to 10000 (basis points), as in royalty_bp=500"),
        ("art --set royalty_bp=1 --set ROYALTY_BP=2", "set twice"),
        ("art --set shares=50/40", "add up to 100"),
        ("art --compare shares=50/50,50/40", "add up to 100"),
        ("art --compare royalty_bp=1,x", "royalty_bp cannot be 'x'"),
        ("art --compare first_price=1,5,2,5", "2 to 8 different values"),
        ("art --compare royalty_bp=1,1", "2 to 8 different values"),
        ("art --compare royalty_bp=1,2,3,4,5,6,7,8,9", "2 to 8 different values"),
        ("art --compare royalty_bp=1,2 --compare first_price=1,2", "one parameter"),
        ("art --compare royalty_bp=1,2 --set royalty_bp=3", "remove it there"),
        ("art --compare royalty_bp=1,2 --chart out.png", "a file like out.svg"),
        ("art --compare royalty_bp=1,2 --csv no/such/out.csv", "does not exist"),
        ("art --compare royalty_bp=1,2 --csv=", "cannot be written"),
        pytest.param(f"art --compare royalty_bp=1,2 --csv out.csv --chart {'x' * 300}", "cannot be written", id="long file name"),
        ("art --compare royalty_bp=1,2 --csv out --chart out", "different names"),
        ("art --csv out.csv", "add --compare"),
        ("all --set royalty_bp=1", "instead of all"),
        ("fees --compare any=1,2", "use --set on a new network"),
    ],
)
def test_bad_parameters_get_one_sentence_before_anything_is_sent(network, capsys, monkeypatch, tmp_path, arguments, advice):
    monkeypatch.chdir(tmp_path)
    assert run("scenario", "run", *arguments.split(), "--from", PAYER) == 2
    said = capsys.readouterr()
    assert (said.out, len(said.err.splitlines())) == ("", 1)
    assert advice in said.err
    assert not any(chain.receipts for chain in network.chains)
    assert not any(tmp_path.iterdir())


@pytest.mark.parametrize(
    "assignment",
    [
        "royalty_bp=500, 1,000",
        "royalty_bp=500,1,000",
        "royalty_bp=1,050",
        "royalty_bp=0, 1,500",
        "royalty_bp=250,1,500",
        "royalty_bp=1,500,2,500",
        "first_price=2,5, 7,25",
        "first_price=1,05,2",
    ],
)
def test_comma_within_a_compared_number_is_rejected(assignment):
    with pytest.raises(InvalidConfig, match="may be part of a number"):
        parse_comparison(built_in("art"), [assignment], {})


@pytest.mark.parametrize("text", ["0,500,1500", "0, 1, 500", "250, 1, 500", "100,250,500,1000", "500,100,250", "2500,0,500", "900,500,5"])
def test_plain_list_of_compared_numbers_is_taken_as_it_stands(text):
    assert parse_comparison(built_in("art"), [f"royalty_bp={text}"], {})[1] == json.loads(f"[{text}]")


def _declare(line):
    """Return the setting of a scenario file whose only declaration is `line`."""
    pack = ModuleType("mine")
    vars(pack).update(__file__="mine.py", Annotated=Annotated, Final=Final, Parameter=Parameter)
    exec(f"from __future__ import annotations\n{line}", vars(pack))
    return declared(pack)["x"]


def test_float_parameter_accepts_fractions_even_if_its_default_is_written_as_an_integer():
    assert _declare("X: Annotated[float, Parameter('', 0.5, 2, '')] = 1").parse("1.5") == 1.5


@pytest.mark.parametrize(
    "line",
    [
        "X: Final[Annotated[int, Parameter('', 0, 9, '')]] = 1",
        "X: Annotated[int, 'note', Parameter('', 0, 9, '')] = 1",
        "X: Annotated[list[int], Parameter('', 0, 9, '')] = [1, 2]",
        "X: Annotated[tuple[float, ...], Parameter('', 0, 9, '')] = (1.5, 2.5)",
        "X: Annotated[int, Parameter('', -5, 9, '')] = 1",
        "X: Annotated[int, Parameter('', 0, 9, '')]",
    ],
)
def test_unsupported_declaration_gets_one_sentence(line):
    with pytest.raises(InvalidParameter, match=r"mine\.py: X is declared in an unsupported way"):
        _declare(line)


def test_chart_tells_close_values_and_many_actors_apart():
    axis = number_axis([10, 10.00001], "price")
    assert len(set(axis.ticks.values())) == len(axis.ticks)
    chart = ElementTree.fromstring(draw_chart("title", {"panel": {f"actor {i}": [i, i] for i in range(11)}}, axis))
    assert len({(line.get("stroke"), line.get("stroke-dasharray")) for line in chart.iterfind(".//{*}polyline")}) == 11


def test_actor_named_burned_keeps_its_tokens_in_the_books(monkeypatch):
    def play(stage, cast):
        stage.create_token(cast["owner"], "Token", "TOK", 5 * COIN)
        return Story([], "")

    monkeypatch.setattr(art, "cast", lambda stage: {"owner": stage.actor("burned")})
    monkeypatch.setattr(art, "play", play)
    assert run_scenario("art", shards=1).account("burned", "TOK").change == 5 * COIN


@pytest.mark.parametrize("text", ["", "-1", "1.5", "1e1", "nan", "0x1", "1/2", "\N{ARABIC-INDIC DIGIT ONE}", "9" * 5_000])
def test_whole_number_accepts_only_decimal_digits(text):
    with pytest.raises(InvalidParameter):
        Setting("rounds", Parameter("rounds", 0, 100, ""), 3).parse(text)


def test_amounts_are_parsed_exactly_and_fractions_keep_their_bounds():
    assert Setting("price", Parameter("coins", 0, 10 * COIN, ""), COIN).parse("9.000000000000000001") == 9 * COIN + 1
    assert Setting("share", Parameter("blocks", 0.1, 0.9, ""), 0.5).parse("0.1") == 0.1


@pytest.mark.long
@pytest.mark.usefixtures("network")
def test_comparison_shows_each_actors_result_as_text_csv_and_chart(capsys, tmp_path):
    table, chart = tmp_path / "out.csv", tmp_path / "out.svg"
    compared = ("--compare", "royalty_bp=2500,0,500", "--set", "shares=50/50")
    assert run("scenario", "run", "art", "--from", PAYER, *compared, "--csv", table, "--chart", chart) == 0
    lines = [" ".join(line.split()) for line in capsys.readouterr().out.splitlines()]
    start = lines.index("Net income in coins (earned minus spent)")
    assert lines[start + 1 : start + 3] == ["royalty_bp 2500 0 500", "artist Ida 9.8750 4.8750 5.8750"]
    assert lines[-1] == "adds up: yes"
    rows = [row for row in csv.DictReader(table.read_text().splitlines()) if row["account"] == "collector"]
    assert [(row["royalty_bp"], row["net_income"]) for row in rows] == [("2500", "19"), ("0", "29"), ("500", "27")]
    line = next(each for each in ElementTree.parse(chart).iterfind(".//{*}polyline") if each[0].text == "artist Ida")
    (x0, y0), (x1, y1), (x2, y2) = (map(float, point.split(",")) for point in line.get("points").split())
    assert (x1 - x0) / (x2 - x0) == pytest.approx(0.2, abs=0.01)
    assert (y1 - y0) / (y2 - y0) == pytest.approx(0.2, abs=0.01)


@pytest.mark.long
@pytest.mark.usefixtures("network")
def test_comparison_of_lists_is_one_json_document(capsys, tmp_path):
    chart = tmp_path / "out.svg"
    assert run("scenario", "run", "art", "--from", PAYER, "--compare", "shares=50/50,90/10", "--chart", chart, "--json") == 0
    report = json.loads(capsys.readouterr().out)
    assert (report["ok"], report["compared"], [each["parameters"]["shares"] for each in report["runs"]]) == (
        True,
        "shares",
        ["50/50", "90/10"],
    )
    assert "90/10" in ElementTree.parse(chart).getroot().itertext()


@pytest.mark.release
@pytest.mark.usefixtures("network")
def test_net_incomes_of_a_comparison_include_contracts_and_add_up_to_zero(capsys):
    assert run("scenario", "run", "dao", "--from", PAYER, "--compare", "whale=40,42") == 0
    table = capsys.readouterr().out.partition("(earned minus spent)\n")[2].partition("\n\n")[0]
    rows = {name: (float(passed), float(tied)) for name, passed, tied in (line.rsplit(None, 2) for line in table.splitlines()[1:])}
    assert rows == {"greedy borrower": (-1, -1), "builder": (19, -1), "dao": (-18, 2)}


@pytest.mark.usefixtures("network")
def test_report_says_that_its_accounts_cover_all_copies(capsys):
    assert run("scenario", "run", "art", "--from", PAYER, "--load", 1) == 0
    assert "The amounts below are the sums of all 2 copies.\n\ncoins" in capsys.readouterr().out


@pytest.mark.usefixtures("network")
def test_mistyped_contract_name_gets_one_sentence(capsys, monkeypatch):
    monkeypatch.setattr(art, "play", lambda stage, cast: stage.deploy(cast["ida"], "kit/markets"))
    assert run("scenario", "run", "art", "--from", PAYER) == 1
    assert capsys.readouterr().err.startswith("error: there is no bundled contract 'kit/markets': choose")


def test_actor_without_enough_coins_gets_one_sentence(network, capsys, monkeypatch):
    def reject(chain, raw):
        raise CallRefused("eth_sendRawTransaction", -32000, "insufficient funds for gas * price + value")

    def play(stage, cast):
        network.eth_sendRawTransaction = reject
        cast["ida"].pays(cast["jon"], 200 * COIN)

    monkeypatch.setattr(art, "play", play)
    assert run("scenario", "run", "art", "--from", PAYER) == 1
    assert capsys.readouterr().err.endswith("such as 'payment by artist Ida' with 200 coins: lower the scenario's amounts\n")
