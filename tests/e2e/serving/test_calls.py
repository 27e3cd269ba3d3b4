"""Cross-shard calls on a live network: the example, the command line, and deliveries over JSON-RPC."""

import json
import os
import subprocess
import sys
from typing import Any

import pytest
from eth_abi import encode

from primitives.dev_accounts import COIN
from primitives.hashing import keccak256
from primitives.receipts import alias_of
from shard import system
from shard.contracts import INBOX, OUTBOX_CONTRACT
from shard.contracts import OUTBOX as OUTBOX_ADDRESS
from shard.views import Log
from shardnet.client.format import show_coins
from shardnet.client.rpc import Client
from tests.e2e.accounts import GWEI, KEEPER_INIT, known_account, new_account, next_nonce, sign
from tests.e2e.harness import ROOT, NodeCluster, balance, lines_of, wait_for
from tests.ports import reserve_port
from tests.waiting import HANG_TIMEOUT_SECONDS

OUTBOX = "0x" + OUTBOX_ADDRESS.hex()
REVERTER_INIT = "0x625f5ffd5f526003601df3"
"""PUSH0 PUSH0 REVERT."""
SLOW_INIT = "0x615ff380600a5f395ff3" + "5b" + "5f5f5f37" * 6140 + "5f56"
"""24 KiB of CALLDATACOPY of nothing, over and over."""
GAS = 100_000
CALL_STEPS = ["sent", "included", "safe", "crosslinked", "received", "called", "finalized"]
FAILED_STEPS = ["sent", "included", "safe", "crosslinked", "received", "failed", "crosslinked", "received", "credited", "finalized"]


@pytest.mark.release
def test_swap_example_runs_to_completion_despite_a_proxy(cluster: NodeCluster) -> None:
    environment = os.environ | {"http_proxy": f"http://127.0.0.1:{reserve_port()}", "no_proxy": "", "NO_PROXY": ""}
    command = [sys.executable, str(ROOT / "docs" / "examples" / "swap" / "swap.py"), "--rpc", cluster.options.url(1)]
    ran = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)
    assert ran.returncode == 0, ran.stdout + ran.stderr
    assert ran.stdout.splitlines()[-1] == "done"
    for words in ("msg.sender was the trader's alias", "wei that were left of the fee", "wei returned in block", "everything adds up"):
        assert words in ran.stdout


def receipt_of(client: Client, name: str) -> Any:
    return wait_for(f"receipt of {name}", lambda: client.call("eth_getTransactionReceipt", name))


@pytest.fixture(scope="module")
def deployed(cluster: NodeCluster) -> dict[str, str]:
    """Two contracts on shard 1: one stores and logs a word, and one reverts."""
    client, account = cluster.client(0, 1), known_account(5)
    nonce, addresses = next_nonce(client, account), []
    for offset, code in enumerate((KEEPER_INIT, REVERTER_INIT)):
        raw = sign(account, 735_701, nonce + offset, data=code, gas=200_000)
        addresses.append(receipt_of(client, client.call("eth_sendRawTransaction", raw))["contractAddress"])
    client.close()
    return dict(zip(("keeper", "reverter"), addresses, strict=True))


def test_send_command_delivers_a_cross_shard_call_and_refunds_the_unused_fee(cluster: NodeCluster, deployed: dict[str, str]) -> None:
    to, other = deployed["keeper"], new_account().address
    word = encode(("uint256",), (77,))
    arguments = ("--from", "4", "--to", to, "--to-shard", "1", "--data", "0x" + word.hex(), "--gas", str(GAS), "--refund-to", other)
    told = cluster.send(*arguments, "--wait", "finalized", "--json")
    assert told.returncode == 0, told.stdout + told.stderr
    steps = lines_of(told)
    assert [step["step"] for step in steps] == CALL_STEPS
    source, destination = cluster.client(2, 0), cluster.client(3, 1)
    cluster.wait_in_step()
    assert int(destination.call("eth_call", {"to": to}, "latest"), 16) == 77
    sent = source.call("eth_getTransactionReceipt", steps[0]["hash"])
    (log,) = sent["logs"]
    message = system.receipt_of_log(as_log(log), 0)
    assert message is not None
    check_delivery(cluster, message, steps[5]["hash"], to, word)
    delivered = destination.call("eth_getTransactionReceipt", steps[5]["hash"])
    used = int(delivered["gasUsed"], 16) * int(delivered["effectiveGasPrice"], 16)
    assert balance(destination, other) == message.fee - used
    assert balance(destination, "0x" + alias_of(0, message.sender).hex()) == 0
    for client in (source, destination):
        client.close()


def as_log(log: dict[str, Any]) -> Log:
    topics = tuple(bytes.fromhex(topic[2:]) for topic in log["topics"])
    return Log(bytes.fromhex(log["address"][2:]), topics, bytes.fromhex(log["data"][2:]))


def check_delivery(cluster: NodeCluster, message: Any, name: str, to: str, word: bytes) -> None:
    """Check a delivered call's transaction, receipt, block, log and bloom filters."""
    client = cluster.client(3, 1)
    assert name == "0x" + message.identity(cluster.genesis.parameters.receipt_form).hex()
    receipt = client.call("eth_getTransactionReceipt", name)
    transaction = client.call("eth_getTransactionByHash", name)
    alias = "0x" + alias_of(0, message.sender).hex()
    place = {"blockHash": receipt["blockHash"], "blockNumber": receipt["blockNumber"], "transactionIndex": receipt["transactionIndex"]}
    expected = place | {
        "type": "0x0",
        "hash": name,
        "receiptId": name,
        "sourceShard": "0x0",
        "kind": "0x2",
        "from": alias,
        "to": to,
        "value": "0x0",
        "input": "0x" + word.hex(),
        "gas": hex(GAS),
        "nonce": hex(2**30 + message.nonce),
        "channelPosition": hex(message.nonce),
        "chainId": hex(735_701),
        "v": hex(35 + 2 * 735_701),
        "r": "0x1",
        "s": "0x1",
    }
    assert {key: transaction[key] for key in expected} == expected
    block = client.call("eth_getBlockByHash", receipt["blockHash"], True)
    assert block["transactions"][int(receipt["transactionIndex"], 16)] == transaction
    assert transaction["gasPrice"] == block["baseFeePerGas"]
    expected = place | {
        "type": "0x0",
        "transactionHash": name,
        "status": "0x1",
        "from": alias,
        "to": to,
        "contractAddress": None,
        "effectiveGasPrice": block["baseFeePerGas"],
    }
    assert {key: receipt[key] for key in expected} == expected
    assert 21_000 < int(receipt["gasUsed"], 16) < GAS
    (log,) = receipt["logs"]
    assert (log["address"], log["data"], log["transactionHash"]) == (to, "0x" + word.hex(), name)
    asked = {"blockHash": receipt["blockHash"], "address": to, "topics": log["topics"]}
    assert client.call("eth_getLogs", asked) == [log]
    bloom, block_bloom = int(receipt["logsBloom"], 16), int(block["logsBloom"], 16)
    assert 0 < bloom.bit_count() <= 6
    assert bloom & block_bloom == bloom
    client.close()


def test_failed_cross_shard_call_is_refunded_to_the_exact_wei(cluster: NodeCluster, deployed: dict[str, str]) -> None:
    source, destination = cluster.client(0, 0), cluster.client(1, 1)
    sender = known_account(7)
    before = balance(source, sender.address)
    arguments = ("--from", "7", "--to", deployed["reverter"], "--to-shard", "1", "--value", "2.5", "--gas", str(GAS))
    told = cluster.send(*arguments, "--wait", "finalized", "--json")
    assert told.returncode == 1
    *steps, error = lines_of(told)
    assert [step["step"] for step in steps] == FAILED_STEPS, told.stdout
    cluster.wait_in_step()
    sent = source.call("eth_getTransactionReceipt", steps[0]["hash"])
    failed = destination.call("eth_getTransactionReceipt", steps[5]["hash"])
    assert (failed["status"], len(failed["logs"])) == ("0x0", 1)
    refund = system.receipt_of_log(as_log(failed["logs"][0]), 1)
    assert refund is not None
    message = system.receipt_of_log(as_log(sent["logs"][0]), 0)
    assert message is not None
    there = int(failed["gasUsed"], 16) * int(failed["effectiveGasPrice"], 16)
    here = int(sent["gasUsed"], 16) * int(sent["effectiveGasPrice"], 16)
    assert refund.amount == message.amount + message.fee - there
    assert refund.amount > 5 * COIN // 2
    wait_for("the refund here", lambda: balance(source, sender.address) == before - here - there)
    returned = source.call("eth_getTransactionByHash", steps[8]["hash"])
    assert (returned["kind"], returned["sourceShard"], returned["value"]) == ("0x0", "0x1", hex(refund.amount))
    credited = source.call("eth_getTransactionReceipt", steps[8]["hash"])
    assert (credited["gasUsed"], credited["effectiveGasPrice"], int(credited["logsBloom"], 16)) == (hex(10_500), "0x0", 0)
    returned_words = f"{show_coins(refund.amount)} coins returned to {sender.address} on shard 0"
    assert error == {"error": f"the call failed on shard 1 (reverted without a reason): {returned_words}"}
    for client in (source, destination):
        client.close()


CALLBACK_STEPS = [*CALL_STEPS, "crosslinked", "received", "callback", "finalized"]
ORDERS = json.loads((ROOT / "docs" / "examples" / "callback" / "orders.json").read_text())


def test_send_command_runs_a_call_with_a_callback(cluster: NodeCluster, deployed: dict[str, str]) -> None:
    other, data = new_account().address, "0x" + encode(("uint256",), (5,)).hex()
    options = ("--from", "8", "--to", deployed["keeper"], "--to-shard", "1", "--gas", str(GAS), "--data", data)
    options += ("--refund-to", other)
    refused = cluster.send(*options, "--callback-gas", "20000")
    assert "--callback-gas: 20000 is out of range: give the callback 21000 to 1000000 gas" in refused.stderr
    told = cluster.send(*options, "--callback-gas", "30000", "--wait", "finalized", "--json")
    assert told.returncode == 0, told.stdout + told.stderr
    steps = lines_of(told)
    assert [step["step"] for step in steps] == CALLBACK_STEPS
    cluster.wait_in_step()
    source = cluster.client(1, 0)
    ran = source.call("eth_getTransactionByHash", steps[9]["hash"])
    assert (ran["type"], ran["kind"], ran["from"]) == ("0x0", "0x4", "0x" + INBOX.hex())
    life = source.call("shard_getCrossShardTransaction", steps[0]["hash"])["receipts"][0]
    expected = {"gas": hex(30_000), "callSucceeded": True, "outcome": "success", "transactionHash": steps[9]["hash"]}
    assert expected.items() <= life["callback"].items()
    assert life["callback"]["block"]["number"] == ran["blockNumber"]
    assert balance(source, other) == int(life["returned"]["amount"], 16) + escrow_left(source, life, ran)
    source.close()


def escrow_left(client: Client, life: dict[str, Any], ran: dict[str, Any]) -> int:
    """Return the wei that were prepaid for a callback and not used for its gas."""
    sent = client.call("eth_getBlockByHash", life["sent"]["block"]["hash"], False)
    receipt = client.call("eth_getTransactionReceipt", ran["hash"])
    paid = 2 * int(life["callback"]["gas"], 16) * int(sent["baseFeePerGas"], 16)
    return paid - int(receipt["gasUsed"], 16) * int(receipt["effectiveGasPrice"], 16)


def test_contract_receives_the_outcome_of_its_call_in_a_callback(cluster: NodeCluster, deployed: dict[str, str]) -> None:
    source, account = cluster.client(2, 0), known_account(5)
    nonce = next_nonce(source, account)
    raw = sign(account, 735_700, nonce, data=ORDERS["bytecode"], gas=2_000_000)
    contract = receipt_of(source, source.call("eth_sendRawTransaction", raw))["contractAddress"]
    kinds = ("uint32", "address", "uint64", "bytes")
    for offset, (shop, state) in enumerate((("keeper", 2), ("reverter", 4)), 1):
        data = keccak256(f"order({','.join(kinds)})".encode())[:4] + encode(kinds, (1, deployed[shop], GAS, bytes(31) + b"\7"))
        raw = sign(account, 735_700, nonce + offset, to=contract, data="0x" + data.hex(), value=COIN // 100, gas=400_000)
        sent = receipt_of(source, source.call("eth_sendRawTransaction", raw))
        assert sent["status"] == "0x1"
        message = sent["logs"][0]["topics"][1]

        def told(message: str = message) -> Any:
            life = source.call("shard_getCrossShardTransaction", message)["receipts"][0]
            return life if life["callback"]["outcome"] is not None else None

        life = wait_for("the callback", told)
        assert (life["kind"], life["callback"]["outcome"], life["callback"]["callSucceeded"]) == ("0x3", "success", state == 2)
        asked = keccak256(b"states(bytes32)")[:4] + bytes.fromhex(message[2:])
        assert int(source.call("eth_call", {"to": contract, "data": "0x" + asked.hex()}, "latest"), 16) == state
        log = source.call("eth_getTransactionReceipt", life["callback"]["transactionHash"])["logs"][0]
        assert (log["address"], log["topics"][1]) == (contract, message)
        assert source.call("eth_getLogs", {"address": contract, "topics": [None, message], "fromBlock": "0x0"}) == [log]
    assert int(source.call("eth_getBalance", OUTBOX, "latest"), 16) == 0
    source.close()


@pytest.mark.release
@pytest.mark.timeout(450)
def test_slowest_possible_cross_shard_call_does_not_stop_the_shard(cluster: NodeCluster) -> None:
    """The call uses a million gas on slow code. It is delivered, and the shard continues."""
    source, destination = cluster.client(0, 0), cluster.client(0, 1)
    maker, sender = known_account(5), known_account(6)
    raw = sign(maker, 735_701, next_nonce(destination, maker), data=SLOW_INIT, gas=6_000_000)
    slow = receipt_of(destination, destination.call("eth_sendRawTransaction", raw))["contractAddress"]
    data = "0x" + OUTBOX_CONTRACT.encode_call("send", 1, slow, 0, 1_000_000, sender.address, b"").hex()
    raw = sign(sender, 735_700, next_nonce(source, sender), to=OUTBOX, value=COIN // 10, data=data, gas=200_000)
    name = receipt_of(source, source.call("eth_sendRawTransaction", raw))["logs"][0]["topics"][1]
    # Views grow until the block fits, which takes minutes where four validators share two slow cores with others.
    delivered = wait_for("delivery", lambda: destination.call("eth_getTransactionReceipt", name), 400)
    assert (delivered["status"], int(delivered["gasUsed"], 16)) == ("0x0", 1_000_000)
    cluster.wait_growth(1, 2)
    for client in (source, destination):
        client.close()


@pytest.mark.release
def test_send_rejects_invalid_call_gas_before_sending(cluster: NodeCluster) -> None:
    client = cluster.client(0, 0)
    before = next_nonce(client, known_account(8))
    for options, words in (
        (("--gas", "1000001"), "--gas: 1000001 is out of range: give this call 21000 to 1000000 gas"),
        (("--gas", "21000", "--data", "0x01"), "--gas: 21000 is out of range: give this call 21040 to 1000000 gas"),
        (("--data", "0x01"), "add --gas"),
    ):
        told = cluster.command("send", "--from", "8", "--to", "1", "--to-shard", "1", "--allow-loss", *options)
        assert told.returncode != 0
        assert words in told.stderr
    assert next_nonce(client, known_account(8)) == before
    client.close()


def test_gas_estimates_suffice_for_consecutive_cross_shard_transfers(cluster: NodeCluster) -> None:
    """Gas that is estimated at the block of one message must suffice for the next."""
    client, account = cluster.client(0, 0), known_account(8)
    data = "0x" + OUTBOX_CONTRACT.encode_call("transfer", 1, account.address).hex()
    for _ in range(3):
        asked = {"from": account.address, "to": OUTBOX, "value": "0x1", "data": data}
        gas = int(client.call("eth_estimateGas", asked), 16)
        raw = sign(account, 735_700, next_nonce(client, account), to=OUTBOX, value=1, data=data, gas=gas, maxFeePerGas=50 * GWEI)
        assert receipt_of(client, client.call("eth_sendRawTransaction", raw))["status"] == "0x1"
    client.close()
