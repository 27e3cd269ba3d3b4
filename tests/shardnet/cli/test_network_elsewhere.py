"""Commands in a folder without a network name the network that runs in another folder, and never use it unasked."""

import pytest

from shardnet.cli import other_network
from shardnet.client.rpc import Client
from shardnet.cluster.generation.files import write_network
from tests.e2e.harness import make_options, run_command
from tests.shardnet.cli.test_commands import port_flags, run
from tests.shardnet.cli.test_other_networks import COMMANDS

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.network]


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    """Yield the folder and the options of a real network."""
    folder = tmp_path_factory.mktemp("elsewhere") / "net"
    options = make_options(nodes=1)
    try:
        done = run_command("start", "--nodes", "1", "--data-dir", str(folder), *map(str, port_flags(options)))
        assert done.returncode == 0, done.stderr
        yield folder, options
    finally:
        run_command("stop", "--data-dir", str(folder))


@pytest.mark.parametrize("command", [*COMMANDS, "logs", "prune --keep 1h", "pool list", "stop", "down"])
def test_command_names_the_network_on_the_default_port(command, network, tmp_path, monkeypatch, capsys):
    folder, options = network
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(other_network, "DEFAULT_PORT", options.rpc_port)
    monkeypatch.setattr(Client, "__init__", lambda *_, **__: pytest.fail("the command connected to a network"))
    assert run(*command.split()) == 2
    error = capsys.readouterr().err
    assert f"but the one in {folder} is running on port {options.rpc_port}" in error
    assert error.endswith(f"{'shardnet stop' if command in ('stop', 'down') else 'add'} --data-dir {folder}\n")


def test_mistyped_folder_gets_no_advice_to_use_another_network(network, tmp_path, monkeypatch, capsys):
    folder, options = network
    monkeypatch.setattr(other_network, "DEFAULT_PORT", options.rpc_port)
    assert run("stop", "--data-dir", tmp_path / "typo") == 2
    assert str(folder) not in capsys.readouterr().err


def test_command_on_a_stopped_network_names_the_one_that_took_its_port(network, tmp_path, capsys):
    folder, options = network
    write_network(tmp_path, options)
    assert run("status", "--data-dir", tmp_path) == 2
    assert f"use that network with --data-dir {folder}, or stop " in capsys.readouterr().err


def test_dev_names_the_network_that_holds_its_port(network):
    folder, options = network
    done = run_command("dev", "--port", str(options.rpc_port))
    assert done.returncode == 2
    assert f"the port is in use by the network in {folder}: stop it with " in done.stderr
    assert f"shardnet stop --data-dir {folder}, choose another port with --port" in done.stderr
