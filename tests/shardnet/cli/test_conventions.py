"""Rules that hold for all commands and options, and for all text that they print."""

import ast
import csv
import errno
import json
import os
import re
import sqlite3
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from xml.etree import ElementTree

import click
import pytest

from benchmarks.__main__ import main as benchmarks
from benchmarks.load.command import load
from benchmarks.scaling.command import scaling
from benchmarks.scaling.demand_command import demand
from node.config import load_config
from primitives.errors import UserError
from shardnet.cli.main import cli, run_and_exit
from shardnet.cli.staking.economy import show_accounts
from shardnet.cli.steps import print_steps
from shardnet.client.staking.requests import validator_key
from shardnet.client.tracker import ADVICE, Step
from shardnet.cluster.environment import explain_ignored
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options, read_options
from tests.shardnet.beacon_results import parameters_result
from tests.shardnet.cli.fake_rpc import FakeClient
from tests.shardnet.cli.test_commands import Captured, run
from tests.shardnet.staking_results import economy_result, proposal, stakes_result

HOSTILE = "no\x1b]0;title\x07\r\n  0.1 s  included\x9b\u202e"
MALFORMED_URLS = ("localhost", "http://", "http://[::1", "http://127.0.0.1:port", "http://127.0.0.1:99999", "http://a b", "http://a..b")


def commands(command: click.Command = cli, words: tuple[str, ...] = ()) -> Iterator[tuple[tuple[str, ...], click.Command]]:
    yield words, command
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in command.list_commands(context):
            yield from commands(command.get_command(context, name), (*words, name))


def parameters() -> list[tuple[str, click.Parameter]]:
    found = [*commands(), *((("bench",), each) for each in (benchmarks, load, scaling, demand))]
    return [(" ".join([*words, each.opts[0]]), each) for words, command in found for each in command.params]


def failing(error: Exception) -> int:
    """Return the exit code of a command that raises `error`."""

    @click.command()
    def command() -> None:
        raise error

    with pytest.raises(SystemExit) as caught:
        run_and_exit(command, "shardnet", [])
    return caught.value.code


def test_help_groups_commands_and_truncates_no_summary(capsys: Captured) -> None:
    assert run("--help") == 0
    assert re.search(r"^Run a network:\n  start .*\n  stop ", capsys.readouterr().out, re.MULTILINE)
    for words, command in commands():
        if words and isinstance(command, click.Group):
            assert run(*words, "--help") == 0
            assert "..." not in capsys.readouterr().out.partition("Commands:")[2].partition("Example:")[0], words


def test_every_suggestion_of_the_fresh_flag_warns_that_it_deletes_data() -> None:
    root = Path(__file__).parents[3]
    sources = [path.read_text() for package in ("node", "shard", "shardnet") for path in (root / package).rglob("*.py")]
    calls = (node for source in sources if "--fresh" in source for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Call))
    messages = [text for call in calls if "--fresh" in (text := ast.unparse(call)) and not text.startswith("start_command")]
    assert len(messages) > 7
    assert [message for message in messages if not re.search("delete|deletion", message.lower())] == []


def test_value_and_amount_options_are_aliases() -> None:
    found = [(name, set(each.opts)) for name, each in parameters() if {"--value", "--amount"} & set(each.opts)]
    assert len(found) >= 10
    assert [name for name, spellings in found if spellings != {"--value", "--amount"}] == []


@pytest.mark.parametrize("text", ["nan", "-nan", "inf", "-Infinity", "1e999", "1e308"])
def test_numeric_options_reject_non_numbers(text: str) -> None:
    numeric = [(name, each) for name, each in parameters() if re.search("float|integer|coins|duration", each.type.name)]
    assert len(numeric) > 100
    accepted = []
    for name, each in numeric:
        try:
            accepted.append((name, each.type.convert(text, each, None)))
        except click.BadParameter:
            continue
    assert accepted == []


@pytest.mark.parametrize("url", MALFORMED_URLS)
def test_malformed_url_gives_a_one_line_error(url: str, tmp_path: Path, capsys: Captured) -> None:
    from shardnet.apps.http import Peer

    for words in (("balance", "0"), ("status",), ("audit",), ("gov", "list"), ("economy",), ("pay", "list", "--from", "0")):
        assert run(*words, "--rpc", url, "--data-dir", tmp_path) == 2
        assert re.fullmatch(r"error: option --rpc: .* is not a valid JSON-RPC URL: .*\n", capsys.readouterr().err)
    with pytest.raises(UserError, match="is not a valid server URL"):
        Peer(url)


@pytest.mark.parametrize("words", ["up", "dev", "pay serve --from 0", "rollup start", "zk start"])
def test_malformed_host_gives_a_one_line_error(words: str, tmp_path: Path, capsys: Captured, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    assert run(*words.split(), "--host", "a..b") == 2
    assert re.fullmatch(r"error: .*'a\.\.b' is not a host name or address: .*\n", capsys.readouterr().err)


def test_node_config_loads_without_warnings_when_cli_environment_variables_are_set(tmp_path: Path) -> None:
    write_network(tmp_path, Options(nodes=1))
    variables = {each.envvar: getattr(each.type, "choices", ["127.0.0.1"])[0] for _, each in parameters() if each.envvar}
    assert "SHARDNET_KEY" in variables
    assert load_config(Layout(tmp_path).config(0), variables).rpc_port == 8545
    assert explain_ignored(variables) == []


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_network_folder_saved_with_windows_encoding_loads_unchanged(encoding: str, tmp_path: Path) -> None:
    layout, options = Layout(tmp_path), Options(nodes=1)
    write_network(tmp_path, options)

    def read() -> tuple[object, ...]:
        keys = validator_key(tmp_path, 0), validator_key(tmp_path, 0, layout.validator_keys(0))
        return keys, read_options(layout), layout.peer_address(options, 0), load_config(layout.config(0), {})

    before = read()
    for path in (layout.network, layout.genesis, layout.config(0), layout.peer_id(0), layout.validator_keys(0)):
        path.write_text(path.read_text(), encoding, newline="\r\n")
    assert read() == before
    layout.network.unlink()
    assert read() == before


@pytest.mark.parametrize(("name", "value"), [("rpc_port", "8545"), ("nodes", 1.5), ("shards", True), ("listen_host", None), ("rules", "3")])
def test_wrong_type_in_network_json_is_reported_with_its_field(name: str, value: object, tmp_path: Path, capsys: Captured) -> None:
    write_network(tmp_path, Options(nodes=1))
    path = Layout(tmp_path).network
    path.write_text(json.dumps(json.loads(path.read_text()) | {name: value}))
    assert run("down", "--data-dir", tmp_path) == 2
    assert f"{name} in {tmp_path}/network.json has the wrong type: replace {json.dumps(value)} with " in capsys.readouterr().err


def test_every_kind_of_disk_full_error_gives_the_same_message(capsys: Captured) -> None:
    with closing(sqlite3.connect(":memory:")) as database, pytest.raises(sqlite3.OperationalError) as full_database:
        database.executescript("PRAGMA max_page_count = 1; CREATE TABLE t (a)")
    full = OSError(errno.ENOSPC, "No space left on device")
    for error in (full, OSError(errno.EDQUOT, "Disk quota exceeded", "a.json"), ExceptionGroup("tasks", [full]), full_database.value):
        assert failing(error) == 1
        assert re.fullmatch(r"error: the disk is full, so .* cannot be written: free some space.*\n", capsys.readouterr().err)
    with pytest.raises(ExceptionGroup):
        failing(ExceptionGroup("tasks", [full, KeyError("a bug")]))


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has /dev/full")
def test_output_to_a_full_disk_gives_a_one_line_error() -> None:
    with Path("/dev/full").open("w") as full:
        done = subprocess.run([sys.executable, "-m", "shardnet", "--help"], stdout=full, stderr=subprocess.PIPE, text=True, check=False)
    assert done.returncode == 1
    assert re.fullmatch(r"error: the disk is full, .*\n", done.stderr)


def test_up_command_reports_a_full_disk_before_starting_nodes(tmp_path: Path, capsys: Captured, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "statvfs", lambda path: os.statvfs_result((4096, 4096, 2048, 3, 3, 100, 50, 50, 0, 255)))
    monkeypatch.setattr("shardnet.cli.operate.preparing.require_free_ports", lambda options: [])
    monkeypatch.setattr("shardnet.cli.operate.up.start_detached", lambda *arguments: pytest.fail("it started"))
    assert run("up", "--detach", "--nodes", 1, "--data-dir", tmp_path) == 1
    assert capsys.readouterr().err == f"error: the disk is full, so {tmp_path} cannot be written: free some space, then try again\n"


def test_a_full_disk_leaves_no_empty_node_key(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def full(descriptor: int) -> None:
        if not os.path.isdir(descriptor):
            os.ftruncate(descriptor, 0)
            raise OSError(errno.ENOSPC, "No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr(os, "fsync", full)
        assert run("genesis", "--nodes", 1, "--out", tmp_path) == 1
    assert run("genesis", "--nodes", 1, "--out", tmp_path) == 0


def test_terminal_control_characters_are_removed_from_errors_and_progress_lines_and_logs(tmp_path: Path, capsys: Captured) -> None:
    assert failing(UserError(HOSTILE)) == 1
    print_steps([Step(ADVICE, HOSTILE), Step("failed", HOSTILE)], as_json=False)
    write_network(tmp_path, Options(nodes=1))
    Layout(tmp_path).log(0).write_text("a\x1b[2Jb\n")
    assert run("logs", "--data-dir", tmp_path) == 0
    lines = "".join(capsys.readouterr()).removesuffix("\n").split("\n")
    assert [line.isprintable() for line in lines] == [True] * 4


def test_policy_names_are_escaped_in_terminal_csv_and_svg(tmp_path: Path, capsys: Captured) -> None:
    names = {"=1+1": "'=1+1", " @a": "' @a", "-5 %;+1": "'-5 %;'+1", "<é>&\x01\x1b\n": "<é>&   "}
    policies, table, chart = tmp_path / "policies.toml", tmp_path / "out.csv", tmp_path / "out.svg"
    policies.write_text("".join(f"[{json.dumps(name)}]\n" for name in names))
    assert run("economy", "simulate", "--policy", policies, "--years", 1, "--csv", table, "--chart", chart) == 0
    assert capsys.readouterr().out.replace("\n", "").isprintable()
    assert {row["policy"] for row in csv.DictReader(table.read_text("utf-8").splitlines())} == set(names.values())
    assert "<é>&   " in ElementTree.parse(chart).getroot().itertext()


def test_economy_command_shows_exact_amounts_only_if_the_totals_do_not_add_up(capsys: Captured) -> None:
    opening, flow = 1234_567_890_123_456_789_012, 21_049_999_999_999
    flows = [("issuance", None, "treasury", flow)]
    accounts = economy_result(flows=flows, opening={"treasury": opening}, closing={"treasury": opening + flow})
    client = FakeClient({"beacon_getEconomyHistory": lambda *arguments: [accounts]})
    assert show_accounts(client, 1, as_json=False) == 0
    assert re.findall(r"[\d,]+\.\d+", capsys.readouterr().out) == ["0.000021", "1,234.57", "1,234.57"]
    accounts["closing"]["treasury"] = hex(opening + flow + 1)
    assert show_accounts(client, 1, as_json=False) == 1
    assert "1,234.567890123456789012" in capsys.readouterr().out


def test_gov_vote_reports_which_validator_voted_which_way_on_which_proposal(capsys: Captured, monkeypatch: pytest.MonkeyPatch) -> None:
    client = FakeClient(
        {
            "beacon_getParameters": parameters_result,
            "beacon_getStakes": stakes_result,
            "beacon_sendOperation": lambda signed: "0x01",
            "beacon_getStakingOperation": lambda operation: {"done": True, "outcome": "done", "validator": "0x1"},
            "beacon_getProposals": lambda: [proposal(number="0x2", value="0x64", votes="0x1", allVotes="0x4")],
        }
    )
    monkeypatch.setattr("shardnet.cli.staking.gov.open_client", lambda *arguments: client)
    monkeypatch.setattr("shardnet.cli.staking.gov.validator_key", lambda *arguments: b"")
    monkeypatch.setattr("shardnet.client.staking.instructions.sign_instruction", lambda *arguments, **fields: "0x")
    assert run("gov", "vote", "--validator", 1, "--proposal", 2, "--against") == 0
    assert "validator 1 cast its votes against proposal 2; proposal 2: burn_bp = 100; 25 % of all votes" in capsys.readouterr().out
