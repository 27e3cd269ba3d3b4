"""`bench load` with --rpc for several nodes."""

from types import SimpleNamespace

import pytest

from benchmarks.load import command, funding, target
from benchmarks.load.command import load
from benchmarks.load.request import make_requests
from primitives.dev_accounts import FAUCET_ACCOUNT
from primitives.errors import InvalidConfig
from shardnet.client.rpc import CallRefused

A, B, C, FOREIGN, ANVIL = (f"http://{name}.invalid" for name in ("a", "b", "c", "foreign", "anvil"))
HOSTED = {A: {0}, B: {0, 1}, C: {1, 2}, FOREIGN: {0, 1, 2}}
BLOCK = {"number": "0x0", "hash": "0x" + "00" * 32}


def shard_overview(shard, is_hosted):
    head = BLOCK if is_hosted else None
    return {
        "shard": hex(shard),
        "chainId": hex(7 + shard),
        "endpoint": f"/shard/{shard}",
        "hosted": is_hosted,
        "committee": ["0x0"],
        "latest": head,
        "safe": head,
        "finalized": BLOCK,
        "baseFeePerGas": "0x7",
        "pool": {"pending": "0x0", "queued": "0x0"} if is_hosted else None,
    }


@pytest.fixture(autouse=True)
def nodes(monkeypatch):
    def describe(url):
        if url == ANVIL:
            raise CallRefused("shard_getNetwork", target.METHOD_UNKNOWN, "Method not found")
        shards = [shard_overview(shard, is_hosted=shard in HOSTED[url]) for shard in range(3)]
        beacon = {"chain": "0x3", "chainId": "0xa", "endpoint": "/beacon", "head": BLOCK, "epoch": "0x0", "committee": ["0x0"]}
        root = "0x02" if url == FOREIGN else "0x01"
        return {"genesisRoot": root, "shardCount": "0x3", "ready": True, "peers": "0x2", "beacon": beacon, "shards": shards}

    monkeypatch.setattr(target, "Client", lambda url: SimpleNamespace(call=lambda method: describe(url), close=lambda: None))


def test_each_shard_is_spread_over_its_hosts():
    found = target.running_nodes([A, B, C], 7, 3)
    for shard, hosts in enumerate([(A, A, B, B), (B, B, C, C), (C, C, C, C)]):
        assert sorted(found.url(shard, connection) for connection in range(4)) == [f"{host}/shard/{shard}" for host in hosts]


@pytest.mark.parametrize(
    ("options", "expected"),
    [("--shards 2", {}), ("--shards 1", {C: "raise --shards"}), ("--shards 2 --senders 2 --connections 1", {B: "raise --connections"})],
)
def test_node_without_load_causes_a_warning(options, expected, tmp_path, monkeypatch, capsys):
    def stop(url):
        raise ConnectionError

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(command, "Client", stop)
    with pytest.raises(ConnectionError):
        load.main(f"--rpc {A} --rpc {B} --rpc {C} --chain-id 7 {options}".split(), standalone_mode=False)
    for line, (node, remedy) in zip(capsys.readouterr().err.splitlines(), expected.items(), strict=True):
        assert line.startswith(f"warning: {node} gets no load")
        assert remedy in line


def test_single_node_also_gets_the_shards_that_it_forwards():
    assert target.running_nodes([A], 7, 2).urls == ((f"{A}/shard/0",), (f"{A}/shard/1",))


@pytest.mark.parametrize(
    ("second", "message"),
    [
        (B, "none of these nodes hosts shard 2"),
        (FOREIGN, "different networks"),
        (ANVIL, "not a shardnet node"),
        ("https://b.invalid", "not plain HTTP"),
    ],
)
def test_unsuitable_nodes_are_refused(second, message):
    with pytest.raises(InvalidConfig, match=message):
        target.running_nodes([A, second], 7, 3)


@pytest.mark.parametrize(("count", "given", "connections"), [(1, (), 4), (3, (), 6), (8, (), 8), (8, ("connections",), 4)])
def test_default_connections_reach_every_node(count, given, connections, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    values = load.make_context("load", [f"--rpc=http://{number}.invalid" for number in range(count)]).params
    assert make_requests(values, given)[0].connections == connections


def test_payer_comes_from_the_mnemonic_of_the_running_network(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SHARDNET_MNEMONIC", "abandon " * 11 + "about")
    assert load.make_context("load", []).params["payer"] == FAUCET_ACCOUNT.key
    assert load.make_context("load", ["--rpc", A]).params["payer"] != FAUCET_ACCOUNT.key


def test_funding_waits_for_a_lagging_host(monkeypatch):
    heads = {A: ["0x5", "0x5"], B: ["0x4", "0x5"]}
    monkeypatch.setattr(funding, "Client", lambda url, timeout: SimpleNamespace(call=lambda method: heads[url].pop(0), close=lambda: None))
    monkeypatch.setattr(funding._Funding, "run", lambda self, payer: None)
    monkeypatch.setattr(target.Target, "require_chain_ids", lambda self: None)
    funding.fund(SimpleNamespace(shards=1, chain_id=7), target.Target("nodes", ((A, B),), 7, is_shardnet=True), None)
    assert heads[B] == []
