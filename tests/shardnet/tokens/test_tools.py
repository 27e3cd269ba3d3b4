"""The commands, traces and the explorer's ABIs, for a token on the base whose artifact they lack."""

import json
import re
import shutil

import pytest

from node.rpc.errors import BUSY
from primitives.hashing import keccak256
from shard.contracts.artefacts import artefact
from shardnet.client import token_contract
from shardnet.client.abis import Abis
from shardnet.client.abis.publishing import abi_document
from shardnet.client.abis.token_base import TOKEN_BASE
from shardnet.client.rpc import CallRefused, Client, ShardClient
from shardnet.client.sender import NotCompleted
from shardnet.client.tracker import TransactionTracker
from shardnet.testing import read_artifact
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.shardnet.adapters.forge_projects import output_of
from tests.shardnet.kit.test_message_pages import TOKENS, blocks
from tests.shardnet.tokens.project import SOLIDITY
from tests.shardnet.tokens.world import FEE, SUPPLY, id_of

pytestmark = [pytest.mark.long, pytest.mark.e2e]


@pytest.fixture
def token(world):
    """A token with six decimals, and with immutables that differ between shards."""
    token = world.network.deploy_everywhere("Extended")
    token.on[0].write.mint(world.network.accounts[0], 100 * 10**6)
    return token


def strand(held, amount, delivery="0>1 skip"):
    """Let the callback of a `sendAndCall` by the first account fail, after this delivery. Return the transaction."""
    held.network.hold_messages()
    sent = held.token.on[0].write.sendAndCall(1, held.receiver, amount, b"", 100_000, 0, held.network.accounts[0], value=FEE)
    held.deliver(delivery, "1>0 skip")
    held.network.release_messages()
    return sent


def advised(output):
    """Return the one command that an output suggests, for the fourth account."""
    (command,) = re.findall(r"shardnet (.* --from KEY .*) --rpc", output)
    return command.replace("KEY", "3")


def in_guide(word, **values):
    """Return the guide's command that has this word, with values for its placeholders."""
    (line,) = (line for block in blocks(TOKENS, "sh") for line in block.splitlines() if word in line)
    return re.sub(r"0x…(\w+)…", lambda found: values[found[1]], line.removeprefix("shardnet "))


def hex_id(sent):
    return "0x" + bytes(id_of(sent)).hex()


def test_balance_names_and_reclaim_settles_transfers_whose_callback_failed(world, shardnet):
    alice = world.network.accounts[0]
    strand(world, 5)
    arrived = strand(world, 7, "0>1")
    balance = f"token balance {world.token.address}"
    assert "reclaim" not in shardnet(f"{balance} 1")
    assert json.loads(shardnet(f"{balance} 0 --json"))["unsettled"] == [{"from": 0, "to": 1, "amount": "5"}]
    reclaim = advised(shardnet(f"{balance} 0"))
    output = shardnet(reclaim)
    assert f"settled {hex_id(arrived)}, whose tokens had arrived" in output
    assert "has 0.000000000000000005 of the token back" in output
    assert world.held(0, alice) == SUPPLY - 7
    assert shardnet(reclaim).startswith("nothing to reclaim")


def test_balance_makes_as_many_requests_for_one_destination_as_for_all(held, shardnet, monkeypatch):
    def report():
        """Return the JSON of the command, and the number of its requests with `eth_call` to the shard that the tokens have left."""
        methods.clear()
        return json.loads(shardnet(f"token balance {held.token.address} 0 --json")), methods.count("eth_call")

    def lose_tokens(to_shard):
        held.token.on[0].write.sendAndCall(to_shard, held.receiver, to_shard, b"", 100_000, 0, alice, value=FEE)
        held.token.on[0].write.sendTo(to_shard, alice, 10 * to_shard, value=FEE)
        held.deliver(f"0>{to_shard} skip", f"{to_shard}>0 skip", f"0>{to_shard} skip")

    def counted(self, calls, path):
        methods.extend(method for method, _ in calls[:1] if path == "/shard/0")
        return batch(self, calls, path)

    alice = held.network.accounts[0]
    methods = []
    batch = Client.batch_unguarded
    monkeypatch.setattr(Client, "batch_unguarded", counted)
    lose_tokens(1)
    _, calls_for_one = report()
    lose_tokens(2)
    found, calls_for_all = report()
    assert found["missing"] == [{"from": 0, "to": 1, "amount": "10"}, {"from": 0, "to": 2, "amount": "20"}]
    assert found["unsettled"] == [{"from": 0, "to": 1, "amount": "1"}, {"from": 0, "to": 2, "amount": "2"}]
    assert calls_for_all == calls_for_one


def test_reclaim_does_not_call_a_pending_transfer_arrived(held, shardnet):
    held.token.on[0].write.sendWithNotice(1, held.receiver, 5, 0, held.network.accounts[0], value=FEE)
    assert "still wait for their callback" in shardnet(in_guide("token reclaim", token=held.token.address))


@pytest.mark.parametrize("limit", ["SEARCHED_TRANSFERS_MAX", "SEARCHED_BLOCKS_MAX"])
def test_an_incomplete_search_says_so(world, shardnet, monkeypatch, limit):
    monkeypatch.setattr(token_contract, limit, 1)
    old = strand(world, 5)
    strand(world, 7)
    reclaim = in_guide("token reclaim", token=world.token.address)
    for command in (reclaim, reclaim, f"token balance {world.token.address} 0"):
        assert "only the latest transfers were searched" in shardnet(command)
    shardnet(in_guide("settle(", token=world.token.address, id=hex_id(old)))
    assert world.token.on[0].read.unsettled(id_of(old))[3] == 0


def test_a_refused_settlement_does_not_hold_up_the_others(held, shardnet):
    held.payer.write.rejectNotices(True)
    for notice_gas in (100_000, 0):
        held.payer.write.pay(1, held.receiver, 5, b"", notice_gas, value=FEE)
        held.deliver("0>1 skip", "1>0 skip")
    output = shardnet(f"token reclaim {held.token.address} --from 0 --owner {held.payer.address} --to-shard 1", 1)
    assert re.search("no notices.*settleWithoutNotice.*1 of 2 transfers could not be settled", output, re.DOTALL)
    assert held.held(0, held.payer) == SUPPLY - 5


def test_reverts_are_decoded_and_not_blamed_on_the_node(world, token, shardnet, project, monkeypatch):
    monkeypatch.chdir(project)
    send = f"token send {token.address} --from 0 --to 1 --to-shard 1 --amount 1"
    token.on[1].write.pause(True)
    assert "failed on shard 1 (reverted: EnforcedPause())" in shardnet(send, 1)
    token.on[0].write.pause(True)
    output = shardnet(send, 1)
    assert "EnforcedPause()): the token's own code refused" in output
    assert "health" not in output
    assert "EnforcedPause()" in shardnet(in_guide("token reclaim", token=token.address), 1)


def test_send_rejects_receivers_that_would_lose_the_tokens_and_the_guide_pays_one_with_a_hook(world, shardnet, project, monkeypatch):
    monkeypatch.chdir(project)
    world.token.on[0].write.mint(world.network.accounts[0], 10**19)
    send = f"token send {world.token.address} --from 0 --to-shard 1 --amount 1 --to"
    assert "sendAndCall" in shardnet(f"{send} {world.receiver.address}", 1)
    assert "has no code on shard 1" in shardnet(f"{send} {world.payer.address}", 1)
    assert "is the token itself" in shardnet(f"{send} {world.token.address}", 1)
    assert world.token.on[0].read.sent(1) == 0
    shardnet(f"{send} {world.payer.address} --allow-loss")
    assert world.held(1, world.payer) == 10**18
    assert "warning" not in shardnet(f"{send} {world.network.deploy('Sponge', shard=1).address}")
    assert "onTokensReceived" in shardnet(in_guide("sendAndCall ", token=world.token.address, receiver=world.receiver.address))
    assert world.receiver.read.accepted() == 5 * 10**18


def test_guide_sends_coins_with_tokens(world, shardnet, project, monkeypatch):
    monkeypatch.chdir(project)
    world.token.on[0].write.mint(world.network.accounts[0], 10**19)
    receiver = world.network.deploy("CoinPeer", args=[world.token.address], shard=1)
    assert "onTokensAndCoinsReceived" in shardnet(in_guide("sendAndCallWithCoins", token=world.token.address, receiver=receiver.address))
    assert (world.held(1, receiver), receiver.shard.balance(receiver.address)) == (5 * 10**18, 10**16)


def test_send_rejects_a_library_contract_unless_it_passes_the_tokens_on(world, token, shardnet):
    owner = world.network.accounts[0]
    meter = world.network.deploy("meter", [60], shard=1)
    lock = world.network.deploy("lock", [token, owner, 0, 1], shard=1)
    send = f"token send {token.address} --from 0 --to-shard 1 --amount 1 --to"
    assert "is the library's meter contract" in shardnet(f"{send} {meter.address}", 1)
    shardnet(f"{send} {meter.address} --allow-loss")
    shardnet(f"{send} {lock.address}")
    assert [token.on[1].read.balanceOf(each) for each in (meter, lock)] == [10**6, 10**6]
    nft = world.network.deploy_nft(minter=owner)
    nft.on[0].write.mint(owner, "")
    assert "never return an NFT" in shardnet(f"token send {nft.address} --from 0 --to-shard 1 --id 1 --to {lock.address}", 1)


@pytest.mark.parametrize(("home", "other"), [(0, 1), (1, 0)])
def test_balance_and_trace_name_the_way_back_from_a_shard_without_the_token(world, shardnet, home, other):
    alice = world.network.accounts[0]
    token = world.network.deploy("Open", shard=home)
    token.write.mint(alice, 9)
    sent = token.write.sendTo(other, alice, 5, value=FEE)
    output = shardnet(f"token balance {token.address} 0")
    assert re.search(rf"shard {other}, block \d+: the token is not deployed there", output)
    assert advised(shardnet(f"trace {sent.hash}")).lower() == advised(output).lower()
    shardnet(advised(output))
    assert token.read.balanceOf(alice) == 9


def test_trace_names_the_remedy_of_a_failed_transfer(held, shardnet):
    alice = held.network.accounts[0]
    skipped, arrived = (held.token.on[0].write.sendTo(1, alice, amount, value=FEE) for amount in (3, 4))
    held.deliver("0>1 skip", "0>1")
    held.network.release_messages()
    assert "KEY" not in shardnet(f"trace {arrived.hash}")
    for failed, missing in ((strand(held, 5), 7), (skipped, 4)):
        shardnet(advised(shardnet(f"trace {failed.hash}")))
        assert held.held(0, alice) == SUPPLY - missing


def test_trace_has_no_such_remedy_for_the_standard_token(world, shardnet):
    token = world.network.deploy_token()
    world.network.hold_messages()
    sent = token.on[0].write.sendTo(1, world.network.accounts[0], 5, value=FEE)
    world.deliver("0>1 skip", "1>0 skip")
    output = shardnet(f"trace {sent.hash}")
    assert "CallbackFailed" in output
    assert "KEY" not in output


def test_guides_override_is_the_compiled_one():
    (example,) = (block for block in blocks(TOKENS, "solidity") if "_update" in block)
    assert example in (SOLIDITY / "Extended.sol").read_text()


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

    compiled = {name: forms(read_artifact(name, project)) for name in ("Extended", "Auction", "IShardERC20Core")}
    assert forms(TOKEN_BASE) <= compiled["Extended"] | compiled["Auction"]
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
