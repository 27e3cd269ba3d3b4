"""`shardnet simulate --traffic`: its options, its output and its files."""

import csv
import json
import re
import shlex
from collections import Counter
from pathlib import Path
from xml.etree import ElementTree

import pytest

from shardnet.cli.main import main
from shardnet.cli.verify.traffic import workers
from shardnet.cli.verify.traffic.files import COLUMNS
from shardnet.cli.verify.traffic.report import MEANINGS
from shardnet.simulator.traffic.bottleneck import Limit

GUIDE = (Path(__file__).parents[3] / "docs/guide/measuring-sharding.md").read_text()
TRACE = "from,to\n" + "".join(f"0x{n:040x},0x{n + 1:040x}\n" for n in range(40))


@pytest.fixture
def simulate(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("transactions.csv").write_text(TRACE)

    def run(options):
        with pytest.raises(SystemExit) as ended:
            main(["simulate", "--seed", "1", *shlex.split(options)])
        return ended.value.code, *capsys.readouterr()

    return run


def table(name):
    return list(csv.DictReader(Path(name).read_text().splitlines()))


@pytest.mark.long
def test_comparison_writes_files_that_agree_with_each_other_and_with_a_single_run(simulate, monkeypatch):
    monkeypatch.setattr(workers, "PROGRESS_SECONDS", 0)
    monkeypatch.setattr("shardnet.cli.verify.traffic.command.BYTES_PER_COPY", 10**12)
    Path("=1+<b>&\x1b.csv").write_text(TRACE)
    Path("homes-2.csv").write_text("".join(f"0x{n:040x},{n // 20}\n" for n in range(40)))
    options = "--traffic '=1+<b>&\x1b.csv' --homes homes-{shards}.csv --delay 5 --out results"
    code, output, progress = simulate(f"{options} --compare-shards 1,2")
    assert code == 0
    assert "replayed 100% on 1 shard, 100% on 2 shards" in progress
    assert "more than is free" in progress
    assert "placed 40 accounts, and the hash 1." in output
    for text in (output, " ".join(ElementTree.parse("results/chart.svg").getroot().itertext())):
        assert "40 transactions of =1+<b>& .csv" in text
        assert "The network had a delay of 5 ms." in text
        assert "Processors are not modelled" in text
        assert "Calls are replayed as transfers" in text
    one, two = table("results/summary.csv")
    assert (one["crossing_percent"], two["crossing_percent"], two["nodes"], two["traffic"]) == ("0.0", "5.0", "8", "'=1+<b>& .csv")
    rows = table("results/transactions.csv")
    gas = Counter()
    for row in rows:
        gas[row["shards"], row["source"], row["block"]] += int(row["gas"])
        gas[row["shards"], row["destination"], row["credit_block"]] += int(row["credit_gas"])
    assert gas == Counter({(row["shards"], row["shard"], row["number"]): int(row["gas_used"]) for row in table("results/blocks.csv")})

    _, output, _ = simulate(f"{options} --shards 2 --json")
    assert json.loads(output)["runs"][0]["digest"] == two["digest"]
    assert table("results/transactions.csv") == rows[40:]


@pytest.mark.long
def test_run_under_rules_4_pays_their_gas_and_names_the_option_that_limited_it(simulate):
    code, output, _ = simulate("--traffic transactions.csv --nodes 1 --rules 4 --messages-per-block 5 --out results")
    assert code == 0
    assert "A block may send 5 messages: raise --messages-per-block." in output
    assert "The network had version 4 of the rules, up to 5 messages per block." in output
    gas = sorted(int(row["gas"]) + int(row["credit_gas"]) for row in table("results/transactions.csv"))
    assert 39_000 < gas[len(gas) // 2] <= 40_000


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--rate 5", "add --traffic"),
        ("--traffic uniform --views 5", "--views does not apply"),
        ("--traffic uniform --shards 2 --compare-shards 1,2", "--shards conflicts"),
        ("--traffic uniform --nodes 4 --seats 4", "--nodes conflicts"),
        ("--traffic uniform --cross 5% --homes x", "--cross conflicts"),
        ("--traffic uniform --compare-shards 2,4 --homes x", "needs its own file"),
        ("--traffic transactions.csv --skew 1", "generated traffic only"),
        ("--traffic missing.csv", "cannot be read"),
        ("--traffic transactions.csv --out .", "would replace the traffic"),
        ("--traffic uniform --out .", "not an earlier result"),
    ],
)
def test_options_that_would_be_ignored_or_lose_a_file_are_refused(simulate, options, message):
    code, _, error = simulate(options)
    assert (code, error.count("\n")) == (2, 1)
    assert message in error
    assert Path("transactions.csv").read_text() == TRACE


def test_guide_explains_every_column_and_every_limit():
    assert [column for columns in COLUMNS.values() for column in columns if f"`{column}`" not in GUIDE] == []
    assert [limit for limit in Limit if f"\n|{limit}|" not in GUIDE or limit not in MEANINGS] == []


@pytest.mark.release
def test_first_run_of_the_guide_prints_what_the_guide_shows(simulate):
    options, shown = re.search(r"```sh\nshardnet simulate --seed 1 (.*)\n```\n\n```text\n([^`]*)```", GUIDE).groups()
    assert simulate(options)[:2] == (0, shown)
