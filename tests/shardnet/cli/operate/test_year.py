"""The option --epochs-per-year of `up` and `genesis`."""

import json

import pytest
from pydantic import ValidationError

from primitives.economy import EconomyRules
from shardnet.cluster.generation.year import describe_year
from shardnet.cluster.layout import EPOCHS_PER_YEAR, EPOCHS_PER_YEAR_MAX, Layout, Options, require_options
from tests.shardnet.cli.operate.test_keep import files
from tests.shardnet.cli.operate.test_keep import start as start
from tests.shardnet.cli.test_commands import run


def economy(folder):
    return json.loads(Layout(folder).genesis.read_text())["parameters"]["economy"]


def test_default_and_maximum_are_those_of_the_genesis_field():
    assert EconomyRules().year == EPOCHS_PER_YEAR
    EconomyRules(year=EPOCHS_PER_YEAR_MAX)
    with pytest.raises(ValidationError):
        EconomyRules(year=EPOCHS_PER_YEAR_MAX + 1)


def test_year_is_fixed_at_genesis_and_outlasts_fresh(start, tmp_path, capsys):
    folder = tmp_path / "net"
    assert start("--nodes", 1) == 0
    assert economy(folder) == EconomyRules().model_dump()
    assert "year" not in Layout(folder).network.read_text()
    assert [start("--fresh", "--yes", "--epochs-per-year", 9000), start("--fresh", "--yes"), start("--epochs-per-year", 9000)] == [0] * 3
    assert economy(folder) == EconomyRules(year=9000).model_dump()
    assert "year of 9,000 epochs lasts about 6 days" in capsys.readouterr().out
    before = files(folder)
    assert (start("--epochs-per-year", 365), files(folder)) == (2, before)
    assert "created with --epochs-per-year 9000, not 365" in capsys.readouterr().err


def test_machine_of_a_network_reads_the_year_from_its_genesis(tmp_path):
    assert run("genesis", "--out", tmp_path, "--hosts", "a,b", "--rules", 2, "--epochs-per-year", 1) == 0
    assert require_options(Layout(tmp_path / "hosts" / "b")).epochs_per_year == 1


def test_network_without_an_economy_refuses_the_option_until_it_is_replaced(start, tmp_path, capsys):
    layout = Layout(tmp_path / "net")
    assert start("--nodes", 1) == 0
    genesis = json.loads(layout.genesis.read_text())
    del genesis["parameters"]["rules_version"], genesis["parameters"]["economy"]
    layout.genesis.write_text(json.dumps(genesis))
    capsys.readouterr()
    assert [start("--epochs-per-year", 365), start("--keep", "1h")] == [2, 0]
    printed = capsys.readouterr()
    assert "created with rules that have no economy" in printed.err
    assert "economy's year" not in printed.out
    assert start("--fresh", "--yes") == 0
    assert "year of 365 epochs" in capsys.readouterr().out


@pytest.mark.parametrize("bad", ["0", "100001", "365d"])
def test_bad_year_is_refused_before_anything_is_written(start, tmp_path, capsys, bad):
    assert [start("--epochs-per-year", bad), run("genesis", "--out", tmp_path / "net", "--epochs-per-year", bad)] == [2, 2]
    assert ["--epochs-per-year" in line for line in capsys.readouterr().err.splitlines()] == [True, True]
    assert not (tmp_path / "net").exists()


@pytest.mark.parametrize(
    ("options", "lasts"),
    [
        (Options(), "6 hours if the chains are busy, and 30 hours if they are idle: "),
        (Options(epochs_per_year=100_000), "69 days if the chains are busy, and 347 days if"),
        (Options(epochs_per_year=1, epoch_length=4, block_time_ms=250, idle_block_time_ms=250), "1 second"),
    ],
)
def test_year_is_described_in_real_time(options, lasts):
    (line,) = describe_year(options)
    assert f"lasts about {lasts}" in line
