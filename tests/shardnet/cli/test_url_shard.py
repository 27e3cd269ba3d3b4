"""Without its shard option, every command takes the shard of its --rpc URL."""

import json

import click
import pytest

from shardnet.cli.options import SHARD
from shardnet.client.rpc import Client
from tests.shardnet.cli.test_commands import run
from tests.shardnet.cli.test_conventions import commands
from tests.shardnet.dev.support import RECEIVER, running
from tests.shardnet.network_results import network_result

SECOND_SHARDS = ("to_shard", "home")
"""Options for another shard than the one on which the command's account acts."""
REQUIRED = {"key|index": "0", "address": "0x" + "11" * 20, "contract": "0x" + "11" * 20}
NODE = "http://127.0.0.1:1"
SHARD_1_PORT = "http://127.0.0.1:2"
NETWORK = network_result(chain_ids=(1, 2))
COMMANDS = {
    " ".join(words): (command, option)
    for words, command in commands()
    for option in command.params
    if (option.type is SHARD or "shard" in option.name.split("_")) and option.name not in SECOND_SHARDS
    if any(each.name == "rpc" for each in command.params)
}


@pytest.fixture
def node(monkeypatch):
    """Simulate a fork of chain 1 with two shards."""

    def post(client, path, body):
        results = {"shard_getNetwork": NETWORK, "eth_chainId": "0x2" if client.url.startswith(SHARD_1_PORT) else "0x1"}
        return json.dumps([{"id": each["id"], "result": results[each["method"]]} for each in json.loads(body)]).encode()

    monkeypatch.setattr(Client, "_post", post)


@pytest.fixture
def parse(node, capsys, monkeypatch, tmp_path):
    """Return a function that parses a command line, and returns its shard and what it has printed to stderr."""
    monkeypatch.chdir(tmp_path)

    def parsed(name, *words):
        command, option = COMMANDS[name]
        for each in filter(lambda each: each.required, command.params):
            words += (*each.opts[: isinstance(each, click.Option)], REQUIRED.get(each.type.name, "1"))
        shard = command.make_context(name, list(words)).params[option.name]
        output, error = capsys.readouterr()
        assert not output
        return shard, error

    return parsed


@pytest.mark.parametrize("url", [f"{NODE}/shard/1", SHARD_1_PORT])
@pytest.mark.parametrize("name", COMMANDS)
def test_command_takes_the_shard_of_its_url(name, url, parse):
    flag = COMMANDS[name][1].opts[0]
    assert parse(name, "--rpc", NODE) == (None if name == "deploy" else 0, "")
    assert parse(name, "--rpc", url) == (1, "")
    assert parse(name, flag, "0", "--rpc", url) == parse(name, "--rpc", url, flag, "0") == (0, "")


@pytest.mark.parametrize(
    ("url", "shard"),
    [
        (f"{NODE}/team/key/shard/1/?token=shard/0", 1),
        (f"{SHARD_1_PORT}/shard/0", 0),
        (f"{SHARD_1_PORT}/beacon", 0),
        (f"{SHARD_1_PORT}/prefix", 1),
        (f"{NODE}/shard/1/prefix", 0),
        (f"{NODE}/?next=/shard/1", 0),
    ],
)
def test_path_outranks_the_port(url, shard, parse, tmp_path):
    (tmp_path / "url").write_text(url)
    assert parse("faucet", "--rpc", url) == parse("faucet", "--rpc", "@url") == (shard, "")


def test_deploy_takes_shard_0_only_from_a_path(parse):
    assert [parse("deploy", "--rpc", NODE + path)[0] for path in ("/shard/0", "/", "/beacon")] == [0, None, None]


def test_failed_lookup_never_falls_back_to_shard_0(monkeypatch, capsys):
    requests = []

    def post(client, path, body):
        requests.append(body)
        raise ConnectionResetError

    monkeypatch.setattr(Client, "_post", post)
    assert run("faucet", "0x" + RECEIVER.hex(), "--rpc", SHARD_1_PORT) == 1
    assert ("does not answer" in capsys.readouterr().err, len(requests)) == (True, 1)
    assert run("send", "--from", 0, "--to", 1, "--gas", 1, "--rpc", SHARD_1_PORT) == 2


def test_commands_act_on_the_shard_of_a_real_url(capsys):
    address = "0x" + RECEIVER.hex()
    with running() as dev:
        url = dev.url + "/shard/1"
        dev("anvil_setCode", address, "0x465f5260205ff3", shard=1)
        assert run("send", "--from", 0, "--to", address, "--value", 1, "--rpc", url) == 0
        assert run("faucet", address, "--rpc", url) == 0
        assert (dev.balance(RECEIVER), dev.balance(RECEIVER, 1)) == (0, 101 * 10**18)
        capsys.readouterr()
        assert run("call", address, "id()(uint256)", "--rpc", url) == 0
        assert capsys.readouterr().out == f"{dev.info['shards'][1]['chainId']}\n"
        assert run("faucet", address, "--rpc", dev.url + "/beacon") == 0
        assert dev.balance(RECEIVER) == 100 * 10**18
        assert run("faucet", address, "--rpc", dev.url + "/shard/5") != 0
        assert "there is no shard 5" in capsys.readouterr().err
