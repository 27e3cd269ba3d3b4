"""A grant that a peer keeps from being settled ends with one error, and waiting grants spare the peer. All sleeps move a mock clock."""

import base64
from collections import Counter

import msgspec
import pytest
import trio

from node.rpc.grants import final_blocks, remote, waiting
from node.rpc.grants.polling import POLL_SECONDS
from node.rpc.grants.waiting import GOSSIP_SECONDS, STALL_SECONDS
from node.rpc.limits import FAUCET_WINDOW_SECONDS
from tests.node.rpc.grants.network import ANN, BEN, USERS
from tests.node.rpc.grants.test_other_shards import distorting, signed_by_observer

BLOCKS = 5
NONCE = "eth_getTransactionCount"


@pytest.fixture(autouse=True)
def few_blocks(monkeypatch):
    for module in (final_blocks, remote, waiting):
        monkeypatch.setattr(module, "FAUCET_PROOF_BLOCKS_MAX", BLOCKS)


async def ask_with_false_nonce(network, nonce):
    network.distort = lambda method, params, outcome: {"result": hex(nonce)} if method == NONCE and "pending" in params else outcome
    scope = await network.ask_observer(ANN)
    network.distort = distorting()
    return scope


def assert_given_up(network, cause):
    error = network.responses.pop()["error"]
    assert cause in error["message"]
    assert error["advice"].startswith("a peer has seen")
    assert signed_by_observer(network) == 1


async def assert_next_request_is_paid(network):
    await network.ask_observer(ANN)
    await network.mine(0, 0)
    assert network.responses.pop()["result"]["transactionHash"] == "0x" + list(network.mined)[-1].hex()


@pytest.mark.parametrize("has_seat", [False, True])
@pytest.mark.parametrize("client", ["waits", "disconnects", "has an early hash"])
async def test_false_nonce_ends_the_grant_with_one_error(observed, client, has_seat):
    network = observed()
    scope = await ask_with_false_nonce(network, 0xFFFFFF)
    if client == "disconnects":
        scope.cancel()
    elif client == "has an early hash":
        await trio.sleep(STALL_SECONDS + 1)
        assert "result" in network.responses.pop()
    if has_seat:
        network.give_seat()
    await network.mine_others(BLOCKS + GOSSIP_SECONDS + 2)
    assert not network.guest.client.app.faucet.promises._open
    if client != "waits":
        await trio.sleep(FAUCET_WINDOW_SECONDS + 1)
        await network.ask_observer(ANN)
    network.gossip()
    assert_given_up(network, "nonce gap")
    assert set(network.guest.client.observer.limits) == {"faucet_proof_blocks_max"}
    await assert_next_request_is_paid(network)


@pytest.mark.parametrize("has_early_hash", [False, True])
async def test_repeat_is_paid_once_if_another_grant_fills_the_gap(observed, has_early_hash):
    network = observed()
    scope = await ask_with_false_nonce(network, 1)
    if not has_early_hash:
        scope.cancel()
    await trio.sleep(FAUCET_WINDOW_SECONDS + 1)
    await network.mine(0)
    network.responses.clear()
    await network.ask_observer(ANN)
    await network.request(1, BEN)
    await network.mine(0, 0)
    network.assert_paid(ANN, BEN)


async def test_transfer_without_a_gap_waits_for_any_number_of_blocks(observed):
    network = observed()
    await network.ask_observer(ANN)
    await network.mine_others(BLOCKS + GOSSIP_SECONDS + 2)
    await network.mine(0, 0)
    network.assert_paid(ANN)


@pytest.mark.parametrize("has_early_hash", [False, True])
async def test_repeat_after_the_proof_has_expired_gets_one_error(observed, has_early_hash):
    network = observed()
    scope = await network.ask_observer(ANN)
    if not has_early_hash:
        scope.cancel()
    await trio.sleep(FAUCET_WINDOW_SECONDS + 1)
    network.distort = distorting(eth_getTransactionReceipt={"result": None}, peer_ask={"result": None})
    await network.mine(*[0] * (BLOCKS + 2))
    network.distort = distorting(eth_getTransactionReceipt={"result": None})
    await network.ask_observer(ANN)
    assert_given_up(network, "whether its transfer was mined")
    network.distort = distorting()
    await assert_next_request_is_paid(network)


async def test_false_senders_in_a_block_do_not_hide_who_took_the_nonce(observed):
    def blank(method, params, outcome):
        if method != "peer_ask" or params[0] != "Block":
            return outcome
        block = msgspec.msgpack.decode(base64.b64decode(outcome["result"]))
        for each in block["transactions"]:
            each["sender"] = bytes(20)
        return {"result": base64.b64encode(msgspec.msgpack.encode(block)).decode()}

    network = observed()
    await network.ask_observer(ANN)
    await network.request(1, BEN)
    network.distort = blank
    await network.mine(1, 0, 0, 0)
    network.assert_paid(ANN, BEN)


@pytest.mark.parametrize("is_failing", [False, True])
async def test_waiting_grants_share_the_nonce_and_seldom_check_the_pool(observed, is_failing):
    def count(method, params, outcome):
        calls[method] += 1
        return {"result": "0x"} if is_failing and method == NONCE else outcome

    calls = Counter()
    network = observed()
    users = USERS[:8]
    for user in users:
        await network.ask_observer(user)
    network.distort = count
    await network.mine_others(GOSSIP_SECONDS)
    assert 0 < calls[NONCE] <= GOSSIP_SECONDS / POLL_SECONDS + 1
    assert calls["debug_getRawTransaction"] <= len(users)
    network.distort = distorting()
    await network.mine(0, 0)
    network.assert_paid(*users)


async def test_repeat_just_after_a_lost_nonce_does_not_trust_a_shared_read(observed):
    network = observed()
    await network.ask_observer(ANN)
    await network.request(1, BEN)
    await trio.sleep(STALL_SECONDS + 1)
    network.responses[:] = [each for each in network.responses if each["result"]["address"] == BEN]
    network.nursery.start_soon(network.mine_others, 1)  # The promise polls the nonce.
    await trio.sleep(0.05)
    network.nursery.start_soon(network.mine, 1)
    await trio.sleep(0.05)
    await network.ask_observer(ANN)
    await network.mine(0, 0, 0, 0)
    network.assert_paid(ANN, BEN)
