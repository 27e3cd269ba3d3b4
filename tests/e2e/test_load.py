"""The load generator on a network of one node: transactions of every kind, on two shards and between them."""

import json
from pathlib import Path

import pytest

from benchmarks.load.signing import TOKEN_UNITS, VALUE_WEI
from shard.contracts.artefacts import artefact
from tests.e2e.harness import make_options, run_command, running, wait_for

TRANSACTIONS = 600
SECONDS_MAX = 240.0


@pytest.mark.e2e
def test_load_generator_gets_every_kind_of_transaction_mined(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    words = f"bench load --kind mix --shards 2 --cross 10% --transactions {TRANSACTIONS} --senders 20 --json"
    ended = run_command(*words.split(), seconds=SECONDS_MAX)
    assert ended.returncode == 0, ended.stderr
    told = json.loads(ended.stdout)
    assert told["mined_transactions"] == told["transactions"] == TRANSACTIONS, told
    assert told["failed_transactions"] == told["refused_transactions"] == told["lost_transactions"] == 0
    assert told["credited_transactions"] == told["crossing_transactions"] == TRANSACTIONS // 10
    assert told["network_cpu_us_per_transaction"] > 0
    assert 0 < told["latest_p50_seconds"] <= told["finalized_p50_seconds"]
    assert told["latest_p50_seconds"] < told["credited_p50_seconds"]
    assert list(tmp_path.iterdir()) == [], "the network's folder is gone"


@pytest.mark.e2e
def test_swap_benchmark_compares_throughput_between_shard_counts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    words = "bench load --kind swap --pool kit --shards 1,2 --pairs 1 --transactions 40 --senders 4 --block-time 0.5 --json"
    ended = run_command(*words.split(), seconds=SECONDS_MAX)
    assert ended.returncode == 0, ended.stderr
    told = json.loads(ended.stdout)
    one, two = told["networks"]
    assert (told["pool"], one["shards"], two["shards"], one["median_ratio"]) == ("kit", 1, 2, 1)
    (first,), (second,) = one["runs"], two["runs"]
    assert first["mined_transactions"] == second["mined_transactions"] == 40
    assert two["median_ratio"] == pytest.approx(second["steady_per_second"] / first["steady_per_second"], abs=0.01)


@pytest.mark.e2e
def test_every_run_on_one_network_pays_new_receivers_and_reports_its_tenths(tmp_path: Path) -> None:
    with running(tmp_path / "network", make_options(nodes=1, shards=1, hardfork="amsterdam")) as cluster:
        words = f"bench load --kind mix --new-receivers --transactions 80 --senders 4 --rpc {cluster.options.url(0)} --json"
        for _ in range(2):
            ended = run_command(*words.split(), seconds=SECONDS_MAX)
            assert ended.returncode == 0, ended.stderr
            told = json.loads(ended.stdout)
            assert told["mined_transactions"] == 80, told
            assert told["tenths"]["first_tenth_transactions"] == told["tenths"]["last_tenth_transactions"] == 8
            assert told["tenths"]["last_to_first_cpu"] is told["peak_memory_mb"] is None
        # Under Amsterdam, coins and tokens emit the same event.
        topic = "0x" + artefact("token").topic("Transfer").hex()
        logs = cluster.client().call("eth_getLogs", {"fromBlock": "0x0", "topics": [topic]})
        assert len({log["topics"][2] for log in logs if int(log["data"], 16) in (VALUE_WEI, TOKEN_UNITS)}) == 160


@pytest.mark.e2e
def test_fresh_network_reports_the_cpu_time_of_its_tenths_and_its_memory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    words = "bench load --new-receivers --transactions 4000 --senders 20 --block-time 0.5 --json"
    ended = run_command(*words.split(), seconds=SECONDS_MAX)
    assert ended.returncode == 0, ended.stderr
    told = json.loads(ended.stdout)
    tenths = told["tenths"]
    assert (told["mined_transactions"], tenths["first_tenth_transactions"], tenths["last_tenth_transactions"]) == (4000, 400, 400)
    assert tenths["first_tenth_blocks"] + told["steady_blocks"] + tenths["last_tenth_blocks"] == told["blocks"]
    assert 0 < tenths["first_tenth_cpu_us"] + tenths["last_tenth_cpu_us"] < 10 * told["network_cpu_us_per_transaction"]
    assert told["peak_memory_mb"] > 50


@pytest.mark.e2e
@pytest.mark.release
@pytest.mark.parametrize("profile", ["game", "drop"])
def test_load_profile_produces_placement_advice(tmp_path: Path, profile: str) -> None:
    with running(tmp_path / "network", make_options(nodes=1, epoch_length=10)) as cluster:
        words = ("bench", "load", "--profile", profile, "--rpc", cluster.options.url(0), "--transactions", "150", "--rate", "30")
        ended = run_command(*words, seconds=SECONDS_MAX)
        assert ended.returncode == 0, ended.stderr
        moves = wait_for("advice", lambda: cluster.client().call("shard_advisePlacement")["moves"] or None)
        assert int(moves[0]["target"], 16) == 0


@pytest.mark.e2e
def test_load_on_several_running_nodes_is_mined(tmp_path: Path) -> None:
    with running(tmp_path / "network", make_options(nodes=2)) as cluster:
        nodes = [f"--rpc={cluster.options.url(node)}" for node in range(2)]
        ended = run_command("bench", "load", *nodes, "--cross=10%", "--transactions=200", "--senders=8", "--json", seconds=SECONDS_MAX)
        assert ended.returncode == 0, ended.stderr
        assert json.loads(ended.stdout)["mined_transactions"] == 200
