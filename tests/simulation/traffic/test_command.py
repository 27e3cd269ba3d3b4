"""`shardnet simulate --traffic`: its options, its output and its files."""

import csv
import json
import re
import shlex
import signal
from collections import Counter
from importlib.metadata import version
from pathlib import Path
from xml.etree import ElementTree

import pytest

from primitives.errors import InvalidConfig
from shardnet.cli.main import main
from shardnet.cli.verify.simulate import simulate as simulate_command
from shardnet.cli.verify.traffic import command, workers
from shardnet.cli.verify.traffic.files import COLUMNS, claim_folder
from shardnet.cli.verify.traffic.machine import Machine
from shardnet.cli.verify.traffic.report import MEANINGS
from shardnet.simulator.traffic.bottleneck import Limit

GUIDE = (Path(__file__).parents[3] / "docs/guide/measuring-sharding.md").read_text()
REFERENCE = (Path(__file__).parents[3] / "docs/reference/replays.md").read_text()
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
    monkeypatch.setattr(command, "this_machine", lambda: Machine(cores=2, free_bytes=10**8))
    Path("=1+<b>&\x1b.csv").write_text(TRACE)
    Path("homes-2.csv").write_text("".join(f"0x{n:040x},{n // 20}\n" for n in range(40)))
    options = "--traffic '=1+<b>&\x1b.csv' --homes homes-{shards}.csv --delay 5 --out results"
    code, output, progress = simulate(f"{options} --compare-shards 1,2")
    assert code == 0
    assert "replayed 100% on 1 shard, 100% on 2 shards" in progress
    assert progress.index("only 100 MB is free") < progress.index("replayed")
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
def test_run_names_the_settings_that_did_not_do_what_they_seem_to(simulate):
    Path("homes.csv").write_text("".join(f"0x{n:040x},0\n" for n in range(41)))
    output = simulate("--traffic transactions.csv --nodes 1 --delay 100 --homes homes.csv")[1]
    assert "--delay and --bandwidth had no effect" in output
    assert "gave no account to 1 of them" in output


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
        ("--traffic uniform --shards 1,2", "use --compare-shards"),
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


NO_SETTINGS = {"--out", "--json", "--compare-shards"}
"""The options that change no run."""
UNITS = ("", "_ms", "_mbit", "_seconds", "_gwei", "_percent")


def column_of(flag):
    name = flag.removeprefix("--").replace("-", "_")
    return next((name + unit for unit in UNITS if name + unit in COLUMNS["summary.csv"]), None)


def test_every_option_has_a_column_in_the_summary_unless_a_replay_refuses_it(simulate):
    for option in simulate_command.params:
        flag = option.opts[0]
        if flag not in NO_SETTINGS and column_of(flag) is None:
            value = "" if option.is_flag else option.default
            assert f"{flag} does not apply" in simulate(f"--traffic missing.csv {flag} {value}")[2]


@pytest.mark.long
@pytest.mark.parametrize(
    "options",
    [
        "--traffic uniform --transactions 5 --shards 1 --seats 5 --persona lagger@1 --faults light --cross 30 --skew 0.5 --delay 7 "
        "--bandwidth 90.5 --rate 37.5 --block-time 0.7 --gas-limit 4321000 --epoch-length 50 --fee-cap 2.5 --hold-base-fee",
        "--traffic transactions.csv --transactions 5 --shards 1 --nodes 1 --rules 4 --messages-per-block 77 --homes homes.csv --skip 3 "
        "--without-mints",
    ],
    ids=["generated", "file"],
)
def test_summary_and_json_name_the_value_of_each_option(simulate, options):
    (run,) = json.loads(simulate(f"{options} --json --out results")[1])["runs"]
    (row,) = table("results/summary.csv")
    for flag, value in re.findall(r"(--\S+) ?([^- ]\S*)?", f"--seed 1 {options}"):
        assert row[column_of(flag)] == str(run[column_of(flag)]).lower() == (value or "true")
    assert [key for key in run if key != "violations"] == list(row)
    assert row["shardnet_version"] == version("shardnet")
    assert row["rules"] in ("3", "4", "5")


HEADERS_OF_0_7_0 = {
    "summary.csv": "shards,nodes,transactions,arrived,failed,unfinished,crossing_percent,seconds,per_second,wait_mean_seconds,"
    "wait_p50_seconds,wait_p95_seconds,wait_p99_seconds,gas_used,busiest_over_mean,peak_base_fee_wei,held_back,resent,limited_by,digest,"
    "traffic,homes",
    "transactions.csv": "shards,row,from,to,source,destination,status,sent_ms,confirmed_ms,finalized_ms,credited_ms,block,credit_block,"
    "gas,credit_gas,fee_wei",
    "blocks.csv": "shards,shard,number,confirmed_ms,gas_used,beacon_gas,size_bytes,base_fee_wei,pooled,messages_sent,messages_delivered,"
    "transactions",
}


@pytest.mark.parametrize(("name", "header"), HEADERS_OF_0_7_0.items(), ids=HEADERS_OF_0_7_0)
def test_table_of_an_earlier_release_may_be_replaced_unless_somebody_has_changed_its_columns(tmp_path, name, header):
    (tmp_path / name).write_text(f"{header}\n1,2\n")
    with claim_folder(tmp_path, Path("uniform")):
        pass
    for changed in (f"{header},my_notes", header.rpartition(",")[0]):
        (tmp_path / name).write_text(f"{changed}\n1,2\n")
        with pytest.raises(InvalidConfig), claim_folder(tmp_path, Path("uniform")):
            pass


@pytest.fixture
def ctrl_c_after_one_shard(monkeypatch):
    """Replay in this process, and press Ctrl-C in the first run on several shards. Press it again while the files are written."""
    replay = workers.replay
    write_files = command.write_files

    def perform(runs, _):
        for plan in runs._plans:
            runs._note(plan, workers._replay(plan, lambda _: None))

    monkeypatch.setattr(workers.Runs, "perform", perform)
    monkeypatch.setattr(workers, "replay", lambda plan, report: signal.raise_signal(signal.SIGINT) if plan.shards > 1 else replay(plan))
    monkeypatch.setattr(command, "write_files", lambda *given: signal.raise_signal(signal.SIGINT) or write_files(*given))
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    yield
    signal.signal(signal.SIGINT, before)


@pytest.mark.long
def test_ctrl_c_keeps_the_runs_that_have_ended_and_otherwise_the_earlier_results(simulate, ctrl_c_after_one_shard):
    options = "--traffic transactions.csv --nodes 1 --out results --json --compare-shards"
    code, output, error = simulate(f"{options} 1,2,4")
    report = json.loads(output)
    assert (code, [run["shards"] for run in report["runs"]], report["missing_shards"]) == (1, [1], [2, 4])
    assert error.endswith(f"error: {report['error']}\n")
    assert "--compare-shards 2,4" in error
    assert [row["arrived"] for row in table("results/summary.csv")] == ["40"]

    saved = {path: path.read_bytes() for path in Path("results").iterdir()}
    code, output, _ = simulate(f"{options} 2,4")
    assert (code, json.loads(output)) == (1, {"error": "interrupted before it finished"})
    assert {path: path.read_bytes() for path in Path("results").iterdir()} == saved


def test_run_without_memory_ends_with_one_sentence(simulate, monkeypatch):
    def replay(*_):
        raise MemoryError

    monkeypatch.setattr(workers, "replay", replay)
    code, _, error = simulate("--traffic transactions.csv")
    assert (code, error) == (1, "error: the run on 2 shards ran out of memory: lower --transactions or --nodes\n")


@pytest.mark.long
def test_run_that_needs_a_held_base_fee_says_so_first_and_fills_its_blocks_with_it(simulate):
    options = "--traffic uniform --transactions 400 --shards 1 --nodes 1 --gas-limit 1050000 --fee-cap 1 --out results"
    _, output, error = simulate(options)
    assert re.fullmatch("warning: on 1 shard, the base fee will exceed --fee-cap after about 150 .*: add --hold-base-fee\n", error)
    assert re.search("fee cap: .* --hold-base-fee", output)

    code, output, error = simulate(f"{options} --hold-base-fee")
    assert (code, error) == (0, "")
    assert "a base fee held at or below 1 gwei" in output
    blocks = table("results/blocks.csv")
    assert [block["transactions"] for block in blocks] == ["50"] * 8
    assert max(int(block["base_fee_wei"]) for block in blocks) == 10**9


@pytest.mark.parametrize(
    ("options", "remedy"),
    [
        ("transactions.csv", "Use a file with more rows"),
        ("transactions.csv --transactions 50", "Use a file with more rows"),
        ("transactions.csv --transactions 5", "Raise --transactions"),
        ("uniform --transactions 5", "Raise --transactions"),
    ],
)
def test_short_run_advises_more_transactions_only_if_the_file_may_have_them(simulate, options, remedy):
    assert f"too short for a queue to form. {remedy}, or lower" in simulate(f"--shards 1 --nodes 1 --traffic {options}")[1]


def test_manual_explains_every_column_and_every_limit():
    assert [column for columns in COLUMNS.values() for column in columns if f"`{column}`" not in REFERENCE] == []
    assert [limit for limit in Limit if f"\n|{limit}|" not in REFERENCE or limit not in MEANINGS] == []


@pytest.mark.release
def test_first_run_of_the_guide_prints_what_the_guide_shows(simulate):
    options, shown = re.search(r"```sh\nshardnet simulate --seed 1 (.*)\n```\n\n```text\n([^`]*)```", GUIDE).groups()
    assert simulate(options)[:2] == (0, shown)
