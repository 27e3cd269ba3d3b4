"""A verifier against the contract: the false outputs that it finds, its reward, and its stored history."""

import pytest

from primitives.errors import UserError
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.database import MemoryDatabase
from shardnet.apps.rollup import follower as module
from shardnet.apps.rollup.follower import Follower, follow
from shardnet.apps.rollup.ledger import Ledger
from shardnet.apps.rollup.posted import read_post
from shardnet.client.sender import TIP_WEI
from tests.shard.engine.support import address
from tests.shardnet.apps.rollup.lab import BOND, CHAIN_ID, GAS, SEQUENCER, USER, VERIFIER
from tests.shardnet.apps.rollup.node import DirectSettlement, secret

COIN = 10**18


class Verifier:
    def __init__(self, lab, node, database=None):
        self.ledger = Ledger(database or MemoryDatabase(), CHAIN_ID, GAS)
        self.follower = Follower(DirectSettlement(node, lab.contract), self.ledger, secret(VERIFIER))
        self.told = []

    def look(self):
        follow(self.follower, self.ledger, self.told.append)


def lie(lab):
    """Post a correct batch, then one with a false output."""
    assert lab.post(lab.block(deposits=lab.queue)).status == 1
    assert lab.post(*(lab.block(lab.transaction(USER, address(9), 10**15 + i)) for i in range(3)), lie_at=1).status == 1


def test_verifier_challenges_a_false_output_and_gets_half_the_bond(lab):
    lie(lab)
    verifier, before = Verifier(lab, lab.node), lab.world.balance(address(VERIFIER))
    verifier.look()
    assert lab.contract.ask("count") == 1
    assert BOND // 2 - COIN // 10 < lab.world.balance(address(VERIFIER)) - before < BOND // 2
    assert verifier.follower.safe == 1
    assert "the output of block 3 is false (batch 1)" in verifier.told


def test_non_canonical_call_data_does_not_hide_a_false_output(lab):
    """The contract accepts ABI offsets and padding that ordinary encoders never produce."""
    data = lab.contract.data

    def unusual(method, *arguments):
        found = data(method, *arguments)
        if method != "post":
            return found
        # Move one block's bytes to the end of the call data, with other bytes after it, where no ordinary encoder would put them.
        lists = 4 + 7 * 32
        blocks = 4 + int.from_bytes(found[lists : lists + 32], "big")
        place = blocks + 32 + int.from_bytes(found[blocks + 32 : blocks + 64], "big")
        size = int.from_bytes(found[place : place + 32], "big")
        text = found[place : place + 32 + size] + b"\xff" * 7
        moved = found[: blocks + 32] + (len(found) - blocks - 32).to_bytes(32, "big") + found[blocks + 64 :]
        return moved + text

    lab.contract.data = unusual
    lie(lab)
    verifier = Verifier(lab, lab.node)
    verifier.look()
    assert lab.contract.ask("count") == 1
    assert verifier.follower.safe == 1


@pytest.mark.parametrize("method", ["get_block_by_number", "get_logs", "get_transaction_by_hash"])
def test_batch_posted_during_a_poll_is_verified_by_the_next_poll(lab, method):
    first, second = lab.block(deposits=lab.queue), lab.block(lab.transaction(USER, address(9), 1))
    assert lab.post(first).status == 1
    verifier = Verifier(lab, lab.node)
    lab.node.meanwhile(method, lambda: lab.post(second))
    verifier.look()
    assert verifier.follower.safe == 1
    verifier.look()
    assert verifier.follower.safe == 2


def test_challenge_raises_its_tip_until_it_is_mined(lab, monkeypatch):
    """A lying sequencer could otherwise outbid it for the only slot that a block has for a challenge."""
    monkeypatch.setattr("shardnet.apps.rollup.contract.RETRY_SECONDS", 0.01)
    lie(lab)
    lab.node.tip_min = 10 * TIP_WEI
    Verifier(lab, lab.node).look()
    assert lab.contract.ask("count") == 1


def test_challenge_succeeds_even_if_a_pending_payment_took_its_nonce(lab, monkeypatch):
    """The payment is mined at the last moment, with the nonce that the challenge was going to use."""
    monkeypatch.setattr("shardnet.apps.rollup.contract.RETRY_SECONDS", 0.01)
    lie(lab)
    lab.node.meanwhile("send_raw_transaction", lambda: lab.world.pay(VERIFIER, address(9), 1))
    Verifier(lab, lab.node).look()
    assert lab.contract.ask("count") == 1


def test_verifier_limits_batches_per_poll_and_resumes_from_its_database_after_a_restart(lab, monkeypatch):
    monkeypatch.setattr(module, "BATCHES_MAX", 2)
    blocks = [lab.block(deposits=lab.queue), *(lab.block(lab.transaction(USER, address(9), 1 + i)) for i in range(6))]
    for index, block in enumerate(blocks):
        assert lab.post(block).status == 1
        if index == 4:
            lab.wait(30)
            for settled in range(5):
                assert lab.settle(settled, 0, 0, 0).status == 1
    database, looks = MemoryDatabase(), []
    verifier = Verifier(lab, lab.node, database)
    while verifier.follower.is_behind:
        lab.node.asked.clear()
        verifier.look()
        looks.append((lab.node.asked.count("eth_getTransactionByHash"), verifier.follower.safe))
    assert looks == [(2, 2), (2, 4), (2, 6), (1, 7)]
    assert verifier.follower.finalized == 5
    again = Verifier(lab, lab.node, database)
    lab.node.asked.clear()
    again.look()
    assert (again.follower.safe, again.follower.finalized) == (7, 5)
    assert lab.node.asked.count("eth_getTransactionByHash") < 7


def test_deposits_are_read_in_several_requests_when_the_node_limits_log_queries(lab):
    for amount in range(1, 8):
        lab.deposit(SEQUENCER, amount)
    lab.node.logs_max = 2
    settlement = DirectSettlement(lab.node, lab.contract)
    assert list(settlement.deposits()) == lab.queue
    lab.deposit(USER, 9)
    assert list(settlement.deposits(6)) == lab.queue[6:]


@pytest.mark.parametrize(("kind", "head"), [(ReceiptKind.CALL, b""), (ReceiptKind.CALL_WITH_CALLBACK, (50_000).to_bytes(8, "big"))])
@pytest.mark.parametrize("version", [2, 3])
def test_false_output_posted_from_another_shard_is_challenged(lab, monkeypatch, kind, head, version):
    """After an hour of silence anybody can post. Under version 2, the input of a call with a callback begins with the callback's gas."""
    lab.node.rules_version = version
    lab.skip(3601)
    entry = lab.block(deposits=lab.queue)
    false = entry.output._replace(hash=b"\x66" * 32)
    data = head + lab.contract.data("post", tuple(lab.last), [entry.data], [false.id], tuple(false))
    shard, user = lab.world.shard, address(USER)
    block = shard.begin()
    block.deliver(CrossShardReceipt(1, 0, 0, kind, user, lab.contract.at, BOND, shard.parameters.receipt_gas_max, COIN, user, data))
    shard.finish(block)
    assert lab.contract.ask("count") == 1

    def read(place, poster, found):
        assert head + found == data, "reading shifted data would use all memory"
        return read_post(place, poster, found)

    monkeypatch.setattr("shardnet.apps.rollup.contract.read_post", read)
    Verifier(lab, lab.node).look()
    assert lab.contract.ask("count") == 0


def test_verifier_follows_the_replacement_when_a_batch_is_replaced_during_a_poll(lab):
    """The sequencer challenges its own batch and posts a shorter one, after the verifier has read how many there are."""
    genesis, first = lab.last, lab.block(deposits=lab.queue)
    later = [lab.block(lab.transaction(USER, address(9), 1)) for _ in range(3)]
    assert lab.post(first, *later[:2], lie_at=0).status == lab.post(later[2]).status == 1

    def replace():
        assert lab.challenge(0, 0, i=SEQUENCER).status == lab.post(first, previous=genesis).status == 1

    verifier = Verifier(lab, lab.node)
    lab.node.meanwhile("get_block_by_number", replace)
    verifier.look()
    assert (verifier.follower.safe, verifier.told) == (1, [])
    assert lab.post(later[0], lie_at=0).status == 1
    verifier.look()
    assert lab.contract.ask("count") == 1


def test_only_deposits_in_finalized_blocks_are_credited(lab):
    settlement = DirectSettlement(lab.node, lab.contract)
    lab.deposit(VERIFIER, COIN)
    lab.node.finality_lag = 1
    assert list(settlement.deposits()) == lab.queue[:1]
    lab.wait(1)
    assert list(settlement.deposits()) == lab.queue


def test_follower_fails_instead_of_skipping_a_deposit_that_the_node_has_pruned(lab):
    lab.node.history_begins = lab.world.shard.height + 1
    lab.deposit(VERIFIER, COIN)
    assert list(DirectSettlement(lab.node, lab.contract).deposits(1)) == lab.queue[1:]
    with pytest.raises(UserError, match=r"\(deposit 0 or later\): use a node that keeps old blocks"):
        DirectSettlement(lab.node, lab.contract).deposits()


def test_follower_skips_a_batch_that_is_pruned_after_its_event_is_read(lab):
    assert lab.post(lab.block(deposits=lab.queue)).status == 1
    settlement = DirectSettlement(lab.node, lab.contract)
    assert list(settlement.posted()[0]) == [0]
    lab.wait(1)
    lab.node.history_begins = lab.world.shard.height
    with pytest.raises(UserError, match="or pruned by the node: try again"):
        settlement.batch(0)
    assert (settlement.posted()[0], settlement.rereads) == ({}, 2)


def test_verifier_reads_old_batches_again_once_the_node_serves_them(lab):
    assert lab.post(lab.block(deposits=lab.queue)).status == 1
    lab.node.history_begins = lab.world.shard.height + 1
    verifier = Verifier(lab, lab.node)
    with pytest.raises(UserError, match="use a node that keeps old blocks"):
        verifier.look()
    lab.node.history_begins = 0
    verifier.look()
    assert verifier.follower.safe == 1


@pytest.mark.parametrize("later", [False, True])
def test_verifier_uses_stored_blocks_for_batches_that_the_node_has_pruned(lab, later):
    assert lab.post(lab.block(deposits=lab.queue)).status == 1
    assert lab.post(*(lab.block(lab.withdrawal(USER, COIN, address(9))) for _ in range(2))).status == 1
    database = MemoryDatabase()
    Verifier(lab, lab.node, database).look()
    lab.node.history_begins = lab.world.shard.height + 1
    if later:
        assert lab.post(lab.block(lab.transaction(USER, address(8), 1)), lie_at=0).status == 1
    with pytest.raises(UserError, match="use a node that keeps old blocks"):
        Verifier(lab, lab.node).look()
    verifier = Verifier(lab, lab.node, database)
    verifier.look()
    assert (lab.contract.ask("count"), verifier.follower.safe) == (2, 3)
    lab.wait(30)
    verifier.look()
    verifier.look()
    assert lab.world.balance(address(9)) == 2 * COIN
