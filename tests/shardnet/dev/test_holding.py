"""`dev` holds the messages between shards, and delivers them one by one."""

from pathlib import Path

import pytest

from shardnet.client.rpc import CallRefused
from tests.shardnet.dev.support import RECEIVER, Dev, running, wait_until


def held(dev: Dev) -> list[int]:
    return [int(each["amount"], 16) for each in dev("dev_heldMessages")]


def hold_transfers(dev: Dev, *amounts: int) -> None:
    dev("dev_holdMessages", True)
    for amount in amounts:
        dev.send_across(amount)


def test_deliver_message_delivers_only_the_oldest_held_message(dev: Dev) -> None:
    hold_transfers(dev, 1, 2, 4)
    dev.send(value=8, shard=1)
    dev("dev_settle")
    assert (held(dev), dev.balance(RECEIVER, 1), dev.heights()) == ([1, 2, 4], 8, [4, 2])
    first = dev("dev_heldMessages")[0]
    assert dev("shard_getCrossShardTransaction", first["id"])["receipts"][0]["held"] is True
    assert dev("dev_deliverMessage", 0, "0x1") == first
    assert "held" not in dev("shard_getCrossShardTransaction", first["id"])["receipts"][0]
    assert (held(dev), dev.balance(RECEIVER, 1), dev.heights()) == ([2, 4], 9, [4, 3])
    dev("dev_holdMessages", False)
    assert (held(dev), dev.balance(RECEIVER, 1)) == ([], 15)


def test_delivering_a_held_message_fails_when_none_is_held(dev: Dev) -> None:
    with pytest.raises(CallRefused, match="call dev_holdMessages"):
        dev("dev_deliverMessage", 0, 1)
    hold_transfers(dev, 1)
    for channel in ((1, 0), (0, 0), (0, 2), (9, 1)):
        with pytest.raises(CallRefused, match="dev_heldMessages lists"):
            dev("dev_deliverMessage", *channel)
    assert (held(dev), dev.heights()) == ([1], [2, 1])


def test_revert_restores_the_hold_setting_and_the_held_messages(dev: Dev) -> None:
    free = dev("evm_snapshot")
    hold_transfers(dev, 1, 2)
    for undone in (("dev_deliverMessage", 0, 1), ("dev_holdMessages", False)):
        holding = dev("evm_snapshot")
        dev(*undone)
        dev("evm_revert", holding)
        assert (held(dev), dev.balance(RECEIVER, 1)) == ([1, 2], 0)
    dev("evm_revert", free)
    dev.send_across(4)
    assert (held(dev), dev.balance(RECEIVER, 1)) == ([], 4)


def test_message_holding_survives_a_rollback_but_not_a_reset(dev: Dev) -> None:
    dev.send_across(1)
    dev.send_across(2)
    dev("dev_holdMessages", True)
    dev("anvil_rollback", 2, shard=1)
    assert (held(dev), dev.balance(RECEIVER, 1)) == ([1, 2], 0)
    dev("anvil_reset")
    dev.send_across(4)
    assert dev.balance(RECEIVER, 1) == 4


def test_delivering_a_message_without_automine_does_not_mine_pooled_transactions(dev: Dev) -> None:
    hold_transfers(dev, 1, 2)
    dev("evm_setAutomine", False)
    pooled = dev.send(value=8, shard=1)
    dev("dev_deliverMessage", 0, 1)
    assert (held(dev), dev.balance(RECEIVER, 1), dev("eth_getTransactionReceipt", pooled, shard=1)) == ([2], 1, None)


@pytest.mark.long
def test_held_messages_stay_held_across_a_restart_and_interval_mining(tmp_path: Path) -> None:
    state = str(tmp_path / "state")
    with running("--state", state) as dev:
        hold_transfers(dev, 1, 2, 4)
        dev("dev_deliverMessage", 0, 1)
    with running("--state", state, "--block-time", "0.5") as dev:
        height = dev.heights()[1] + 3
        wait_until("three blocks", lambda: dev.heights()[1] >= height, dev.process)
        assert (held(dev), dev.balance(RECEIVER, 1)) == ([2, 4], 1)
        dev("dev_deliverMessage", 0, 1)
        assert (held(dev), dev.balance(RECEIVER, 1)) == ([4], 3)
        dev("dev_holdMessages", False)
        wait_until("the last message", lambda: dev.balance(RECEIVER, 1) == 7, dev.process)


def test_a_round_delivers_only_the_messages_of_earlier_rounds(dev: Dev) -> None:
    with pytest.raises(CallRefused, match=r"call evm_setAutomine\(false\) first"):
        dev("dev_mineRound")
    dev("evm_setAutomine", False)
    dev.send_across(1)
    assert (dev("dev_mineRound"), dev.balance(RECEIVER, 1)) == (["0x2", "0x2"], 0)
    dev.send_across(2)
    assert (dev("dev_mineRound"), dev.balance(RECEIVER, 1), held(dev)) == (["0x3", "0x3"], 1, [])
    dev("dev_holdMessages", True)
    assert (dev("dev_mineRound"), dev.balance(RECEIVER, 1), held(dev)) == (["0x4", "0x4"], 1, [2])
