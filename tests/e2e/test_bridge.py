"""A bridge between a real network and anvil: coins go there and back, and a forged message is refused."""

import json
import signal
from contextlib import closing, contextmanager
from dataclasses import replace
from pathlib import Path

import msgspec
import pytest

from benchmarks.load.anvil import find_anvil, running_anvil
from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.errors import UserError
from shard.contracts.artefacts import DEPLOYER, created_address
from shardnet.apps.bridge.chain import SALT, BridgedChain
from shardnet.apps.bridge.settings import Settings
from shardnet.apps.bridge.side import GATEWAY, Side
from shardnet.client.rpc import Client
from shardnet.client.sender import NotCompleted
from tests.e2e.app_guides import commands_of, replaced
from tests.e2e.clients import require_npm
from tests.e2e.harness import make_options, running, wait_for, with_reserved_ports
from tests.waiting import HANG_TIMEOUT_SECONDS

COIN = 10**18
FRIEND = "0x" + "77" * 20


@contextmanager
def anvil_beside(folder):
    """Run anvil and yield its URL."""
    try:
        program = find_anvil(Path(__file__).parent)
    except UserError as error:
        require_npm("anvil")
        pytest.skip(str(error))
    with running_anvil(program, 31_337, 1, 30_000_000, folder) as anvil:
        yield anvil.urls[0][0]


@contextmanager
def sides(cluster, url):
    """Yield the bridge's sides on the home chain and on the other chain."""
    settings = msgspec.json.decode((cluster.layout.folder / "bridge.json").read_bytes(), type=Settings)
    with closing(Client(url, HANG_TIMEOUT_SECONDS)) as other:
        here, there = BridgedChain(cluster.client(0, 0)), BridgedChain(other)
        yield Side(here, there.id, settings), Side(there, here.id, settings)


@contextmanager
def relaying(cluster, url):
    """Run the relayer and yield its first three events. Kill it afterwards."""
    with cluster.background("bridge", "up", "--to", url, "--json") as relayer:
        told = [relayer.next_event()["event"] for _ in range(3)]
        assert told[2] == "the bridge is open", told
        yield told
        relayer.stop(signal.SIGKILL)


@pytest.mark.timeout(600)
def test_coins_are_bridged_to_anvil_and_back_and_a_forged_message_is_refused(tmp_path):
    options = make_options(nodes=1, block_time_ms=300, idle_block_time_ms=300)
    with anvil_beside(tmp_path) as url, running(tmp_path / "network", options) as cluster:
        with relaying(cluster, url) as told:
            assert told[1].endswith(f"trusts 1 of 1 named keys ({TEST_ACCOUNTS[0].address})")
            gone = cluster.command("bridge", "send", "--amount", "2", "--to", "1", "--from", "3")
            assert gone.returncode == 0, gone.stderr
        # the relayer was killed, and the message waits for the next one
        waits = cluster.command("bridge", "send", "--amount", "0.5", "--to", FRIEND, "--from", "1", "--back", "--timeout", "1")
        assert (waits.returncode, "the message waits" in waits.stderr) == (1, True), waits.stderr
        _forge(cluster, url)
        cluster.audit()
        home = cluster.client(0, 0)
        assert int(home.call("eth_getBalance", FRIEND, "latest"), 16) == 0
        with relaying(cluster, url):
            wait_for("coins at home", lambda: int(home.call("eth_getBalance", FRIEND, "latest"), 16) == COIN // 2)
        status = json.loads(cluster.command("bridge", "status", "--json").stdout)
        assert status["locked"] == status["minted"] == 3 * COIN // 2
        assert [(way["sent"], way["received"]) for way in status["directions"]] == [(1, 1), (1, 1)]
        cluster.audit()


@pytest.mark.timeout(600)
def test_first_example_of_the_guide_sends_coins_to_anvil_and_back(tmp_path):
    anvil, relayer, *sends, status = commands_of("bridge.md")
    options = make_options(nodes=1, block_time_ms=300, idle_block_time_ms=300)
    with anvil_beside(tmp_path) as url, running(tmp_path / "network", options) as cluster:
        assert replaced(relayer, f"http://127.0.0.1:{anvil[-1]}", url) == ["bridge", "up", "--to", url]
        with relaying(cluster, url):
            for words in sends:
                done = cluster.command(*words)
                assert done.returncode == 0, done.stderr
            coins = json.loads(cluster.command(*status, "--json").stdout)
        assert coins["locked"] == coins["minted"] == 3 * COIN // 2


@pytest.mark.release
@pytest.mark.timeout(600)
def test_coins_are_bridged_to_another_shardnet_and_back(tmp_path):
    first = make_options(nodes=1, shards=1, block_time_ms=300, idle_block_time_ms=300)
    second = with_reserved_ports(replace(first, chain_id_base=90_000))
    with running(tmp_path / "here", first) as here, running(tmp_path / "there", second) as there:
        with relaying(here, there.client(0, 0).url) as told:
            assert all("trusts the validators of its beacon chain" in trust for trust in told[:2]), told
            gone = here.command("bridge", "send", "--amount", "2", "--to", "1", "--from", "3")
            assert gone.returncode == 0, gone.stderr
            here.audit()
            there.audit()
            back = here.command("bridge", "send", "--amount", "0.5", "--to", FRIEND, "--from", "1", "--back")
            assert back.returncode == 0, back.stderr
        assert int(here.client(0, 0).call("eth_getBalance", FRIEND, "latest"), 16) == COIN // 2
        status = json.loads(here.command("bridge", "status", "--json").stdout)
        assert status["locked"] == status["minted"] == 3 * COIN // 2
        here.audit()
        there.audit()


def _deploy_greedy(cluster):
    """Deploy a contract on shard 0 whose calls exceed a transaction's CPU limit. Return its address."""
    code = b"\x5b" + bytes.fromhex("5f5f5f3e") * 500 + b"\x5f\x56"
    creation = b"\x61" + len(code).to_bytes(2, "big") + bytes.fromhex("80600a5f395ff3") + code
    BridgedChain(cluster.client(0, 0)).send(TEST_ACCOUNTS[6].key, DEPLOYER, SALT + creation, 0, "the creation")
    return created_address(SALT, creation)


@pytest.mark.release
@pytest.mark.timeout(600)
def test_bridge_call_that_is_too_slow_does_not_block_later_transfers(tmp_path):
    options = make_options(nodes=1, block_time_ms=300, idle_block_time_ms=300)
    with anvil_beside(tmp_path) as url, running(tmp_path / "network", options) as cluster:
        greedy = _deploy_greedy(cluster)
        with relaying(cluster, url):
            gone = cluster.command("bridge", "send", "--amount", "2", "--to", "1", "--from", "3")
            assert gone.returncode == 0, gone.stderr
        with sides(cluster, url) as (_, away):
            to = away.read("addressThere", greedy)
            away.chain.transact(TEST_ACCOUNTS[5].key, GATEWAY, away.gateway, "sendMessage", to, b"", [])
        waits = cluster.command("bridge", "send", "--amount", "0.5", "--to", FRIEND, "--from", "1", "--back", "--timeout", "1")
        assert "the message waits" in waits.stderr
        home = cluster.client(0, 0)
        with relaying(cluster, url):
            wait_for("coins at home", lambda: int(home.call("eth_getBalance", FRIEND, "latest"), 16) == COIN // 2)
        again = cluster.command("bridge", "retry", "1", "--back")
        assert (again.returncode, "fails again" in again.stderr) == (1, True), again.stderr


def _forge(cluster, url):
    """Try to deliver the pending message with a changed amount, and then unchanged but without an attestation."""
    with sides(cluster, url) as (home, away):
        [true] = away.messages(1, 1)
        forged = true.payload.replace((COIN // 2).to_bytes(32, "big"), COIN.to_bytes(32, "big"))
        assert forged != true.payload
        for payload in (forged, true.payload):
            with pytest.raises(NotCompleted, match="nobody vouches for these messages"):
                home.chain.transact(TEST_ACCOUNTS[5].key, GATEWAY, home.gateway, "receive", [(true.sender, true.recipient, payload)])
