"""Every grant is paid once, by the transaction that its response names. All sleeps move a mock clock."""

from dataclasses import replace

import pytest
import trio

from node.backend.call_gate import CallGate
from node.backend.values import BlockRef
from node.executors.requests import reads
from node.rpc.faucet import PUBLIC_KEY
from node.rpc.limits import FAUCET_GRANTS_PER_ADDRESS_MAX, FAUCET_WAIT_SECONDS_MAX, FAUCET_WINDOW_SECONDS
from node.rpc.transport.app import RpcRouter
from primitives.errors import ExecutorLost, InvalidQuery, QueryReason
from shard.pool import DropReason
from shard.transactions.encoding import encode_signed
from tests.node.rpc.fake import CHAIN_ID, Client
from tests.node.rpc.grants.network import ANN, BEN, FAUCET, SLOW, USERS


@pytest.mark.parametrize("users", [USERS, [ANN] * 8], ids=["a class", "one address"])
async def test_four_nodes_that_take_the_same_nonces_pay_everybody(start, users):
    network = start(4)
    for i, user in enumerate(users):
        await network.request(i % 4, user)
    assert not network.responses
    await network.mine(0, 1, 2, 3)
    network.assert_paid(*users)


@pytest.mark.parametrize("leader", [0, 1])
async def test_replaced_transfer_is_signed_again_only_if_no_other_node_mines_it(start, leader):
    network = start()
    await network.request(0, ANN)
    network.shards[0].add(
        encode_signed(PUBLIC_KEY, chain_id=CHAIN_ID, nonce=0, fee=10**14, tip=10**13, gas=21_000, to=FAUCET, value=0, data=b"")
    )
    await network.mine_others(20)
    await network.mine(leader, 0)
    network.assert_paid(ANN)
    assert len(network.mined) == 2 - leader


async def test_evicted_transfer_returns_to_the_pool(start):
    network = start()
    await network.request(0, ANN)
    pool = network.shards[0].held
    (sent,) = pool.by_arrival()
    pool.discard(sent.hash, DropReason.EVICTED, 0)
    await trio.sleep(10)
    assert [each.hash for each in pool.by_arrival()] == [sent.hash]


@pytest.mark.parametrize("leaders", [(), (0,), (1,)], ids=["pooled", "mined", "lost"])
async def test_retry_after_a_disconnect_resumes_the_grant(start, leaders):
    network = start()
    (await network.request(0, ANN)).cancel()
    await network.request(1, BEN)
    await network.mine(*leaders)
    await network.request(0, ANN)
    await network.mine(0, 1)
    network.assert_paid(ANN, BEN)


async def test_retry_that_arrives_before_the_disconnect_is_noticed_resumes_the_grant(start):
    network = start()
    first = await network.request(0, ANN)
    await network.mine_others(10)
    await network.request(0, ANN)
    first.cancel()
    await network.mine(0)
    network.assert_paid(ANN)


async def test_two_early_retries_for_one_address_resume_both_grants(start):
    network = start()
    firsts = [await network.request(0, ANN) for _ in range(2)]
    await network.mine_others(10)
    for _ in firsts:
        await network.request(0, ANN)
    for first in firsts:
        first.cancel()
        await trio.sleep(0.1)
    await network.mine(0)
    network.assert_paid(ANN, ANN)


async def test_requests_cannot_pile_up_behind_an_overdue_one(start):
    network = start()
    await network.request(0, ANN)
    await network.mine_others(10)
    for _ in range(FAUCET_GRANTS_PER_ADDRESS_MAX + 3):
        await network.request(0, ANN)
    assert [each["error"]["code"] for each in network.responses] == [-32005] * 3


async def test_late_request_after_a_disconnect_is_a_new_grant(start):
    network = start()
    (await network.request(0, ANN)).cancel()
    await network.mine(0)
    await trio.sleep(FAUCET_WINDOW_SECONDS)
    await network.request(0, ANN)
    await network.mine(0)
    assert network.responses[0]["result"]["nonce"] == "0x1"


async def test_blocks_without_the_transfer_give_an_error_and_a_much_later_retry_is_paid_once(start):
    network = start()
    await network.request(0, ANN)
    await network.mine_others(FAUCET_WAIT_SECONDS_MAX + 2 * FAUCET_WINDOW_SECONDS)
    assert [each["error"]["code"] for each in network.responses] == [4]
    assert network.clients[0].observer.limits == ["faucet_wait_seconds_max"]
    await network.request(0, ANN)
    await network.mine(1)
    network.assert_paid(ANN)


@pytest.mark.parametrize("leader", [0, 1])
async def test_transfer_from_before_a_restart_displaces_no_grant(start, leader):
    network = start()
    (await network.request(0, ANN)).cancel()
    network.clients[0] = Client(node=network.clients[0].node)  # The journal keeps the pool.
    await network.request(1, BEN)
    await network.mine(leader, 0, 1)
    assert ["0x" + each.to.hex() for each in network.mined.values()] == [ANN, BEN][leader:]
    assert network.responses[0]["result"]["transactionHash"] == "0x" + [*network.mined][-1].hex()


@pytest.mark.parametrize("parameters", [SLOW, {"developer_controls": True}])
async def test_with_slow_blocks_only_contested_transfers_wait_for_one(start, parameters):
    network = start(**parameters)
    for node, user in ((0, ANN), (1, BEN), (1, USERS[2])):
        await network.request(node, user)
    network.gossip()
    await trio.sleep(5)
    assert [each["result"]["address"] for each in network.responses] == [USERS[2]]
    await network.mine(0)
    await trio.sleep(8)
    await network.mine(0)
    network.assert_paid(*USERS[:3])


async def test_node_without_peers_waits_for_a_slow_block(start):
    network = start(**SLOW)
    network.clients[0].node.peers = lambda: 0
    await network.request(0, ANN)
    await trio.sleep(20)
    assert not network.responses


async def test_crashed_executor_does_not_end_the_wait(start):
    network = start()
    await network.request(0, ANN)
    network.shards[0].raises = ExecutorLost("exited")
    await network.mine(1)
    network.shards[0].raises = None
    await network.mine(1)
    network.assert_paid(ANN)


@pytest.mark.parametrize("is_hosted", [True, False], ids=["state sync", "rotation"])
async def test_node_that_misses_the_block_does_not_pay_again(start, is_hosted):
    async def skipped(request):
        raise InvalidQuery(QueryReason.HISTORY_BEGINS, "history begins later")

    async def no_receipt(hash):
        return None

    network = start()
    await network.request(0, ANN)
    network.shards[0].receipt = no_receipt
    network.shards[0].answers[reads.TransactionAt] = skipped
    if not is_hosted:
        network.clients[0].node.shards[0] = None
    await network.mine(1, 1)
    assert len(network.mined) == 1
    assert "if the coins do not arrive" in network.responses[0]["error"]["message"]


async def test_batch_waits_for_one_block_and_keeps_the_limits(start):
    network = start()
    users = USERS[1:] + [ANN] * FAUCET_GRANTS_PER_ADDRESS_MAX
    await network.batch(0, [("dev_faucet", user) for user in [*users, ANN, "0x1"]])
    await network.mine(1)
    network.assert_paid(*users)
    assert [each["error"]["code"] for each in network.responses[-2:]] == [-32005, -32602]
    assert [int(each["result"]["nonce"], 16) for each in network.responses[:-2]] == [*range(len(users))]


async def test_grants_between_other_calls_of_a_batch_wait_for_one_block(start):
    network = start()
    count = ("eth_getTransactionCount", "0x" + FAUCET.hex(), "pending")
    await network.batch(0, [call for user in USERS for call in (("dev_faucet", user), count)])
    await network.mine(1)
    assert [int(each["result"], 16) for each in network.responses[1::2]] == [*range(1, len(USERS) + 1)]
    del network.responses[1::2]
    network.assert_paid(*USERS)


async def test_grants_on_one_websocket_wait_for_one_block_and_delay_no_other_call(start):
    network = start()
    await network.websocket(0, [*(("dev_faucet", user) for user in USERS), ("eth_chainId",)])
    assert [each["result"] for each in network.responses] == [hex(CHAIN_ID)]
    network.responses.clear()
    await network.mine(1)
    network.assert_paid(*USERS)


async def test_reset_during_a_stall_does_not_wait_for_a_grant_and_ends_it(start):
    network = start()
    client = network.clients[0]
    gate = CallGate()
    client.app = RpcRouter(client.node, version="shardnet/test", allowed_hosts=[], observe=client.observer, call_gate=gate)
    await network.request(0, ANN)
    heads = client.shard.heads()
    async with gate.closed():
        client.shard.heads = lambda: replace(heads, latest=BlockRef(0, bytes(32)))
    await trio.sleep(5)
    assert "if the coins do not arrive" in network.responses[0]["error"]["message"]


@pytest.mark.parametrize("factor", [50, 10**6])
async def test_single_node_responds_at_once_and_a_rising_base_fee_loses_no_grant(start, factor):
    network = start(1)
    await network.request(0, ANN)
    network.base_fee = factor * 10**9
    await network.request(0, BEN)
    assert len(network.responses) == 2
    network.base_fee = 50 * 10**9
    await network.mine(0)
    network.assert_paid(ANN, BEN)
