"""Behaviour common to all commands, and the checks that they make before acting."""

import json
import os
import re
import signal
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from shardnet.cli.main import main
from shardnet.client.hints import own_command
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options, read_options
from shardnet.cluster.supervisor import lock_folder
from tests.shardnet.cluster.support import reserved_options, running_node

COMMANDS = (
    "init", "dev", "deploy", "call", "trace", "adapter", "jobs", "start", "stop", "up", "down", "status", "can-stop", "upgrade", "logs",
    "pool", "prune", "backup", "restore", "genesis", "node", "send", "faucet", "balance", "token", "pay", "bridge", "rollup", "zk",
    "placement", "stake", "gov", "economy", "scenario", "audit", "verify-receipt", "chaos", "fault", "simulate", "bench",
)  # fmt: skip
GROUPS = {"pool": ["list"], "pay": ["list"], "bridge": ["status"], "rollup": ["status"], "zk": ["status"], "scenario": ["run"]}
"""Command groups, each with one of its subcommands, because only those have options."""
Captured = pytest.CaptureFixture[str]


def run(*arguments: object) -> int:
    with pytest.raises(SystemExit) as caught:
        main([str(argument) for argument in arguments])
    code = caught.value.code
    assert isinstance(code, int)
    return code


def port_flags(options: Options) -> tuple[object, ...]:
    return "--rpc-port", options.rpc_port, "--p2p-port", options.p2p_port, "--metrics-port", options.metrics_port


def test_help_lists_every_command(capsys: Captured) -> None:
    assert run("--help") == 0
    listed = re.findall(r"^  ([a-z][a-z-]*)  ", capsys.readouterr().out, re.MULTILINE)
    assert tuple(listed) == COMMANDS


@pytest.mark.parametrize("command", COMMANDS)
def test_every_command_has_an_example_and_a_json_option(command: str, capsys: Captured) -> None:
    words = [command, *GROUPS.get(command, ())]
    assert run(*words, "--help") == 0
    shown = capsys.readouterr().out
    assert f"Example: shardnet {' '.join(words)}" in shown
    assert "--json" in shown


@pytest.mark.parametrize("command", ["deploy", "mint", "send", "balance"])
def test_every_token_command_has_an_example_and_a_json_option(command: str, capsys: Captured) -> None:
    assert run("token", command, "--help") == 0
    shown = capsys.readouterr().out
    assert f"Example: shardnet token {command}" in shown
    assert "--json" in shown


TOKEN = "0x" + "5a" * 20


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        (("deploy", "--from", "0", "--symbol", "TOOLONGER"), "choose a shorter one"),
        (("send", TOKEN, "--from", "0", "--to", "1", "--amount", "0", "--to-shard", "1"), "the amount is 0"),
        (("send", TOKEN, "--from", "0", "--to", "1", "--amount", "1", "--to-shard", "0"), "name another shard"),
        (("send", TOKEN, "--from", "0", "--to", "1", "--to-shard", "1"), "give either --amount for a token or --id"),
        (("mint", TOKEN, "--from", "0", "--to", "1", "--uri", "x" * 257), "choose a shorter one"),
        (("balance", "0x5a", "0"), "is not an address"),
    ],
)
def test_token_commands_reject_invalid_arguments(arguments: tuple[str, ...], words: str, capsys: Captured) -> None:
    assert run("token", *arguments) == 2
    assert words in capsys.readouterr().err


def test_cli_selects_the_fast_keccak_backend() -> None:
    code = "import os; os.environ.pop('ETH_HASH_BACKEND', None); import shardnet.cli.main; print(os.environ['ETH_HASH_BACKEND'])"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout.strip() == ("pysha3" if sys.platform == "linux" else "pycryptodome")


@pytest.mark.parametrize(
    ("words", "told"),
    [
        ("sent", r"no such command 'sent'\. Did you mean 'send'\?"),
        ("chaos kil", r"no such command 'kil'\. Did you mean 'kill'\?"),
        ("up --gas-limt 3", r"no such option '--gas-limt'\. Did you mean '--gas-limit'\?"),
        ("send", r"missing option '--from'"),
        ("send --from 0 --to 1 --value=-1", r"invalid value for '--value' / '--amount': -1 coins cannot be sent: write 0, or a number .*"),
        ("bridge send --to 1 --amount nan", r"invalid value for .*: nan coins cannot be sent: write a positive number below .*"),
        ("up --engine quick", r"invalid value for '--engine': 'quick' is not .*"),
        ("dev -f http://127.0.0.1:1@latest", r"BLOCK in --fork-url URL@BLOCK is invalid: .*"),
    ],
)
def test_usage_error_is_one_line_with_exit_code_2(words: str, told: str, capsys: Captured) -> None:
    assert run(*words.split()) == 2
    assert re.fullmatch(rf"error: {told} \(see \S*shardnet .*--help\)\n", capsys.readouterr().err)


def test_cli_without_a_command_shows_help(capsys: Captured) -> None:
    assert run() == 2
    assert "Run a network:" in capsys.readouterr().err


def test_down_in_the_wrong_folder_says_how_to_stop_a_network_or_dev(tmp_path, monkeypatch, capsys) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("shardnet.cli.named_accounts.find_dev", lambda: "http://127.0.0.1:1")
    assert run("down") == 2
    note, error = capsys.readouterr().err.splitlines()
    assert note == "shardnet dev keeps running at http://127.0.0.1:1: stop it with Ctrl-C in its terminal"
    assert "run this command in the folder where you started the network" in error


@pytest.mark.parametrize("words", ["pool list", "can-stop --node 0", "status", "balance 0"])
def test_command_without_a_network_suggests_dev_only_if_it_looks_for_dev(words, tmp_path, monkeypatch, capsys) -> None:
    monkeypatch.chdir(tmp_path)
    searches = []
    monkeypatch.setattr("shardnet.cli.named_accounts.find_dev", lambda: searches.append("dev"))
    assert run(*words.split()) == 2
    error = capsys.readouterr().err
    assert "there is no network in" in error
    assert (own_command("dev") in error) == bool(searches)


def test_json_error_on_a_closed_stdout_causes_no_traceback(tmp_path: Path) -> None:
    reading, writing = os.pipe()
    os.close(reading)
    words = [sys.executable, "-m", "shardnet", "status", "--json", "--data-dir", str(tmp_path)]
    done = subprocess.run(words, stdout=writing, stderr=subprocess.PIPE, text=True, check=False)
    os.close(writing)
    assert done.returncode == 1
    assert re.fullmatch(r"error: there is no network in .*\n", done.stderr)


def test_json_option_prints_errors_as_json(tmp_path: Path, capsys: Captured) -> None:
    assert run("status", "--json", "--data-dir", tmp_path / "none") == 2
    assert "no network in" in json.loads(capsys.readouterr().out)["error"]


@pytest.mark.parametrize("command", ["status", "logs", "audit"])
def test_command_without_a_network_suggests_shardnet_start(command: str, tmp_path: Path, capsys: Captured) -> None:
    assert run(command, "--data-dir", tmp_path) == 2
    error = capsys.readouterr().err
    assert error.count("\n") == 1
    assert re.search(r"start one with \S*shardnet start --data-dir", error)


def test_genesis_lists_the_files_that_it_wrote(tmp_path: Path, capsys: Captured) -> None:
    assert run("genesis", "--out", tmp_path / "net", "--nodes", 2, "--shards", 1, "--block-time", 0.5, "--json") == 0
    written = json.loads(capsys.readouterr().out)
    assert [Path(path).exists() for path in written["configurations"]] == [True, True]
    options = read_options(Layout(tmp_path / "net"))
    assert options == Options(nodes=2, shards=1, block_time_ms=500, storage="compact").resolved()
    assert run("genesis", "--out", tmp_path / "net") == 2


def test_genesis_command_reports_the_probability_of_sampling_a_corrupted_committee(tmp_path: Path, capsys: Captured) -> None:
    assert run("genesis", "--out", tmp_path / "one", "--nodes", 8, "--committees", "sampled", "--json") == 0
    assert json.loads(capsys.readouterr().out)["bad_committee_chances"] == [0, 0.428571]
    assert run("genesis", "--out", tmp_path / "two", "--nodes", 8, "--committees", "everyone") == 0
    assert "odds per full draw" not in capsys.readouterr().out


@pytest.mark.parametrize(("committees", "verdict", "chance"), [("sampled", "possible", 1), ("wide", "impossible", 0)])
def test_genesis_command_says_whether_a_crosslink_can_be_forged(
    committees: str, verdict: str, chance: int, tmp_path: Path, capsys: Captured
) -> None:
    network = ("--nodes", 2, "--validators-per-node", 5, "--shards", 3, "--committees", committees)
    assert run("genesis", "--out", tmp_path / "text", *network) == 0
    assert f"\na forged crosslink is {verdict}" in capsys.readouterr().out
    assert run("genesis", "--out", tmp_path / "json", *network, "--json") == 0
    assert json.loads(capsys.readouterr().out)["forged_crosslink_chance_per_day"] == chance


@pytest.mark.parametrize(
    ("words", "told"),
    [
        (("--hosts", "10.0.0.1,10.0.0.256"), "'10.0.0.256' is not a host name or address"),
        (("--hosts", "10.0.0.1:9000,b:9000"), "list hosts without ports"),
        (("--hosts", "::1,b:9000"), "'b:9000' is not a host name"),
        (("--hosts", "a,b", "--nodes", 3), "names 2 hosts for 3 nodes"),
        (("--listen-host", "300.1.1.1"), "option --listen-host: '300.1.1.1' is not"),
        (("--gas-limit", 5), "must be 1000000 to 1099511627776, not 5"),
        (("--epochs-per-year", 525600), "must be 1 to 100000, not 525600"),
        (("--epochs-per-year", "100,000"), "write it without commas"),
        (("--block-time", "1,5"), "write it without commas"),
        (("--image", "shardnet:1.0"), "no effect without --kubernetes"),
    ],
)
def test_genesis_rejects_an_invalid_option_with_a_one_line_error(
    words: tuple[object, ...], told: str, tmp_path: Path, capsys: Captured
) -> None:
    assert run("genesis", "--out", tmp_path / "net", *words) == 2
    error = capsys.readouterr().err
    assert told in error
    assert error.count("\n") == 1
    assert not (tmp_path / "net").exists()


def test_genesis_warns_about_test_accounts_on_a_public_interface(tmp_path: Path, capsys: Captured) -> None:
    assert run("genesis", "--out", tmp_path / "near", "--nodes", 1) == 0
    assert "warning" not in capsys.readouterr().err
    assert run("genesis", "--out", tmp_path / "far", "--nodes", 1, "--listen-host", "0.0.0.0") == 0
    assert "test accounts are public" in capsys.readouterr().err


def test_invalid_node_config_exits_2_and_names_the_field(tmp_path: Path, capsys: Captured) -> None:
    write_network(tmp_path, Options(nodes=1))
    config = Layout(tmp_path).config(0)
    config.write_text("rpc_prot = 1\n" + config.read_text())
    assert run("node", "--config", config) == 2
    assert "'rpc_prot'" in capsys.readouterr().err


def test_invalid_genesis_exits_2_and_names_the_field(tmp_path: Path, capsys: Captured) -> None:
    write_network(tmp_path, Options(nodes=1))
    text = (tmp_path / "genesis.json").read_text()
    first = json.loads(text)["accounts"][0]["address"]
    (tmp_path / "genesis.json").write_text(text.replace(first, f"0x{0x5A01:040x}"))
    assert run("node", "--config", Layout(tmp_path).config(0)) == 2
    assert "'accounts.0.address'" in capsys.readouterr().err


def test_up_command_rejects_options_that_differ_from_the_existing_genesis(tmp_path: Path, capsys: Captured) -> None:
    write_network(tmp_path, Options(nodes=1))
    assert run("up", "--data-dir", tmp_path, "--nodes", 2) == 2
    assert "--nodes 1, not 2" in capsys.readouterr().err
    assert run("up", "--data-dir", tmp_path, "--committees", "sampled") == 2
    assert "--committees everyone, not sampled" in capsys.readouterr().err


def test_up_command_asks_for_confirmation_before_deleting_a_network(tmp_path: Path, capsys: Captured) -> None:
    write_network(tmp_path, Options(nodes=1))
    before = (tmp_path / "genesis.json").read_bytes()
    ports = port_flags(reserved_options(nodes=1))
    assert run("up", "--data-dir", tmp_path, "--fresh", "--nodes", 1, *ports) == 2
    assert "--yes" in capsys.readouterr().err
    assert (tmp_path / "genesis.json").read_bytes() == before


@pytest.mark.network
def test_up_deletes_nothing_when_it_cannot_start(tmp_path: Path, capsys: Captured) -> None:
    write_network(tmp_path, Options(nodes=1))
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        port = taken.getsockname()[1]
        assert run("up", "--data-dir", tmp_path, "--nodes", 1, "--shards", 1, "--rpc-port", port, "--fresh", "--yes") == 2
    assert f"port {port}" in capsys.readouterr().err
    assert (tmp_path / "genesis.json").exists()


@pytest.mark.network
@pytest.mark.parametrize("option", ["--rpc-port", "--p2p-port", "--metrics-port"])
def test_up_refuses_ports_in_use(option: str, tmp_path: Path, capsys: Captured) -> None:
    ports = port_flags(reserved_options(nodes=1, shards=1))
    port = ports[ports.index(option) + 1]
    with socket.create_server(("127.0.0.1", port)):
        assert run("up", "--data-dir", tmp_path, "--nodes", 1, "--shards", 1, *ports) == 2
    error = capsys.readouterr().err
    assert f"port {port}" in error
    assert option in error
    assert not list(tmp_path.glob("node-*/node.[lo]*"))


def test_up_command_refuses_the_folder_of_a_running_network(tmp_path: Path, capsys: Captured) -> None:
    write_network(tmp_path, Options(nodes=1))
    with lock_folder(Layout(tmp_path)):
        assert run("up", "--data-dir", tmp_path) == 2
    assert "shardnet stop" in capsys.readouterr().err


def test_logs_command_prints_the_last_lines_of_each_node(tmp_path: Path, capsys: Captured) -> None:
    write_network(tmp_path, Options(nodes=2))
    assert run("logs", "--data-dir", tmp_path) == 2
    for index in range(2):
        Layout(tmp_path).log(index).write_text("".join(f"line {i} of {index}\n" for i in range(9)))
    capsys.readouterr()
    assert run("logs", "--data-dir", tmp_path, "-n", 2) == 0
    assert capsys.readouterr().out == "node 0 | line 7 of 0\nnode 0 | line 8 of 0\nnode 1 | line 7 of 1\nnode 1 | line 8 of 1\n"
    assert run("logs", "--data-dir", tmp_path, "--node", 1, "-n", 1, "--json") == 0
    assert json.loads(capsys.readouterr().out) == {"node": 1, "line": "line 8 of 1"}
    said = {"time": "2026-01-01T00:00:00.000Z", "level": "info", "logger": "shardnet.chain", "event": "block_final", "height": 7}
    Layout(tmp_path).log(1).write_text(json.dumps(said) + "\n")
    assert run("logs", "--data-dir", tmp_path, "--node", 1, "-n", 1, "--json") == 0
    assert json.loads(capsys.readouterr().out) == {"node": 1, "line": said}
    assert run("logs", "--data-dir", tmp_path, "--node", 2) == 2


def test_down_succeeds_on_a_stopped_network(tmp_path: Path, capsys: Captured) -> None:
    write_network(tmp_path, Options(nodes=1))
    assert run("down", "--data-dir", tmp_path, "--json") == 0
    assert json.loads(capsys.readouterr().out) == {"was_running": False, "forced": []}


def test_call_suggests_the_syntax_for_a_key_file(capsys: Captured) -> None:
    assert run("call", "--from", "k.key", "--to", "1", "name()") == 2
    assert "write @FILE" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("arguments", "why"),
    [
        (("--from", "12", "--to", "1"), "'--from': 12 is neither a private key"),
        (("--from", "ff" * 32, "--to", "1"), "'--from': this is neither a private key"),
        (("--from", "k.key", "--to", "1"), "to read the key from a file, write @FILE"),
        (("--from", "0", "--to", "0x12"), "not an address"),
        (("--from", "0", "--to", "1", "--value", "1e-19"), "cannot be sent"),
        (("--from", "0", "--to", "1", "--value=-1"), "cannot be sent"),
        (("--from", "0", "--to", "1", "--value", "much"), "not a number"),
        (("--from", "0", "--to", "1", "--data", "0xzz"), "not hexadecimal"),
        (("--from", "0", "--to", "1", "--value", "1", "--to-shard", "1", "--data", "0x00"), "--data"),
        (("--from", "0", "--to", "1", "--to-shard", "1"), "--value"),
    ],
)
def test_send_command_rejects_invalid_arguments(arguments: tuple[str, ...], why: str, capsys: Captured) -> None:
    assert run("send", *arguments, "--rpc", "http://127.0.0.1:9") == 2
    assert why in capsys.readouterr().err


def test_send_command_never_prints_a_rejected_private_key(capsys: Captured) -> None:
    secret = "ab" * 31
    assert run("send", "--from", secret, "--to", "1") == 2
    assert secret not in "".join(capsys.readouterr())


def test_genesis_reports_an_uncreatable_folder_without_a_traceback(tmp_path: Path, capsys: Captured) -> None:
    (tmp_path / "file").write_text("")
    assert run("genesis", "--out", tmp_path / "file" / "net") == 1
    error = capsys.readouterr().err
    assert str(tmp_path / "file") in error
    assert "Traceback" not in error


def test_commands_explain_an_unreachable_or_invalid_rpc_url(tmp_path: Path, capsys: Captured) -> None:
    folder = tmp_path / "network"
    write_network(folder, Options(nodes=1))
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        assert run("balance", "0", "--rpc", f"http://127.0.0.1:{unused.getsockname()[1]}") == 1
    assert re.search(r"does not answer \(connection refused\): the status command shows the addresses", capsys.readouterr().err)
    for command, option in (("balance", "--rpc"), ("audit", "--rpc"), ("status", "--observer")):
        assert run(*((command, "0") if command == "balance" else (command,)), option, "foo", "--data-dir", folder) == 2
        assert f"error: option {option}: foo is not a valid JSON-RPC URL: write http://HOST:PORT" in capsys.readouterr().err


@pytest.mark.network
def test_commands_on_a_stopped_network_suggest_shardnet_start(tmp_path: Path, capsys: Captured, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "executable", "/nowhere/python")
    hint = f"start the network with shardnet start --data-dir {tmp_path}"
    write_network(tmp_path, reserved_options(nodes=1, shards=1))
    assert run("status", "--data-dir", tmp_path, "--json") == 1
    told = json.loads(capsys.readouterr().out)
    assert (told["supervisor"]["state"], told["nodes"][0]["answers"]) == ("stopped", False)
    assert (told["verdict"], told["error"].endswith(hint)) == ("not healthy", True)
    for command in (("status",), ("balance", "0"), ("audit",), ("send", "--from", "0", "--to", "1")):
        assert run(*command, "--data-dir", tmp_path) == 1
        assert hint in capsys.readouterr().err


@pytest.mark.network
def test_status_shows_which_shards_a_node_hosts(tmp_path: Path, capsys: Captured) -> None:
    options = reserved_options(nodes=1, shards=2)
    write_network(tmp_path, options)
    with running_node(Layout(tmp_path), options, behaviour="partial"):
        assert run("status", "--data-dir", tmp_path) == 0
        assert "shard 0 epoch 4 view 9; shard 1 is on other nodes; beacon epoch 4 view 5" in capsys.readouterr().out
        assert run("status", "--data-dir", tmp_path, "--json") == 0
        assert [chain["is_here"] for chain in json.loads(capsys.readouterr().out)["nodes"][0]["chains"]] == [True, False, True]


@pytest.mark.network
def test_status_explains_how_to_restart_a_stopped_node(tmp_path: Path, capsys: Captured, monkeypatch: pytest.MonkeyPatch) -> None:
    options = reserved_options(nodes=2, shards=1)
    write_network(tmp_path, options)
    with running_node(Layout(tmp_path), options) as process:
        monkeypatch.setattr("shardnet.cli.operate.status.find_nodes", lambda layout, options: {0: process.pid})
        assert run("status", "--data-dir", tmp_path) == 1
        told = capsys.readouterr().out
        assert re.search(r"^node 1 is not running, restart it with \S+ node --config \S+/node-1/node.toml$", told, re.M)
        assert f"node 0  process {process.pid}  {options.url(0)}  shard 0 epoch 4 view 9" in told
        assert run("status", "--data-dir", tmp_path, "--json") == 1
        report = json.loads(capsys.readouterr().out)
        assert report["verdict"] == "not healthy"
        first, second = report["nodes"]
        assert first["problem"] is None
        assert "node-1/node.toml" in second["problem"]


@pytest.mark.network
def test_up_command_leaves_no_new_folder_when_a_port_is_in_use(tmp_path: Path, capsys: Captured) -> None:
    options = reserved_options(nodes=1)
    with socket.create_server(("127.0.0.1", options.metrics_port)):
        folder = tmp_path / "deep" / "network"
        start = ("up", "--data-dir", folder, "--nodes", 1, *port_flags(options))
        assert run(*start) == 2
        assert not folder.exists()
        folder.mkdir(parents=True)
        assert run(*start) == 2
        assert folder.exists()
    assert "--metrics-port" in capsys.readouterr().err


def test_out_of_range_value_error_names_the_option(capsys: Captured) -> None:
    assert run("up", "--nodes", 0) == 2
    assert "error: option --nodes: must be 1 to 100, not 0" in capsys.readouterr().err


def test_bench_rejects_an_unknown_benchmark_and_lists_the_known_ones() -> None:
    ended = subprocess.run([sys.executable, "-m", "shardnet", "bench", "nope"], capture_output=True, text=True, check=False)
    assert ended.returncode == 2
    assert re.match(r"error: .*'nope' is not one of .*'engines', .*shardnet bench --help\)\n", ended.stderr)


@pytest.mark.parametrize(
    ("words", "told"),
    [
        ("fault drop --channel 0-1", "option --channel: '0-1' is not a channel"),
        ("fault drop --channel 0:7", "option --channel: '0:7' is not a channel"),
        ("fault drop --channel 0:1 --match foo", "option --match: foo is not a valid filter"),
        ("fault drop --channel 0:1 --delay 1s", "option --delay: `shardnet fault drop` has no delay"),
        ("fault delay --channel 0:1 --delay 2m", "option --delay: the delay is over 60s"),
        ("fault drop --channel 0:1 --node 9", "has nodes 0 to 3"),
        ("chaos partition banana", "'banana' is not a list of node groups"),
        ("chaos partition 0,1/2", "does not partition nodes 0 to 3"),
        ("chaos slow 0 --delay 2m", "option --delay: the delay is over 60s"),
    ],
)
def test_chaos_and_fault_commands_reject_invalid_arguments(
    words: str, told: str, tmp_path: Path, capsys: Captured, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_network(tmp_path, Options())
    monkeypatch.setattr("shardnet.cli.verify.chaos.finalized_heights", lambda layout, options: [1, 1, 1])
    assert run(*words.split(), "--data-dir", tmp_path) == 2
    assert told in capsys.readouterr().err


INTERRUPTED_IMPORT = """
import os, signal, sys
# whoever runs the tests may have had interrupts ignored, which is inherited
signal.signal(signal.SIGINT, signal.default_int_handler)
class Finder:
    def find_spec(self, name, path, target=None):
        if name == sys.argv[1]:
            os.kill(os.getpid(), signal.SIGINT)
sys.meta_path.insert(0, Finder())
from shardnet.cli.main import main
main(["status"])
"""


def test_interrupt_during_imports_prints_no_traceback() -> None:
    for module, code, said in (
        ("click", -signal.SIGINT, ""),
        ("shardnet.cli.operate.status", 1, "\nerror: interrupted before it finished\n"),
    ):
        done = subprocess.run([sys.executable, "-c", INTERRUPTED_IMPORT, module], capture_output=True, text=True, check=False)
        assert (done.returncode, done.stderr) == (code, said)


def test_interrupt_during_the_imports_of_bench_prints_no_traceback() -> None:
    code = INTERRUPTED_IMPORT.partition("from shardnet")[0] + "import runpy; runpy.run_module('benchmarks', run_name='__main__')"
    done = subprocess.run([sys.executable, "-c", code, "click"], cwd=Path(__file__).parents[3], capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (-signal.SIGINT, "")


def test_sigint_handler_is_restored_after_imports() -> None:
    for before in ("default_int_handler", "SIG_IGN"):
        code = f"import signal; signal.signal(signal.SIGINT, signal.{before}); import shardnet.cli.main; "
        code += f"print(signal.getsignal(signal.SIGINT) is signal.{before})"
        assert subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout == "True\n"
