"""The commands, traces and the explorer's ABIs, for a token on the base whose artifact they lack."""

import json
import re
import shlex
import shutil

import pytest

from node.rpc.errors import BUSY
from primitives.hashing import keccak256
from shard.contracts.artefacts import artefact
from shardnet.client.abis import Abis
from shardnet.client.abis.publishing import abi_document
from shardnet.client.abis.token_base import TOKEN_BASE
from shardnet.client.rpc import CallRefused, ShardClient
from shardnet.client.sender import NotCompleted
from shardnet.client.tracker import TransactionTracker
from shardnet.testing import read_artifact
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.shardnet.adapters.forge_projects import output_of
from tests.shardnet.cli.test_commands import run
from tests.shardnet.tokens.world import FEE

pytestmark = [pytest.mark.long, pytest.mark.e2e]


@pytest.fixture
def token(world):
    """A token with six decimals, and with immutables that differ between shards."""
    token = world.network.deploy_everywhere("Extended")
    token.on[0].write.mint(world.network.accounts[0], 100 * 10**6)
    return token


@pytest.fixture
def shardnet(world, capsys, tmp_path, monkeypatch):
    """A function that runs a command outside the project, checks its exit code, and returns all of its output."""
    monkeypatch.chdir(tmp_path)

    def command(line, code=0):
        capsys.readouterr()
        exit_code = run(*shlex.split(line), "--rpc", world.network.url)
        output = "".join(capsys.readouterr())
        assert exit_code == code, output
        return output

    return command


def test_send_and_balance_count_in_the_tokens_decimals(world, token, shardnet):
    send = f"token send {token.address} --from 0 --to 1 --to-shard 1 --amount"
    assert "reclaim" not in shardnet(f"{send} 2.5")
    assert token.on[1].read.balanceOf(world.network.accounts[1]) == 2_500_000
    assert "has 6 decimals" in shardnet(f"{send} 0.0000001", 1)
    assert "has 97.5 of the token" in shardnet(f"{send} 98", 1)
    assert "token reclaim" in shardnet(f"{send} 0.5 --wait included")
    token.on[0].write.burn(10**6)
    assert shardnet(f"token balance {token.address} 1").endswith("account: 3\nall accounts and transfers in flight: 99\n")


def test_failed_send_names_the_command_that_returns_the_tokens(world, token, shardnet):
    token.on[1].write.pause(True)
    output = shardnet(f"token send {token.address} --from 0 --to 1 --to-shard 1 --amount 2.5", 1)
    reclaim = re.search(r"(token reclaim .*) --rpc", output)[1].replace("KEY", "3")
    assert "the account sent 2.5 of that" in shardnet(f"token balance {token.address} 0")
    report = json.loads(shardnet(f"token balance {token.address} 0 --json"))
    assert report["inFlight"] == report["missing"] == [{"from": 0, "to": 1, "amount": "2500000"}]
    assert "has 2.5 of the token back" in shardnet(reclaim)
    assert shardnet(reclaim).startswith("nothing to reclaim")
    assert token.on[0].read.balanceOf(world.network.accounts[0]) == 100 * 10**6


def test_send_that_times_out_names_the_way_back(held, shardnet, monkeypatch):
    def time_out(self, transaction_hash):
        raise NotCompleted("not delivered in time")

    monkeypatch.setattr(TransactionTracker, "_follow_message", time_out)
    output = shardnet(f"token send {held.token.address} --from 0 --to 1 --to-shard 1 --amount 1e-18", 1)
    assert re.search("not delivered in time; if the delivery fails, get the tokens back with .*token reclaim", output)


def test_a_busy_node_does_not_turn_the_token_into_a_standard_one(world, token, shardnet, monkeypatch):
    probe = "0x" + TOKEN_BASE.artefact().encode_call("sentBy", 0, bytes(20)).hex()
    call = ShardClient.call

    def refuse_probe(self, method, *arguments):
        if method == "eth_call" and arguments[0]["data"] == probe:
            raise CallRefused(method, BUSY, "busy")
        return call(self, method, *arguments)

    monkeypatch.setattr(ShardClient, "call", refuse_probe)
    assert "busy" in shardnet(f"token send {token.address} --from 0 --to 1 --to-shard 1 --amount 1", 1)
    assert token.on[1].read.totalSupply() == 0


def test_send_needs_the_token_on_the_destination_but_reclaim_does_not(world, shardnet):
    alice = world.network.accounts[0]
    token = world.network.deploy("Open", shard=0)
    token.write.mint(alice, 10**18)
    send = f"token send {token.address} --from 0 --to 1 --to-shard 1 --amount 1"
    assert "there is no token" in shardnet(send, 1)
    token.write.sendTo(1, alice, 5, value=FEE)
    assert json.loads(shardnet(f"token reclaim {token.address} --from 0 --to-shard 1 --json").splitlines()[-1])["amount"] == "5"
    code = token.shard.rpc("eth_getCode", token.address, "latest")
    world.network.shards[1].rpc("anvil_setCode", token.address, "0x6081" + code[6:])
    assert "is not the same" in shardnet(send, 1)


def test_balance_fails_if_more_has_arrived_than_was_sent(world, shardnet):
    world.token.on[0].write.sendTo(1, world.network.accounts[0], 5, value=FEE)
    shard = world.network.shards[0]
    query = {"to": world.token.address, "data": "0x" + artefact("token").encode_call("sent", 1).hex()}
    ((slot,),) = (each["storageKeys"] for each in shard.rpc("eth_createAccessList", query, "latest")["accessList"])
    shard.rpc("anvil_setStorageAt", world.token.address, slot, "0x" + "00" * 32)
    shard.rpc("evm_mine")
    assert "do not trust this token" in shardnet(f"token balance {world.token.address} 0", 1)


def test_reclaim_refuses_other_tokens(world, shardnet):
    for address in (world.network.deploy_token().address, "0x" + "77" * 20):
        assert "there is no token with `reclaim`" in shardnet(f"token reclaim {address} --from 0 --to-shard 1", 1)


def test_trace_decodes_the_base_without_an_artifact(world, shardnet):
    sent = world.payer.write.pay(1, "0x" + "77" * 20, 5, b"x", 100_000, value=FEE)
    tree = shardnet(f"trace {sent.hash}")
    names = ("sendAndCall", "SentTo", "receiveAndCall", "TokensRefused", "Settled", "onTokensSettled")
    assert [name for name in names if name not in tree] == []


def test_built_in_abi_is_that_of_the_contracts(project):
    def forms(contract):
        return {(each["type"], each.get("name"), shape(each.get("inputs", [])), shape(each.get("outputs", []))) for each in contract.abi}

    def shape(parameters):
        return tuple((each["name"], each["type"], bool(each.get("indexed"))) for each in parameters)

    compiled = {name: forms(read_artifact(name, project)) for name in ("Gold", "Auction", "IShardERC20Core")}
    assert forms(TOKEN_BASE) <= compiled["Gold"] | compiled["Auction"]
    views = {name for _, name, _, _ in compiled["IShardERC20Core"] - forms(TOKEN_BASE)}
    assert views == {"sent", "arrived", "returned", "unsettled"}


def test_explorer_decodes_the_base_without_an_artifact(tmp_path):
    (tmp_path / "abis.json").write_bytes(abi_document(Abis()))
    call = TOKEN_BASE.artefact().encode_call("receiveAndCall", "0x" + "77" * 20, "0x" + "77" * 20, 5, b"")
    script = f"""
        import {{ readFileSync }} from "node:fs";
        import {{ decodeCall, decodeError, refreshAbis }} from "./lib/abis.js";
        globalThis.fetch = async () => new Response(readFileSync("abis.json"));
        await refreshAbis();
        console.log(decodeCall("0x{call.hex()}").name, decodeError("0x{keccak256(b"ZeroReceiver()")[:4].hex()}").name);
    """
    shutil.copytree(ROOT / "node/explorer/static/lib", tmp_path / "lib")
    (tmp_path / "package.json").write_text('{"type": "module"}')
    require_installed("node", PACKAGES / "solc")
    assert output_of(tmp_path, "node", "--input-type=module", "--eval", script) == "receiveAndCall ZeroReceiver\n"
