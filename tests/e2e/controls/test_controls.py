"""Developer controls on a single-node network."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from shard.transactions import encode_impersonated
from shardnet.client.rpc import CallRefused
from tests.e2e.accounts import KEEPER_INIT, known_account, sign
from tests.e2e.harness import balance, make_options, running, wait_for

COIN = 10**18
SOMEBODY = "0x" + "5b" * 20
CONTRACT = "0x" + "5c" * 20
ANSWER = "0x602a5f5260205ff3"
"""Returns 42."""
BLOCKS_IN_PROGRESS_MAX = 4
"""Number of blocks that may still follow without a pause once the last transaction has arrived."""


@pytest.fixture(scope="module")
def solo(tmp_path_factory):
    with running(tmp_path_factory.mktemp("controls") / "network", make_options(nodes=1)) as cluster:
        yield cluster


def newest(client):
    block = client.call("eth_getBlockByNumber", "latest", False)
    return int(block["number"], 16), int(block["timestamp"], 16)


def receipt_of(client, transaction):
    return wait_for(f"receipt of {transaction}", lambda: client.call("eth_getTransactionReceipt", transaction))


def hold_mining(client):
    """Stop the shards from building blocks by themselves. Mine one block, so that none is still in progress."""
    client.call("evm_setAutomine", False)
    client.call("evm_mine")


def require_sound(cluster):
    audited = cluster.command("audit")
    assert audited.returncode == 0, audited.stderr
    assert "everything adds up" in audited.stdout


def test_mining_and_time_controls_set_block_heights_and_timestamps(solo):
    client = solo.client()
    hold_mining(client)
    height, _ = newest(client)
    assert int(client.call("dev_mine", 5), 16) == height + 5
    _, before = newest(client)
    client.call("evm_increaseTime", 86_400)
    client.call("evm_mine")
    _, after = newest(client)
    assert 86_400 <= after - before < 2 * 86_400
    client.call("evm_setNextBlockTimestamp", after + 1_000)
    client.call("evm_mine")
    assert newest(client)[1] == after + 1_000
    client.call("hardhat_mine", "0x3", "0x3c")
    height, last = newest(client)
    times = [int(client.call("eth_getBlockByNumber", hex(number), False)["timestamp"], 16) for number in range(height - 2, height + 1)]
    assert [times[1] - times[0], times[2] - times[1]] == [60, 60]
    with pytest.raises(CallRefused, match="is not after the newest block's timestamp"):
        client.call("evm_setNextBlockTimestamp", last)
    # the other shard goes by the same clock
    other = solo.client(shard=1)
    other.call("evm_mine")
    assert newest(other)[1] >= last
    client.call("dev_setAutomine", False)
    require_sound(solo)


def test_automine_includes_transactions_without_waiting_for_the_block_time(solo):
    client, there = solo.client(), solo.client(shard=1)
    client.call("evm_setAutomine", True)
    client.call("anvil_impersonateAccount", known_account(3).address)
    bob = "0x" + "b0" * 20
    call = client.call("shard_buildTransfer", "0x0", "0x1", bob, hex(COIN))
    fields = {"from": known_account(3).address, "to": call["to"], "data": call["data"], "value": call["value"]}
    height, _ = newest(client)
    for count in range(1, 6):
        receipt_of(client, client.call("eth_sendTransaction", fields))
        wait_for(f"coin {count} on the other shard", lambda count=count: balance(there, bob) == count * COIN)
    assert newest(client)[0] >= height + 5
    # Without work, blocks return to the idle pace. A slow machine only builds fewer of them per second.
    began = time.monotonic()
    height, _ = newest(client)
    wait_for("idle blocks", lambda: newest(client)[0] > height + BLOCKS_IN_PROGRESS_MAX)
    idle_blocks = newest(client)[0] - height - BLOCKS_IN_PROGRESS_MAX
    assert idle_blocks * solo.options.idle_block_time_ms <= 1000 * (time.monotonic() - began)
    client.call("dev_setAutomine", False)
    require_sound(solo)


def test_transactions_stay_pooled_until_mined_when_automine_is_off(solo):
    client, sender = solo.client(), known_account(6)
    hold_mining(client)
    height, _ = newest(client)
    sent, dropped = (client.call("eth_sendRawTransaction", sign(sender, 735_700, nonce, to=SOMEBODY, value=1)) for nonce in (0, 1))
    # A control builds a block that includes no other transaction.
    client.call("anvil_setBalance", SOMEBODY, hex(COIN))
    assert (newest(client)[0], client.call("txpool_status")["pending"]) == (height + 1, "0x2")
    assert client.call("anvil_dropTransaction", dropped) == dropped
    client.call("hardhat_setNextBlockBaseFeePerGas", hex(10**10))
    client.call("anvil_setBalance", SOMEBODY, hex(COIN))
    client.call("evm_mine", {"blocks": 2})
    mined = client.call("eth_getTransactionReceipt", sent)
    assert int(mined["blockNumber"], 16) == newest(client)[0] - 1 == height + 4
    assert client.call("eth_getBlockByNumber", mined["blockNumber"], False)["baseFeePerGas"] == hex(10**10)
    assert client.call("eth_getTransactionReceipt", dropped) is None
    assert client.call("shard_getDroppedTransaction", dropped)["reason"] == "dropped"
    assert client.call("shard_getDroppedTransaction", sent) is None
    client.call("dev_setAutomine", False)
    require_sound(solo)


def test_send_command_stops_waiting_when_a_revert_drops_its_transaction(solo):
    client, sender = solo.client(), known_account(6).address
    snapshot = client.call("evm_snapshot")
    with ThreadPoolExecutor(1) as threads:
        sending = threads.submit(solo.send, "--from", "6", "--to", SOMEBODY, "--value", "1", "--nonce", "1000")
        (queued,) = wait_for("the queued transaction", lambda: client.call("txpool_contentFrom", sender)["queued"] or None).values()
        client.call("evm_revert", snapshot)
        done = sending.result()
    reason = "the chain was reset or reverted to a snapshot: send it again if you still need it"
    assert (done.returncode, done.stderr) == (1, f"error: {queued['hash']} was dropped because {reason}\n")


def test_epoch_jump_method_starts_the_next_epoch(solo):
    client = solo.client()
    began = time.monotonic()
    first = int(client.call("dev_jumpEpoch"), 16)
    head = client.batch([("beacon_getHead", ())], "/beacon")[0]
    second = int(client.call("dev_jumpEpoch"), 16)
    assert first <= int(head["epoch"], 16) < second
    # An epoch also ends by itself, but not before most of its block times have passed.
    epoch_seconds_min = solo.options.epoch_length * solo.options.block_time_ms / 2000
    assert (second - first - 1) * epoch_seconds_min <= time.monotonic() - began


def test_account_setters_change_balance_code_storage_and_nonce(solo):
    client, rich = solo.client(), known_account(0).address
    assert client.call("hardhat_setBalance", SOMEBODY, hex(3 * COIN)) is True
    client.call("anvil_setBalance", rich, hex(COIN))
    assert (balance(client, SOMEBODY), balance(client, rich)) == (3 * COIN, COIN)
    client.call("anvil_setCode", CONTRACT, ANSWER)
    assert int(client.call("eth_call", {"to": CONTRACT}, "latest"), 16) == 42
    client.call("anvil_setStorageAt", CONTRACT, "0x7", "0x" + "00" * 31 + "09")
    assert int(client.call("eth_getStorageAt", CONTRACT, "0x7", "latest"), 16) == 9
    client.call("hardhat_setNonce", CONTRACT, 5)
    assert client.call("eth_getTransactionCount", CONTRACT, "latest") == "0x5"
    with pytest.raises(CallRefused, match="is 5 and cannot decrease"):
        client.call("hardhat_setNonce", CONTRACT, 4)
    with pytest.raises(CallRefused, match="is a system contract"):
        client.call("anvil_setBalance", "0x0000000000000000000000000000000000005a01", "0x0")
    # Pooled transactions are checked against the edited account.
    waiting = sign(known_account(2), 735_700, 1, to=SOMEBODY, value=1)
    sent = client.call("eth_sendRawTransaction", waiting)
    client.call("dev_setNonce", known_account(2).address, 1)
    wait_for("the transaction whose nonce was made the next", lambda: client.call("txpool_status")["queued"] == "0x0")
    receipt_of(client, sent)
    require_sound(solo)


def test_impersonated_contract_sends_within_and_across_shards(solo):
    client = solo.client()
    client.call("anvil_setCode", CONTRACT, ANSWER)
    client.call("anvil_setBalance", CONTRACT, hex(2 * COIN))
    with pytest.raises(CallRefused, match="is not impersonated"):
        client.call("eth_sendTransaction", {"from": CONTRACT, "to": SOMEBODY, "value": "0x1"})
    client.call("hardhat_impersonateAccount", CONTRACT)
    before = balance(client, SOMEBODY)
    sent = receipt_of(client, client.call("eth_sendTransaction", {"from": CONTRACT, "to": SOMEBODY, "value": hex(7)}))
    assert (sent["status"], sent["from"]) == ("0x1", CONTRACT)
    assert balance(client, SOMEBODY) == before + 7
    call = client.call("shard_buildTransfer", "0x0", "0x1", SOMEBODY, hex(COIN))
    fields = {"from": CONTRACT, "to": call["to"], "data": call["data"], "value": call["value"]}
    receipt_of(client, client.call("eth_sendTransaction", fields))
    wait_for("the coin on the other shard", lambda: balance(solo.client(shard=1), SOMEBODY) == COIN)
    deployed = receipt_of(client, client.call("eth_sendTransaction", {"from": CONTRACT, "data": KEEPER_INIT}))
    assert client.call("eth_getCode", deployed["contractAddress"], "latest") != "0x"
    client.call("hardhat_stopImpersonatingAccount", CONTRACT)
    with pytest.raises(CallRefused, match="is not impersonated"):
        client.call("eth_sendTransaction", {"from": CONTRACT, "to": SOMEBODY})
    trace = client.call("debug_traceTransaction", sent["transactionHash"], {"tracer": "callTracer"})
    assert (trace["from"], trace["value"]) == (CONTRACT, "0x7")
    require_sound(solo)


def test_unsigned_transaction_of_a_non_impersonated_account_is_rejected(solo):
    client, sender = solo.client(), bytes.fromhex(known_account(5).address[2:])
    forged = encode_impersonated(chain_id=735_700, sender=sender, nonce=0, fee=10**10, tip=1, gas=21_000, to=b"\1" * 20, value=1, data=b"")
    with pytest.raises(CallRefused, match="is not impersonated"):
        client.call("eth_sendRawTransaction", "0x" + forged.hex())


def test_anvil_reset_returns_the_chain_to_genesis(solo):
    client = solo.client()
    client.call("anvil_setBalance", SOMEBODY, hex(COIN))
    id = client.call("evm_snapshot")
    client.call("anvil_reset")
    assert balance(client, SOMEBODY) == 0
    assert client.call("evm_revert", id) is False
    client.call("evm_mine")
    assert newest(client)[0] >= 1
    require_sound(solo)


@pytest.mark.release
def test_acknowledged_transactions_survive_a_kill_unless_they_were_dropped_or_reverted(solo):
    client, sender = solo.client(), known_account(7).address
    client.call("anvil_impersonateAccount", sender)
    nonce = int(client.call("eth_getTransactionCount", sender, "pending"), 16)

    def send(ahead):
        return client.call("eth_sendTransaction", {"from": sender, "to": SOMEBODY, "gas": hex(21_000), "nonce": hex(nonce + ahead)})

    snapshot, undone = client.call("evm_snapshot"), send(0)
    receipt_of(client, undone)
    assert client.call("evm_revert", snapshot)
    kept, dropped = send(1), send(2)  # behind a nonce gap, so they stay in the pool
    client.call("anvil_dropTransaction", dropped)
    solo.kill(0)
    solo.start(0)
    solo.wait_ready(0)
    client = solo.client()
    wait_for("the replay", lambda: client.call("eth_getTransactionByHash", kept))
    assert [client.call("eth_getTransactionByHash", each) for each in (undone, dropped)] == [None, None]
