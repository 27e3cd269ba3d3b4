"""The search for node processes, and the explanations for an unresponsive node and for a port in use."""

import os
import re
import socket
import subprocess
import sys
from pathlib import Path
from unittest.mock import Mock

import psutil
import pytest
from click.testing import CliRunner

from node.executors.process_table import family_of
from primitives.errors import StartupRefused
from shardnet.cli.operate.network import down
from shardnet.cluster import processes
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options
from shardnet.cluster.processes import explain_unresponsive, find_nodes, require_free_ports


@pytest.mark.parametrize(
    ("running", "told"),
    [
        ({}, r"start the network with \S*shardnet start --data-dir \S+$"),
        ({0: 71}, r"node 1 is not running, restart it with \S*shardnet node --config \S+/node-1/node.toml$"),
        ({0: 71, 1: 72}, r"node 1 \(process 72\) does not answer, .* busy: see \S*shardnet logs --node 1 --data-dir \S+$"),
    ],
)
def test_explanation_for_an_unresponsive_node_depends_on_its_process_state(running: dict[int, int], told: str, tmp_path: Path) -> None:
    layout = Layout(tmp_path)
    layout.config(1).parent.mkdir()
    layout.config(1).touch()
    assert re.match(told, explain_unresponsive(layout, running, 1))


def test_explanation_for_an_unresponsive_node_says_that_its_files_were_deleted(tmp_path: Path) -> None:
    assert re.match("the files of node 1 were deleted; ", explain_unresponsive(Layout(tmp_path), {0: 71}, 1))


@pytest.mark.parametrize("error", [psutil.AccessDenied(), OSError(), RuntimeError(), SystemError()], ids=lambda error: type(error).__name__)
@pytest.mark.parametrize("method", ["_init", "cmdline", "ppid"])
def test_unreadable_process_hides_no_node(method, error, tmp_path, monkeypatch):
    original = getattr(psutil.Process, method)

    def fail_for_our_parent(process, *arguments, **options):
        result = original(process, *arguments, **options)
        if process.pid == os.getppid():
            raise error
        return result

    layout = Layout(tmp_path)
    command = [sys.executable, "-c", "import sys; print(flush=True); sys.stdin.read()", "shardnet", "node", "--config", layout.config(1)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as node:
        node.stdout.readline()
        monkeypatch.setattr(psutil.Process, method, fail_for_our_parent)
        assert find_nodes(layout, Options(nodes=2, shards=1)) == {1: node.pid}
        assert node.pid in [process.pid for process in family_of(os.getpid())]
        # On macOS, `children` fails with the error of any process.
        monkeypatch.setattr(psutil.Process, "children", Mock(side_effect=error))
        assert node.pid in [process.pid for process in family_of(os.getpid())]


@pytest.mark.network
@pytest.mark.parametrize(
    ("config", "told"),
    [
        (None, rf"stop process {os.getpid()} \(\S+\), which holds it"),
        ("net/node-0/node.toml", r"stop the network in \S+/net with \S*shardnet stop --data-dir \S+/net"),
        ("alone/node-0/node.toml", rf"stop process {os.getpid()}, a node of \S+/alone, which holds it"),
    ],
    ids=["a stranger", "a network of ours", "a node of no network"],
)
def test_port_in_use_error_identifies_its_holder(config: str | None, told: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    write_network(tmp_path / "net", Options(nodes=1, shards=1))
    monkeypatch.setattr(processes, "_config_of", lambda words, process: None if config is None else str(tmp_path / config))
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        with pytest.raises(StartupRefused, match=rf"is in use: {told}, or choose another with --rpc-port"):
            require_free_ports(Options(nodes=1, shards=1, rpc_port=taken.getsockname()[1]))


@pytest.mark.network
@pytest.mark.parametrize("config", [None, "other/node-0/node.toml"], ids=["a stranger", "another network"])
def test_down_names_another_network_on_the_ports_of_a_stopped_one(config, tmp_path, monkeypatch):
    monkeypatch.setattr(processes, "_config_of", lambda words, process: config and str(tmp_path / config))
    with socket.create_server(("127.0.0.1", 0)) as taken:
        for name in ("stopped", "other"):
            write_network(tmp_path / name, Options(nodes=1, shards=1, rpc_port=taken.getsockname()[1]))
        result = CliRunner().invoke(down, ["--data-dir", str(tmp_path / "stopped")])
    assert (result.exit_code, result.stdout) == (0, f"no network runs on {tmp_path / 'stopped'}\n")
    assert bool(re.search(r"stop --data-dir \S+/other$", result.stderr)) == (config is not None)
