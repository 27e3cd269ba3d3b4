"""The load command: option checks, finding anvil, and a full comparison with a fake anvil on both sides."""

import json
import os
import sys
from pathlib import Path

import pytest

from benchmarks.load import command
from benchmarks.load.anvil import find_anvil, running_anvil
from benchmarks.load.command import load
from benchmarks.load.networks import fresh_anvil
from benchmarks.load.request import Request
from benchmarks.load.target import running_network
from primitives.errors import InvalidConfig, UserError
from shardnet.cli.main import run_and_exit
from tests.benchmarks.load.standin import install

Captured = pytest.CaptureFixture[str]


def run(*arguments: object) -> int:
    with pytest.raises(SystemExit) as caught:
        run_and_exit(load, "shardnet bench load", [str(argument) for argument in arguments])
    assert isinstance(caught.value.code, int)
    return caught.value.code


@pytest.mark.parametrize(
    ("words", "told"),
    [
        ("--cross 10% --shards 1", "option --cross: there is no other shard to send to: use --shards 2 or more"),
        ("--cross 101%", "write a whole number from 0% to 100%"),
        ("--against anvil --cross 10%", "option --against: anvil does not support multiple shards: leave out --shards and --cross"),
        ("--rpc http://127.0.0.1:1 --nodes 4", "option --nodes: this option does not apply to a running network"),
        ("--rpc http://127.0.0.1:1 --against anvil", "option --against: this option does not apply to a running network"),
        ("--rpc http://127.0.0.1:1 --hardfork osaka", "option --hardfork: this option does not apply to a running network"),
        ("--against anvil --hardfork amsterdam", "option --against: anvil runs this load under Osaka"),
        ("--against geth", "option --against: geth is not a program: name anvil, a hard fork, or the path of a shardnet command"),
        ("--shards 1,2 --against osaka", "option --against: a run makes only one comparison"),
        ("--senders 1", "--senders"),
        ("--shards 1,17", "17 is not in the range"),
        ("--shards 1,", "is not a valid integer"),
        ("--shards 2,2", "repeats a number: name each once"),
        ("--shards 1,2 --against anvil", "option --against: anvil does not support multiple shards"),
        ("--shards 1,2 --cross 10%", "option --cross: there is no other shard to send to"),
        ("--shards 1,2 --rpc http://127.0.0.1:1", "option --shards: shard counts cannot be compared on a running network"),
        ("--pool kit", "option --pool: only swaps use a pool: add --kind swap"),
        ("--new-receivers --kind swap", "option --new-receivers: a swap has no receiver"),
        ("--new-receivers --cross 10%", "option --new-receivers: this option measures only transfers within a shard"),
        ("--tenths --cross 10%", "option --tenths: this option measures only transfers within a shard"),
    ],
)
def test_invalid_options_exit_with_code_2_and_an_error_message(words: str, told: str, capsys: Captured) -> None:
    assert run(*words.split()) == 2
    assert told in capsys.readouterr().err


@pytest.mark.parametrize(
    ("words", "count"),
    [
        ("", 40_000),
        ("--against anvil --kind erc20", 100_000),
        ("--shards 1,2", 150_000),
        ("--against anvil --transactions 40000", 40_000),
        ("--against anvil --new-receivers", 200_000),
    ],
)
def test_comparisons_send_more_transactions_by_default(words: str, count: int, monkeypatch: pytest.MonkeyPatch, capsys: Captured) -> None:
    def measure(requests: list[Request], *_: object) -> None:
        raise UserError(f"would send {requests[0].workload.transactions}.")

    monkeypatch.setattr(command, "find_anvil", str)
    monkeypatch.setattr(command, "measure", measure)
    assert run(*words.split()) == 1
    assert f"would send {count}." in capsys.readouterr().err


@pytest.mark.parametrize(
    ("against", "name", "started"), [("osaka", "osaka", ("osaka",)), (sys.executable, "other", ("amsterdam", (sys.executable,)))]
)
def test_other_side_differs_only_in_its_fork_or_command(against: str, name: str, started: tuple, monkeypatch: pytest.MonkeyPatch) -> None:
    def measure(requests: list[Request], other: tuple, pairs: int) -> None:
        assert (requests[0].settings.hardfork, other[0], other[1]()) == ("amsterdam", name, started)
        assert requests[0].workload.prices.has_state_gas
        raise UserError("compared")

    monkeypatch.setattr(os, "environ", dict(os.environ))
    monkeypatch.setattr(command, "fresh_shardnet", lambda settings, *rest: (settings.hardfork, *rest))
    monkeypatch.setattr(command, "measure", measure)
    assert run("--hardfork", "amsterdam", "--against", against) == 1


def test_anvil_is_found_on_the_path_or_in_node_modules(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(tmp_path / "empty"))
    below = tmp_path / "project" / "folder"
    below.mkdir(parents=True)
    with pytest.raises(UserError, match="npm install --no-save @foundry-rs/anvil"):
        find_anvil(below)
    place = tmp_path / "project" / "node_modules" / ".bin"
    place.mkdir(parents=True)
    program = install(place)
    assert find_anvil(below) == program
    (tmp_path / "bin").mkdir()
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    assert find_anvil(below) == program, "nothing is on the path yet"
    preferred = install(tmp_path / "bin")
    assert find_anvil(below) == preferred


def test_anvil_that_fails_to_start_reports_its_error_output(tmp_path: Path) -> None:
    program = tmp_path / "anvil"
    program.write_text("#!/bin/sh\necho starting; echo no such option >&2; exit 2\n")
    program.chmod(0o755)
    with pytest.raises(UserError, match="anvil does not start: no such option"), running_anvil(str(program), 1, 1.0, 10**9, tmp_path):
        pass


@pytest.mark.network
def test_load_benchmark_refuses_a_network_with_an_unexpected_chain_id_or_shard_count(tmp_path: Path) -> None:
    with running_anvil(install(tmp_path), 31_337, 1.0, 10**9, tmp_path) as target:
        url = target.url(0)
        with pytest.raises(InvalidConfig, match="has chain id 31337, not 735700: add --chain-id 31337 to spend coins on that chain"):
            running_network(url, 735_700, 1)
        with pytest.raises(InvalidConfig, match="has fewer than 2 shards: use --shards 1 or less"):
            running_network(url, 31_337, 2)
        assert running_network(url, 31_337, 1).is_shardnet is False


@pytest.mark.network
def test_comparison_with_anvil_reports_all_transactions_mined_on_both_sides(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: Captured
) -> None:
    program = install(tmp_path)
    monkeypatch.setenv("PATH", os.pathsep.join([str(tmp_path), os.environ["PATH"]]))
    monkeypatch.setattr(command, "fresh_shardnet", lambda settings: fresh_anvil(settings, program))
    assert run("--against", "anvil", "--pairs", 1, "--transactions", 300, "--senders", 10, "--block-time", 0.2, "--json") == 0
    told = json.loads(capsys.readouterr().out)
    (pair,) = told["pairs"]
    assert told["median_ratio"] == pair["ratio"] > 0
    for side in ("shardnet", "anvil"):
        assert pair[side]["mined_transactions"] == pair[side]["transactions"] == 300
        assert pair[side]["lost_transactions"] == pair[side]["failed_transactions"] == 0
        assert pair[side]["network_cpu_us_per_transaction"] >= 0
        assert pair[side]["finalized_p50_seconds"] is None
