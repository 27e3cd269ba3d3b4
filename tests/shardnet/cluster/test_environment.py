"""The environment variables that reach the nodes of a local network, and the warnings about the others."""

import subprocess
import sys
from pathlib import Path

import pytest

from shardnet.cli.operate.up import up
from shardnet.cluster.environment import PER_NODE, SHARED, explain_ignored, node_environment, shared_variables
from shardnet.cluster.layout import Layout
from shardnet.cluster.processes import environment_of, start_node


def test_no_setting_reaches_a_node_through_the_environment() -> None:
    shared = {f"SHARDNET_{name.upper()}": "x" for name in SHARED}
    own = {f"SHARDNET_{name.upper()}": "x" for name in PER_NODE}
    assert node_environment(shared | own | {"HOME": "/root", "SHARDNET_VYPER": "x"}) == {"HOME": "/root"}
    assert shared_variables(shared | own | {"KEEP": "1h"}) == shared
    assert explain_ignored(shared | {"SHARDNET_VYPER": "x", "SHARDNET_LISTEN_HOST": "::1"}) == []


def test_ignored_environment_variables_get_a_warning_with_advice() -> None:
    own, unknown = explain_ignored({"SHARDNET_RPC_PORT": "1", "SHARDNET_PEERS": "[]", "SHARDNET_ALOWED_HOSTS": "a"})
    assert own.startswith("SHARDNET_PEERS, SHARDNET_RPC_PORT ignored: each node needs its own value, use the options of shardnet start")
    assert unknown == "SHARDNET_ALOWED_HOSTS ignored: there is no such setting, correct the name or unset it"


def test_up_command_reads_its_listen_host_from_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SHARDNET_LISTEN_HOST", "127.0.0.2")
    assert up.make_context("up", []).params["listen_host"] == "127.0.0.2"


def test_restarted_node_keeps_its_original_environment(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    layout = Layout(tmp_path)
    layout.node(0).mkdir()
    monkeypatch.setenv("SHARDNET_ALLOWED_HOSTS", "a.example")
    with subprocess.Popen([sys.executable, "-c", "print(flush=True); input()"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as first:
        assert first.stdout is not None
        first.stdout.readline()  # a process that was just started may not have its environment yet
        before = environment_of(first.pid)
    monkeypatch.delenv("SHARDNET_ALLOWED_HOSTS")
    assert before is not None
    given: list[dict[str, str]] = []
    monkeypatch.setattr(subprocess, "Popen", lambda *words, env, **options: given.append(env))
    start_node(layout, 0, before)
    start_node(layout, 0)
    assert [environment.get("SHARDNET_ALLOWED_HOSTS") for environment in given] == ["a.example", None]


def test_url_in_place_of_a_host_name_gets_a_warning():
    (warning,) = explain_ignored({"SHARDNET_ALLOWED_HOSTS": "rpc.example.org, https://testnet.example.org"})
    assert warning.startswith("https://testnet.example.org in SHARDNET_ALLOWED_HOSTS ignored: write only the host name")
