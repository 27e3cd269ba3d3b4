"""Suggested commands work as typed from the user's current folder."""

import sys
from pathlib import Path

import pytest

from shardnet.client.hints import CommandTarget, node_command, own_command


@pytest.fixture
def program(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A `shardnet` in a virtual environment of the working folder, and none in PATH."""
    path = tmp_path / ".venv" / "bin" / "shardnet"
    path.parent.mkdir(parents=True)
    path.touch(mode=0o755)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", "/nowhere")
    monkeypatch.setattr(sys, "argv", [".venv/bin/shardnet"])
    return path


def test_suggested_command_uses_the_path_that_started_the_program(program: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert own_command("up") == ".venv/bin/shardnet up"
    monkeypatch.setattr(sys, "argv", [str(program)])
    assert own_command("up") == ".venv/bin/shardnet up"
    (elsewhere := tmp_path / "elsewhere").mkdir()
    monkeypatch.chdir(elsewhere)
    assert own_command("up") == f"{program} up"


def test_suggested_command_is_the_bare_name_when_it_is_on_path(program: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(program.parent))
    monkeypatch.setattr(sys, "argv", [str(program)])
    assert own_command("down") == "shardnet down"


def test_command_suggested_by_a_subprocess_uses_the_shardnet_executable_of_its_venv(program: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "argv", ["/some/where/supervisor.py"])
    monkeypatch.setattr(sys, "executable", str(program.with_name("python")))
    assert own_command("logs") == ".venv/bin/shardnet logs"
    program.unlink()
    assert own_command("logs") == "shardnet logs"


def test_suggested_command_includes_data_dir_unless_it_is_the_default(program: Path) -> None:
    assert own_command("up", Path(".shardnet")).endswith("shardnet up")
    assert own_command("up", Path("x/y")).endswith("shardnet up --data-dir x/y")
    assert own_command("up", Path(".shardnet").absolute()).endswith("shardnet up")
    assert own_command("up", Path("my net")).endswith("shardnet up --data-dir 'my net'")


def test_suggested_command_repeats_the_users_network_options(program: Path) -> None:
    assert CommandTarget().command("audit").endswith("shardnet audit")
    assert CommandTarget(Path("../one"), node=2).command("faucet 0x1").endswith("shardnet faucet 0x1 --node 2 --data-dir ../one")
    assert CommandTarget(Path("../one"), node=2).status.endswith("shardnet status --data-dir ../one"), "status has no --node"
    assert CommandTarget(Path("../one")).growth.endswith("status --data-dir ../one shows whether the chains grow")
    there = CommandTarget(Path("../one"), 2, "http://10.0.0.1:8545/shard/1")
    assert there.command("faucet 0x1").endswith("shardnet faucet 0x1 --rpc http://10.0.0.1:8545/shard/1")
    assert there.growth.startswith("http://10.0.0.1:8545/health ")


def test_suggested_node_command_quotes_its_config_path(program: Path) -> None:
    assert node_command(Path("my net/node-0/node.toml")) == ".venv/bin/shardnet node --config 'my net/node-0/node.toml'"


@pytest.mark.parametrize(("folder", "word"), [("Mobile Documents (1)", "'Mobile Documents (1)/shardnet'"), (".", "./shardnet")])
def test_suggested_program_is_one_word_that_the_shell_finds(folder: str, word: str, program: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    Path(folder).mkdir(exist_ok=True)
    monkeypatch.setattr(sys, "argv", [str(program.rename(Path(folder, "shardnet")))])
    assert own_command("up") == f"{word} up"


def test_suggested_command_quotes_what_only_zsh_expands(program: Path) -> None:
    assert own_command("up", Path("=net")).endswith(" --data-dir '=net'")
    assert CommandTarget(url="http://[::1]:8545").status.endswith(" --rpc 'http://[::1]:8545'")
