"""The `bridge` commands, on in-process chains."""

import json
from unittest.mock import Mock

import pytest
from click.testing import CliRunner

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.errors import UserError
from primitives.hashing import keccak256
from shard.contracts.artefacts import DEPLOYER, artefact, created_address
from shardnet.apps.bridge import public_keys
from shardnet.apps.bridge.settings import read_settings
from shardnet.apps.bridge.side import GATEWAY, LOCKBOX
from shardnet.cli.apps import bridge as command
from tests.shard.contracts.kit.test_beacon_light import Beacon
from tests.shard.engine.support import address
from tests.shardnet.apps.bridge.evm import KEYS, LocalChain
from tests.shardnet.apps.bridge.test_relay import COINS, FRIEND, OWNER, USER, Local, relay

YES = bytes.fromhex("632432ef2660e01b5f5260205ff3")
"""A receiver that takes every message."""
RISK = "warning: before protocol version 5, a stranger can take the coins that this bridge pays to contracts on other shards"
UP = ("up", "--to", "http://x", "--shard", "1")
unprotected = pytest.mark.parametrize("bridge", [{"protects_aliases": False}], indirect=True, ids=["unprotected"])
CREATION = b"\x6d" + YES + bytes.fromhex("5f52600e6012f3")


@pytest.fixture
def bridge(monkeypatch, tmp_path, request):
    """Return a bridge whose commands run in their own folder, with a relayer that polls once."""
    bridge = Local(holders=(0,), **getattr(request, "param", {}))
    monkeypatch.setattr(command, "_chains", lambda *_: (bridge.home.chain, bridge.away.chain))
    monkeypatch.setattr(command.time, "sleep", lambda seconds: (_ for _ in ()).throw(KeyboardInterrupt))

    def run(*words, key=OWNER):
        done = CliRunner(env={"SHARDNET_KEY": key}).invoke(command.bridge, [*words, "--data-dir", str(tmp_path)])
        return f"{done.output}{done.exception or ''}"

    bridge.run = run
    return bridge


def test_reset_of_the_other_chain_does_not_mint_coins_twice(bridge):
    """5 coins went out and 3 came back. All 5 would be minted again, although only 2 are locked."""
    bridge.send(5, "0x" + address(2).hex())
    relay(bridge.out)
    bridge.away.chain.transact(USER, LOCKBOX, bridge.away.lockbox, "send", bridge.token, FRIEND, 3)
    relay(bridge.back, OWNER)
    assert bridge.home.chain.world.balance(bytes.fromhex(FRIEND[2:])) == 3
    bridge.away.chain.world = LocalChain(0).world
    told = bridge.run("up", "--to", "http://x")
    assert "chain 735700 has no record of the 1 message that the bridge delivered from it" in told
    assert "bridge up --name NAME" in told
    assert not bridge.away.chain.has_code(bridge.away.gateway)


def test_bridge_restores_minted_tokens_after_the_destination_chain_is_reset(bridge):
    bridge.send(5)
    relay(bridge.out)
    road, bridge.away.chain.world = bridge.out, LocalChain(0).world
    with pytest.raises(UserError, match=r"not connected on chain 735700: run .*bridge up --to URL"):
        relay(road)
    assert "1 message from shard 1" in bridge.run("up", "--to", "http://x")
    assert (bridge.minted(), bridge.home.chain.read(LOCKBOX, bridge.home.lockbox, "locked", COINS)) == (5, 5)


def test_bridge_retry_repeats_a_failed_call_by_message_number(bridge):
    home, away = bridge.home, bridge.away
    receiver = created_address(bytes(32), CREATION)
    home.chain.transact(USER, GATEWAY, home.gateway, "sendMessage", home.read("addressThere", receiver), b"hello", [])
    assert "the call of message 1 failed on chain 735700: " in (told := bridge.run("up", "--to", "http://x"))
    assert "bridge retry 1" in told
    assert "it fails again" in bridge.run("retry", "1", key=KEYS[1])
    assert "has no message 2" in bridge.run("retry", "2")
    away.chain.send(USER, DEPLOYER, bytes(32) + CREATION, 0, "the creation")
    assert "message 1 arrived on chain 735700" in bridge.run("retry", "1", key=KEYS[1])
    assert "nothing to repeat" in bridge.run("retry", "1")


def test_bridge_to_a_shard_of_the_same_network_is_refused(monkeypatch, tmp_path):
    near = Local(other=Beacon(5))
    near.home.chain.parameters = near.away.chain.parameters
    monkeypatch.setattr(command, "_chains", lambda *_: (near.home.chain, near.away.chain))
    done = CliRunner(env={"SHARDNET_KEY": OWNER}).invoke(command.bridge, ["up", "--to", "http://x", "--data-dir", str(tmp_path)])
    assert "shard 0 (chain 735700) belongs to this network" in str(done.exception)
    assert f"shardnet send --data-dir {tmp_path}" in str(done.exception)


@pytest.mark.parametrize("bridge", [{"version": 1, "protects_aliases": False}], indirect=True)
def test_bridge_created_by_an_earlier_release_keeps_its_contracts(bridge, tmp_path):
    code = keccak256(artefact("kit/gateway_v1").bytecode).hex()
    assert code == "e64c56b7c26bb35cb9ae673428f97c6d5f70d0cf98935e842c49197dd664663d", "the gateway of release 253bf59"
    (tmp_path / "bridge.json").write_text(json.dumps({"url": "http://x", "shard": 1, "owner": "0x" + address(0).hex(), "name": ""}))
    assert json.loads(bridge.run("status", "--json"))["gateway"] == bridge.home.gateway
    bridge.send(5)
    (tmp_path / "bridge.json").unlink()
    assert "1 message from shard 1" in bridge.run("up", "--to", "http://x")
    assert (bridge.minted(), read_settings(tmp_path).version) == (5, 1)
    bridge.run("up", "--to", "http://x", "--name", "new")
    assert read_settings(tmp_path).version == 2


def test_up_names_the_bridge_that_it_replaces(bridge):
    assert "warning" not in bridge.run("up", "--to", "http://me:sesame@x", "--name", "first")
    assert "warning" not in bridge.run("up", "--to", "http://me:sesame@x", "--name", "first")
    output = bridge.run("up", "--to", "http://x")
    assert "to resume it, give --to" in output
    assert f"--shard 0 --owner 0x{address(0).hex()} --name first" in output
    assert "sesame" not in output


def lockbox_of(bridge):
    return json.loads(bridge.run("status", "--json"))["lockbox"]


def test_new_bridge_protects_aliases_with_and_without_the_option(bridge):
    assert "warning" not in bridge.run(*UP, "--name", "new")
    lockbox = lockbox_of(bridge)
    for side in (bridge.home, bridge.away):
        assert side.chain.read("kit/lockbox_v2", lockbox, "isAlias", FRIEND) is False
    assert "warning" not in bridge.run(*UP, "--name", "new", "--protect-aliases")
    assert lockbox_of(bridge) == lockbox


@unprotected
@pytest.mark.parametrize("is_interrupted", [False, True])
def test_unprotected_bridge_is_resumed_with_a_warning(bridge, is_interrupted):
    bridge.send(5)
    if is_interrupted:
        bridge.away.chain.world = LocalChain(0).world
    assert RISK in bridge.run(*UP, "--json")
    assert (bridge.minted(), lockbox_of(bridge)) == (5, bridge.home.lockbox)


@unprotected
def test_unprotected_bridge_is_not_deployed_again_after_both_chains_are_reset(bridge, tmp_path):
    bridge.run(*UP, "--confirmations", "7")
    bridge.home.chain.world = LocalChain(1, Beacon(8)).world
    bridge.away.chain.world = LocalChain(0).world
    assert "warning" not in bridge.run(*UP)
    assert (read_settings(tmp_path).protects_aliases, read_settings(tmp_path).confirmations) == (True, 7)


def test_relayer_reports_a_persistent_error_once_per_direction(monkeypatch, capsys):
    roads = [Mock(**{"step.side_effect": UserError(why)}) for why in ("out", "back")]
    monkeypatch.setattr(command, "time", Mock(**{"sleep.side_effect": [None, KeyboardInterrupt]}))
    with pytest.raises(KeyboardInterrupt):
        command._relay(roads, OWNER, command.reporter(False))
    assert capsys.readouterr().out == "waiting: out\nwaiting: back\n"


@unprotected
def test_option_opens_a_protected_bridge_and_the_unprotected_one_stays_usable(bridge):
    bridge.run(*UP)
    told = bridge.run(*UP, "--protect-aliases")
    assert ("to resume it, give" in told, RISK in told) == (True, False)
    for side in (bridge.home, bridge.away):
        assert side.chain.read("kit/lockbox_v2", lockbox_of(bridge), "isAlias", FRIEND) is False
    protected = lockbox_of(bridge)
    assert ("warning" in bridge.run(*UP), lockbox_of(bridge)) == (False, protected)
    assert " --protect-aliases\n" in bridge.run(*UP, "--no-protect-aliases")
    assert (RISK in bridge.run(*UP), lockbox_of(bridge)) == (True, bridge.home.lockbox)


def test_no_option_deploys_an_unprotected_bridge(bridge):
    assert "no unprotected bridge is deployed" in bridge.run(*UP, "--name", "new", "--no-protect-aliases")


HARDHAT_19 = "0x8626f6940e2eb28930efb4cef49b2d1f2c9c1199"
LOCAL, REMOTE = "http://127.0.0.1:1", "http://chain.invalid"


@pytest.mark.parametrize(
    ("key", "words", "option"),
    [
        (None, ("--to", REMOTE), "--from"),
        (TEST_ACCOUNTS[3].key, ("--to", REMOTE, "--holder", FRIEND), "--from"),
        (None, ("--to", LOCAL, "--rpc", REMOTE), "--from"),
        (OWNER, ("--to", REMOTE, "--owner", "1"), "--owner"),
        (OWNER, ("--to", REMOTE, "--holder", FRIEND, "--holder", HARDHAT_19), "--holder"),
    ],
)
def test_public_account_is_rejected_for_a_new_bridge_to_a_remote_chain(bridge, key, words, option):
    assert f"{option}: everybody knows the key of test account" in bridge.run("up", *words, "--name", "new", key=key)


def test_deployed_bridge_that_trusts_a_public_account_can_only_be_emptied(bridge, monkeypatch, tmp_path):
    bridge.send(5 * 10**17, "0x" + address(2).hex())
    assert "the bridge is open" in bridge.run(*UP)
    assert "everybody knows" in bridge.run("send", "--amount", "0.1", "--to", "1")
    monkeypatch.setattr(public_keys, "is_public", lambda account: account in ("0x" + address(0).hex(), "0x" + address(1).hex()))
    exposed = f"this bridge trusts 0x{address(0).hex()}, whose key everybody knows"
    assert exposed in bridge.run("send", "--amount", "0.1", "--to", FRIEND, key=USER)
    assert "sent 0.5 coins" in bridge.run("send", "--back", "--amount", "0.5", "--to", FRIEND, key=USER)
    assert f"warning: {exposed}" in bridge.run(*UP)
    (tmp_path / "bridge.json").unlink()
    assert "the bridge is open" in bridge.run(*UP), "any data folder can resume it"
    assert bridge.home.chain.world.balance(bytes.fromhex(FRIEND[2:])) == 5 * 10**17
    assert "--from: everybody knows" in bridge.run(*UP, "--owner", "0x" + address(0).hex(), key=KEYS[1])
    assert "--from: everybody knows" in bridge.run(*UP, "--name", "new")
    bridge.home.chain.world = LocalChain(1, Beacon(8)).world
    bridge.away.chain.world = LocalChain(0).world
    assert "--from: everybody knows" in bridge.run(*UP)
    assert "the bridge is open" in bridge.run("up", "--to", LOCAL)


def test_contract_that_the_other_chain_lacks_gets_no_coins(bridge):
    bridge.run("up", "--to", LOCAL)
    contract = bridge.home.chain.create(OWNER, "kit/meter_v2", (3600,))
    assert "but has no code on" in bridge.run("send", "--amount", "0.1", "--to", contract)
    assert bridge.home.read("sent") == 0
