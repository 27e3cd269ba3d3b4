"""The faucet pays once on a shard that only peers run, whatever they respond. All sleeps move a mock clock."""

import base64
from dataclasses import replace

import msgspec
import pytest
import trio

from node.executors.requests import reads
from node.rpc.faucet import PUBLIC_KEY
from node.rpc.grants import final_blocks, remote
from node.rpc.grants.waiting import STALL_SECONDS
from node.rpc.limits import FAUCET_GRANTS_PER_ADDRESS_MAX, FAUCET_WAIT_SECONDS_MAX, FAUCET_WINDOW_SECONDS
from p2p.network import RequestFailed, RequestFailure
from primitives.errors import ExecutorLost, InvalidQuery, QueryReason
from primitives.headers import ShardHeader
from shard.engine.list_root import list_root
from shard.pool import DropReason
from shard.transactions.encoding import encode_signed
from shard.views import CallOutcome
from tests.node.rpc.fake import CHAIN_ID, CONTRACT
from tests.node.rpc.grants.network import ANN, BEN, FAUCET, SLOW

SEND = "eth_sendRawTransaction"


def foreign(fee: int) -> bytes:
    """Return a transaction with nonce 0 that a stranger has signed with the faucet's public key."""
    return encode_signed(PUBLIC_KEY, chain_id=CHAIN_ID, nonce=0, fee=fee, tip=fee, gas=21_000, to=FAUCET, value=0, data=b"")


def distorting(**outcomes):
    return lambda method, params, outcome: outcomes.get(method, outcome)


def signed_by_observer(network) -> int:
    return len({raw for raw in network.shards[0].submitted if raw not in network.shards[1].submitted})


async def test_observer_pays_under_its_own_limits_and_forwards_no_faucet_request(observed):
    network = observed()
    for _ in range(FAUCET_GRANTS_PER_ADDRESS_MAX + 1):
        await network.ask_observer(ANN)
    assert [each["error"]["code"] for each in network.responses] == [-32005]
    await network.request(0, ANN)
    await network.mine(1)
    network.assert_paid(*[ANN] * (FAUCET_GRANTS_PER_ADDRESS_MAX + 1))
    assert not any(method.startswith("dev_") for method in network.methods)


async def test_observer_without_a_faucet_or_a_peer_sends_nothing(observed):
    network = observed()
    peer = network.guest.network.answers.pop("a")
    for _ in range(FAUCET_GRANTS_PER_ADDRESS_MAX + 1):
        assert "not hosted by this node or its peers" in (await network.guest.client.error("dev_faucet", ANN))[1]
    network.guest.network.answers["a"] = peer
    network.guest.client.app.faucet.key = None
    assert "turned off" in (await network.guest.client.error("dev_faucet", ANN))[1]
    assert not network.methods


async def test_grant_that_loses_its_nonce_is_signed_again_only_once_that_block_is_finalized(observed):
    network = observed()
    network.is_finalizing = False
    await network.ask_observer(ANN)
    await network.request(1, BEN)
    await network.mine(1, 0, 0)
    assert signed_by_observer(network) == 1
    network.is_finalizing = True
    await network.mine(0, 0, 0)
    network.assert_paid(ANN, BEN)


async def test_stale_nonce_of_a_lagging_peer_only_delays_the_grant(observed):
    network = observed()
    await network.request(1, BEN)
    await network.mine(1, 1, 1)
    network.distort = lambda method, params, outcome: {"result": "0x0"} if "pending" in params and trio.current_time() < 3.5 else outcome
    await network.ask_observer(ANN)
    await network.mine(0, 0, 0)
    network.assert_paid(ANN, BEN)


@pytest.mark.parametrize("failure", [RequestFailure.TIMEOUT, RequestFailure.REFUSED, RequestFailure.NOT_CONNECTED])
@pytest.mark.parametrize("has_arrived", [True, False])
async def test_send_with_an_unknown_outcome_is_paid_once(observed, failure, has_arrived):
    def lose(method, params, outcome):
        if method == SEND and trio.current_time() < 0.1:
            if not has_arrived:
                network.shards[0].submitted.clear()
                network.shards[0].held.discard(bytes.fromhex(outcome["result"][2:]), DropReason.EVICTED, 0)
            raise RequestFailed(failure)
        return outcome

    network = observed()
    network.distort = lose
    await network.ask_observer(ANN)
    await network.mine(1, 1, 1)
    network.assert_paid(ANN)


@pytest.mark.parametrize("message", ["nonce too low", "replacement transaction underpriced", "already known", "txpool is full"])
async def test_transfer_that_a_peer_rejects_and_mines_all_the_same_is_paid_once(observed, message):
    network = observed()
    network.distort = distorting(eth_sendRawTransaction={"error": {"code": -32000, "message": message}})
    await network.ask_observer(ANN)
    if message == "txpool is full":
        error = network.responses[0]["error"]
        assert (error["message"], "same grant only at this node and within 60 s" in error["advice"]) == (message, True)
        assert error["advice"].startswith("a peer has seen")
        await network.ask_observer(ANN)
    await network.mine(1, 1)
    network.assert_paid(ANN)


@pytest.mark.parametrize("is_mined", [True, False])
async def test_false_nonce_and_withheld_receipt_cause_no_second_transfer(observed, is_mined):
    network = observed()
    await network.ask_observer(ANN)
    network.distort = distorting(eth_getTransactionCount={"result": "0x1"}, eth_getTransactionReceipt={"result": None})
    if not is_mined:
        await network.mine_others(FAUCET_WAIT_SECONDS_MAX + FAUCET_WINDOW_SECONDS + 1)
        assert network.responses[0]["error"]["code"] == 4
        await network.ask_observer(ANN)
    await network.mine(1, 1, 1)
    network.assert_paid(ANN)


@pytest.mark.parametrize("forged", ["transactions", "header"])
async def test_forged_block_causes_no_second_transfer(observed, forged):
    """The transfer is mined, but the peer presents a block in which another transaction has its nonce."""

    def forge(method, params, outcome):
        if method == "peer_ask" and params[0] == "Block":
            block = network.blocks[11]
            raw = foreign(10**14)
            head = replace(ShardHeader.decode(block.header), transactions_root=list_root([raw]))
            transactions = (msgspec.structs.replace(block.transactions[0], raw=raw),)
            block = msgspec.structs.replace(block, transactions=transactions, header=head.encode() if forged == "header" else block.header)
            return {"result": base64.b64encode(msgspec.msgpack.encode(block)).decode()}
        return {"result": None} if method == "eth_getTransactionReceipt" else outcome

    network = observed()
    await network.ask_observer(ANN)
    network.distort = forge
    await network.mine(1, 1, 1)
    assert not network.responses
    network.distort = distorting()
    await network.mine(1)
    network.assert_paid(ANN)


async def test_nonce_that_no_recent_block_explains_ends_the_wait(observed, monkeypatch):
    for module in (remote, final_blocks):
        monkeypatch.setattr(module, "FAUCET_PROOF_BLOCKS_MAX", 3)
    network = observed()
    await network.ask_observer(ANN)
    network.distort = distorting(eth_getTransactionCount={"result": "0x1"})
    await network.mine_others(5)
    assert "if the coins do not arrive" in network.responses[0]["error"]["message"]
    assert (network.guest.client.observer.limits, signed_by_observer(network)) == (["faucet_proof_blocks_max"], 1)


@pytest.mark.parametrize("result", [None, "", "0x", "0x" + "f" * 65, 7, [], {"pending": {"0": 1}}])
@pytest.mark.parametrize("method", ["eth_getBalance", "eth_getTransactionCount", "txpool_contentFrom", "peer_ask"])
async def test_malformed_result_gives_an_error_that_says_to_retry(observed, method, result):
    network = observed()
    network.distort = distorting(**{method: {"result": result}})
    assert (await network.guest.client.error("dev_faucet", ANN))[0] == -32005
    assert not network.shards[0].submitted


async def test_hash_comes_early_in_a_stall_and_a_repeat_before_the_proof_is_the_same_grant(observed):
    network = observed()
    network.is_finalizing = False
    await network.ask_observer(ANN)
    await network.request(1, BEN)
    await trio.sleep(STALL_SECONDS + 1)
    assert [each["result"]["nonce"] for each in network.responses] == ["0x0"] * 2
    await network.mine(1)
    del network.responses[0]
    await network.ask_observer(ANN)
    network.is_finalizing = True
    await network.mine(0, 0, 0, 0)
    network.assert_paid(ANN, BEN)


async def test_promise_outlasts_the_absence_of_all_peers(observed):
    network = observed(**SLOW)
    await network.ask_observer(ANN)
    await trio.sleep(5)
    assert "result" in network.responses[0]
    peer = network.guest.network.answers.pop("a")
    await network.request(1, BEN)
    await network.mine(1, 1)
    network.guest.network.answers["a"] = peer
    await trio.sleep(10)
    await network.mine(0)
    assert network.recipients() == [ANN, BEN]


async def test_hash_that_no_peer_has_is_not_returned_in_a_stall(observed):
    network = observed()
    network.shards[0].add(foreign(10**14))
    network.distort = lambda method, params, outcome: {"result": "0x0"} if "pending" in params else outcome
    await network.ask_observer(ANN)
    await trio.sleep(20)
    assert not network.responses


@pytest.mark.parametrize(("reason", "pooled"), [(DropReason.EVICTED, 1), (DropReason.OPERATOR, 0)])
async def test_promised_transfer_returns_to_the_peers_pool_unless_a_person_removed_it(observed, reason, pooled):
    network = observed()
    await network.ask_observer(ANN)
    await trio.sleep(STALL_SECONDS + 1)
    pool = network.shards[0].held
    (sent,) = pool.by_arrival()
    pool.discard(sent.hash, reason, 0)
    await trio.sleep(10)
    assert len(pool) == pooled


async def test_underpriced_transaction_of_a_stranger_is_replaced(observed):
    network = observed()
    network.shards[0].add(foreign(network.base_fee - 1))
    await network.ask_observer(ANN)
    await network.mine(0)
    network.assert_paid(ANN)


async def test_recipient_that_rejects_coins_gets_an_error_before_or_after_the_block(observed):
    network = observed()
    contract = "0x" + CONTRACT.hex()
    success = network.shards[0].outcome
    network.shards[0].outcome = CallOutcome(False, b"", 21_004, "execution reverted")
    assert "with 100,000 gas (execution reverted)" in (await network.guest.client.error("dev_faucet", contract))[1]
    network.shards[0].outcome = success
    network.rejecting.add(contract)
    await network.ask_observer(contract)
    await network.mine(0, 0)
    assert "got no coins" in network.responses[0]["error"]["message"]
    assert network.recipients() == [contract]


@pytest.mark.parametrize("leader", [0, 1], ids=["mined", "lost"])
@pytest.mark.parametrize("has_history", [True, False])
async def test_node_that_gains_the_shard_pays_once(observed, leader, has_history):
    async def skipped(request):
        raise InvalidQuery(QueryReason.HISTORY_BEGINS, "history begins later")

    async def receipt_after_sync(hash):
        found = await network.shards[0].receipt(hash)
        return found if found and found.transaction.block_number > 11 else None

    network = observed()
    await network.ask_observer(ANN)
    await network.request(1, BEN)
    own = network.give_seat()
    if not has_history:
        own.answers[reads.TransactionAt] = skipped
        own.receipt = receipt_after_sync
    await network.mine(leader, 2, 2, 2)
    network.assert_paid(ANN, BEN)


@pytest.mark.parametrize("leader", [1, 2], ids=["lost", "mined"])
async def test_node_that_loses_the_shard_pays_once(observed, leader):
    network = observed()
    network.give_seat()
    await network.ask_observer(ANN)
    await network.request(1, BEN)
    network.nursery.start_soon(network.mine, leader)
    network.observer.shards[0] = None
    await trio.sleep(1.1)
    network.take_seat()
    await network.mine(0, 0, 0)
    network.assert_paid(ANN, BEN)


async def test_node_that_loses_the_shard_while_it_submits_sends_the_same_transfer_to_a_peer(observed):
    async def stopped(raw):
        sent.append(raw)
        network.take_seat()
        raise ExecutorLost("stopped")

    sent = []
    network = observed()
    network.give_seat().submit = stopped
    await network.ask_observer(ANN)
    await network.mine(0)
    network.assert_paid(ANN)
    assert network.shards[0].submitted == sent
