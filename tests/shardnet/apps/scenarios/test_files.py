"""`shardnet scenario` with a user's own file that needs no project, on an in-process network."""

import json
import shutil
import sys
from pathlib import Path

import pytest

from shardnet.apps.scenarios.packs import art
from shardnet.cli.apps import scenario
from tests.shardnet.apps.scenarios.network import PAYER, Network
from tests.shardnet.cli.test_commands import run
from tests.shardnet.testing.artifacts import ECHO, write_artifact

SOURCE = """from __future__ import annotations
from typing import Annotated
from shardnet.scenario import *
SHARDS = 1
PRICE: Annotated[int, Parameter("coins", 0, 9 * COIN, "Price")] = COIN
def cast(stage):
    return {"ida": stage.actor("Ida"), "jon": stage.actor("Jon")}
def play(stage, cast):
    ida, jon = cast.values()
    ida.pays(jon, PRICE)
    stage.record(ida, jon, PRICE)
    return Story([], "Done.")
"""
RECORD = "stage.record(ida, jon, PRICE)"
TOKEN = 'stage.create_token(ida, "Pebble", "PBL", 5)'


@pytest.fixture(autouse=True)
def network(monkeypatch, tmp_path):
    found = Network(2)
    monkeypatch.setattr(scenario, "open_client", lambda *place: found)
    monkeypatch.setattr(sys, "path", list(sys.path))
    monkeypatch.chdir(tmp_path)
    Path("mine.py").write_text(SOURCE)
    return found


def change(old, new):
    assert SOURCE.count(old) == 1
    Path("mine.py").write_text(SOURCE.replace(old, new))


def report(capsys, name, *options):
    assert run("scenario", "run", name, "--from", PAYER, "--json", *options) == 0
    return json.loads(capsys.readouterr().out)


def test_file_has_parameters_comparisons_and_copies(capsys):
    assert run("scenario", "list", "mine.py", "--json") == 0
    assert [(each["name"], each["highest"]) for each in json.loads(capsys.readouterr().out)] == [("price", "9")]
    compared = report(capsys, "mine.py", "--compare", "price=2,3", "--load", 1, "--csv", "out.csv", "--chart", "out.svg")
    assert (compared["scenario"], [each["plays"] for each in compared["runs"]]) == ("mine.py", [2, 2])
    assert {"2,coins,Jon,4,0,4,0,0,4", "3,coins,Jon,6,0,6,0,0,6"} <= set(Path("out.csv").read_text().splitlines())
    assert "Scenario mine.py: results by price" in Path("out.svg").read_text()


def test_seed_alone_decides_the_random_choices_and_prints_stay_out_of_the_json(capsys):
    change('return Story([], "Done.")', 'print("playing")\n    return Story([], str(stage.lot.random()))\nprint("loading")')
    first, again, other = (
        report(capsys, path, "--seed", seed)["lesson"] for path, seed in (("mine.py", 1), (Path("mine.py").absolute(), 1), ("mine.py", 2))
    )
    assert first == again != other


def test_payment_that_the_balances_contradict_does_not_add_up(capsys):
    change(RECORD, "stage.record(ida, jon, PRICE - 1)")
    assert run("scenario", "run", "mine.py", "--from", PAYER) == 1
    said = capsys.readouterr()
    assert said.out.splitlines()[-2:] == ["Jon has 1 wei more of coins than the payments say", "adds up: no"]
    assert "stage.record" in said.err


@pytest.mark.long
def test_copy_of_a_built_in_scenario_gives_its_report_and_the_original_ignores_the_project(capsys):
    shutil.copy(art.__file__, "art.py")
    copied = report(capsys, "art.py")
    write_artifact(Path(), "market", ECHO)
    assert report(capsys, "art")["tables"] == copied["tables"]


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("SHARDS = 1", "SHARDS = = 1", ", line 4: SyntaxError: "),
        ("SHARDS = 1", "", ": SHARDS must be the number of shards"),
        ("SHARDS = 1", "SHARDS = 0", ", line 4: SHARDS must be the number of shards"),
        ("def play(", "def run(", ": the scenario needs a function play: write def play(stage, cast)"),
        ("def play(stage, cast)", "def play(stage)", ", line 8: the scenario needs a function play"),
        ("def play(", "async def play(", ", line 8: the scenario needs a function play"),
        ("def cast(", "def check(x): pass\ndef cast(", ", line 6: the scenario needs a function check"),
        ("def cast(", "def check(): raise InvalidParameter('too dear')\ndef cast(", ", line 6: too dear"),
        ("from typing import Annotated", "", ", line 5: NameError: name 'Annotated' is not defined"),
        (', "Price"', "", ", line 5: TypeError: "),
        ("] = COIN", "] = 0.5 * COIN", ", line 5: PRICE is declared in an unsupported way"),
        ('"coins", 0', '0, "coins"', ", line 5: PRICE is declared in an unsupported way"),
        ('return {"ida"', '{"ida"', ", line 6: cast must return the actors"),
        ('actor("Jon")', 'actor("Jon", 1)', ", line 7: the scenario has no shard 1: raise SHARDS"),
        ("pays(jon, PRICE)", "pays(jon, PRICE, shard=1)", ", line 10: the scenario has no shard 1: raise SHARDS"),
        ("pays(jon, PRICE)", "pays(jon, PRIZE)", ", line 10: NameError: name 'PRIZE' is not defined"),
        (RECORD, "stage.record(ida, jon, PRICE / 2)", ", line 11: a payment needs a payer, a payee and an amount"),
        (RECORD, "stage.record(ida, jon, PRICE, jon)", ", line 11: the accounts cover only coins and ERC-20 tokens"),
        (RECORD, f'{TOKEN}.ask("balance")', ", line 11: token has no function 'balance': choose one of "),
        (RECORD, f'{TOKEN}.ask("balanceOf")', ", line 11: balanceOf of token cannot take (): give it (address)"),
        (RECORD, f'{TOKEN}.ask("balanceOf", 1.5)', ", line 11: balanceOf of token cannot take (1.5): give it (address)"),
        (RECORD, f'jon.calls({TOKEN}, "transfer", ida, 1)', ", line 11: the transaction 'transfer of token by Jon' failed on shard 0 ("),
        (RECORD, 'stage.deploy(ida, "market")', ", line 11: the constructor of market cannot take (): give it ("),
        (RECORD, 'stage.deploy(ida, "token", 1)', ", line 11: the constructor of token cannot take (1): give it (string, "),
        ("pays(jon, PRICE)", "pays(jon, 0.5 * COIN)", ", line 10: the transaction 'payment by Ida' cannot carry 5e+17 wei"),
        ('return Story([], "Done.")', "pass", ", line 8: play must return the report"),
        ('Story([], "Done.")', 'Story("Done.", [])', ", line 12: a story takes a list of tables"),
        ("Story([]", 'Story([Table(("a", "b"), [("x",)])]', ", line 12: the row ('x',) does not fit its table"),
        ("Story([]", 'Story([Table(("a",), [(0.5,)])]', ", line 12: the row (0.5,) does not fit its table"),
    ],
)
def test_mistake_gets_one_sentence_with_its_place(capsys, old, new, message):
    change(old, new)
    assert run("scenario", "run", "mine.py", "--from", PAYER) in (1, 2)
    [line] = capsys.readouterr().err.splitlines()
    assert line.startswith(f"error: mine.py{message}")


def test_mistake_in_a_concurrent_copy_has_its_line(capsys):
    change(RECORD, "1 / 0")
    assert run("scenario", "run", "mine.py", "--from", PAYER, "--load", 1) == 1
    assert capsys.readouterr().err == "error: mine.py, line 11: ZeroDivisionError: division by zero\n"


@pytest.mark.parametrize(("name", "advice"), [("mine", "or give a .py file"), ("other.py", "other.py cannot be read")])
def test_unknown_name_gets_one_sentence(capsys, name, advice):
    assert run("scenario", "list", name) in (1, 2)
    assert advice in capsys.readouterr().err
