"""The progress that `rollup deposit` and `rollup withdraw` show."""

from types import SimpleNamespace

import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.errors import UserError
from shard.contracts import OUTBOX_CONTRACT
from shard.contracts.artefacts import artefact
from shardnet.apps.rollup import transfers
from shardnet.apps.rollup.contract import NAME
from shardnet.client.rpc import CallRefused
from shardnet.client.sender import NotCompleted
from tests.shardnet.apps.rollup.lab import USER
from tests.shardnet.apps.rollup.node import DirectSettlement
from tests.shardnet.client.test_tracker import client
from tests.shardnet.network_results import dropped_result


@pytest.fixture
def waiting_deposit(lab, monkeypatch):
    """The steps of a deposit that waits for the sequencer. The rollup's only batch is pruned."""
    monkeypatch.setattr(transfers, "POLL_SECONDS", 0)
    monkeypatch.setattr(transfers, "DEPOSIT_SILENCE_SECONDS", 0)
    monkeypatch.setattr("shardnet.apps.settling.PROGRESS_SECONDS", 0)
    assert lab.post(lab.block(deposits=lab.queue)).status == 1
    lab.node.history_begins = lab.world.shard.height + 1
    receipt = {"logs": [{"topics": ["0x" + artefact(NAME).topics["Deposited"].hex(), hex(len(lab.queue))]}]}

    def call(*_, value):
        lab.deposit(USER, value)
        yield from ()

    settlement = DirectSettlement(lab.node, lab.contract)
    settlement.call, settlement.receipt = call, lambda _: receipt
    steps = transfers.deposit(settlement, "", "", 10**18)
    assert "waiting for the sequencer" in next(steps).sentence
    return steps


def test_deposit_searches_no_logs_until_a_new_batch_is_posted(lab, waiting_deposit):
    assert "eth_getLogs" not in lab.node.asked
    assert lab.post(lab.block(deposits=lab.queue[-1:])).status == 1
    assert [step.name for step in waiting_deposit] == ["credited"]


def test_deposit_stops_waiting_if_the_new_batch_is_pruned_before_it_is_read(lab, waiting_deposit):
    assert lab.post(lab.block(deposits=lab.queue[-1:])).status == 1
    lab.wait(1)
    lab.node.history_begins = lab.world.shard.height
    with pytest.raises(NotCompleted, match="do not deposit again"):
        next(waiting_deposit)


def test_a_withdrawal_shows_each_stage_with_the_expected_time(lab, monkeypatch):
    monkeypatch.setattr(transfers, "POLL_SECONDS", 0)
    block = lab.block(lab.withdrawal(USER, 10**18), deposits=lab.queue)
    receipt = {"blockNumber": "0x1", "logs": [{"topics": ["0x" + OUTBOX_CONTRACT.topics["Sent"].hex(), "", "", "0x0"]}]}
    steps = transfers.await_payment(DirectSettlement(lab.node, lab.contract), SimpleNamespace(call=lambda *_: receipt), "0x")
    assert next(steps).sentence.endswith("the challenge window then takes about 9 s (9 shard blocks)")
    assert lab.post(block).status == 1
    lab.wait(4)
    assert next(steps).sentence.startswith("posted; the challenge window ends in about 6 s (5 shard blocks)")
    lab.wait()
    assert "window is over" in next(steps).sentence
    assert lab.settle(0, 0, 1, 1).status == 1
    assert list(steps) == []


def test_withdrawal_mines_blocks_to_pass_its_challenge_window_on_an_idle_shard(lab, monkeypatch):
    monkeypatch.setattr(transfers, "POLL_SECONDS", 0)
    monkeypatch.setattr("shardnet.client.idle_chains.TICK_SECONDS", 0)
    monkeypatch.setattr("shardnet.apps.settling.PROGRESS_SECONDS", 0)
    lab.node.shard_get_network = lambda: {"shardCount": "0x1", "minesOnDemand": True}
    lab.node.dev_mine = lambda count: lab.wait(int(count, 16))
    assert lab.post(lab.block(lab.withdrawal(USER, 10**18), deposits=lab.queue)).status == 1
    receipt = {"blockNumber": "0x1", "logs": [{"topics": ["0x" + OUTBOX_CONTRACT.topics["Sent"].hex(), "", "", "0x0"]}]}
    steps = transfers.await_payment(DirectSettlement(lab.node, lab.contract), SimpleNamespace(call=lambda *_: receipt), "0x")
    assert any("window is over" in next(steps).sentence for _ in range(20))


def refuse(*_):
    raise CallRefused("eth_sendRawTransaction", -32000, "no")


def receipts(*statuses):
    left = iter(statuses)
    return lambda _: (status := next(left, None)) and {"blockNumber": "0x5", "blockHash": "0x5", "status": status, "gasUsed": "0x1"}


@pytest.mark.parametrize(
    ("responses", "can_return"),
    [
        (lambda: {"eth_sendRawTransaction": refuse}, True),
        (lambda: {"eth_getTransactionReceipt": receipts(), "shard_getDroppedTransaction": lambda _: dropped_result()}, True),
        (lambda: {"eth_getTransactionReceipt": receipts("0x1")}, True),
        (lambda: {"eth_getTransactionReceipt": receipts("0x0")}, False),
        (lambda: {"eth_getBalance": lambda *_: "0x0"}, False),
    ],
    ids=["refused", "dropped from the pool", "dropped from a block", "reverted", "never signed"],
)
def test_failed_withdrawal_says_how_to_void_it_if_the_sequencer_could_still_include_it(lab, monkeypatch, responses, can_return):
    monkeypatch.setattr(transfers, "MISSING_SECONDS", -1)
    sequencer = client(eth_maxPriorityFeePerGas=lambda: "0x1", **responses())
    account = TEST_ACCOUNTS[0]
    with pytest.raises(UserError) as raised:
        list(transfers.withdraw(DirectSettlement(lab.node, lab.contract), sequencer, account.key, account.address.lower(), 5))
    assert ("uses nonce 3; to void it, send yourself 0 coins" in str(raised.value)) == can_return
