"""The further control methods that viem's test client and alloy's anvil extension call."""

import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.hashing import keccak256
from shard.contracts import DEVELOPER, OUTBOX
from shardnet.client.rpc import CallRefused
from tests.shardnet.dev.support import RECEIVER, SENDER, Dev
from tests.shardnet.dev.test_time import DAY, HOUR, time_of, times

TO, TOKEN = "0x" + RECEIVER.hex(), "0x" + "70" * 20
GETTER = "0x5f5450365f5f37365f20545f5260205ff3"
"""Code that reads slot 0 as a decoy, and returns the slot at the hash of its call data."""


def read_token(dev: Dev, getter: str, *keys: str) -> int:
    data = keccak256(getter.encode())[:4].hex() + "".join(key[2:].rjust(64, "0") for key in keys)
    return int(dev("eth_call", {"to": TOKEN, "data": "0x" + data}), 16)


def test_token_balance_and_allowance_are_set_without_touching_other_slots(dev: Dev) -> None:
    dev("anvil_setCode", TOKEN, GETTER)
    for amount in (10**30, 10**30, 0):
        assert dev("anvil_dealERC20", TO, TOKEN, hex(amount)) is None
        dev("anvil_setERC20Allowance", TO, SENDER, TOKEN, hex(amount + 1))
        assert read_token(dev, "balanceOf(address)", TO) == read_token(dev, "allowance(address,address)", TO, SENDER) - 1 == amount
    assert (int(dev("eth_getStorageAt", TOKEN, "0x0", "latest"), 16), dev.heights()) == (0, [1, 1])
    with pytest.raises(CallRefused, match="cannot find the storage slot"):
        dev("anvil_dealERC20", TO, SENDER, "0x1")


def test_balance_top_ups_accumulate_but_cannot_exceed_the_supply(dev: Dev) -> None:
    dev.client.batch([("anvil_addBalance", (TO, "0x2"))] * 5, "/shard/0")
    with pytest.raises(CallRefused):
        dev("anvil_addBalance", TO, hex(2**256 - 1))
    assert dev.balance(RECEIVER) == 10


def test_pool_can_be_cleared_for_one_sender_or_entirely(dev: Dev) -> None:
    dev("evm_setAutomine", False)
    dev.send()
    dev.send(ahead=1)
    dev("eth_sendTransaction", {"from": TEST_ACCOUNTS[1].address, "to": TO})
    dev("anvil_removePoolTransactions", SENDER)
    assert dev("txpool_status") == {"pending": "0x1", "queued": "0x0"}
    dev("anvil_dropAllTransactions")
    assert dev("txpool_status") == {"pending": "0x0", "queued": "0x0"}


def test_set_time_moves_the_clock_both_ways_but_not_before_the_latest_block(dev: Dev) -> None:
    start = time_of(dev)
    dev("evm_setNextBlockTimestamp", start + 9 * DAY)
    assert dev("evm_setTime", start + DAY) == 0
    assert DAY - HOUR < dev("anvil_setTime", (start + 2 * DAY) * 1000) <= DAY
    dev("evm_increaseTime", DAY)
    dev.send()
    assert 0 <= time_of(dev) - start - 3 * DAY < HOUR
    with pytest.raises(CallRefused, match="before the newest block's timestamp"):
        dev("evm_setTime", start)
    dev("evm_setTime", start + 500, shard=1)
    dev.send(shard=1)
    assert time_of(dev, shard=1) == start + 500


def test_timestamp_interval_cannot_push_block_time_past_the_year_9999(dev: Dev) -> None:
    with pytest.raises(CallRefused, match="interval is too long"):
        dev("anvil_setBlockTimestampInterval", 250_000_000_000)
    dev("anvil_setBlockTimestampInterval", 10**9)
    with pytest.raises(CallRefused, match="year 9999"):
        dev("anvil_mine", 300)
    assert (dev("anvil_removeBlockTimestampInterval"), dev.heights()) == (True, [1, 1])


def test_timestamp_interval_spaces_all_blocks_until_it_is_removed(dev: Dev) -> None:
    start = time_of(dev)
    dev("anvil_setBlockTimestampInterval", DAY)
    dev.send()
    dev("anvil_mine", 2)
    assert time_of(dev, "pending") == start + 4 * DAY
    dev.send_across()
    assert (times(dev)[1:], dev.balance(RECEIVER, 1)) == ([start + days * DAY for days in range(5)], 1)
    assert [dev("anvil_removeBlockTimestampInterval") for _ in range(2)] == [True, False]
    dev.send()
    assert 0 < time_of(dev) - start - 4 * DAY < HOUR


def test_unsigned_transaction_can_be_sent_without_impersonating_the_sender(dev: Dev) -> None:
    dev("anvil_setBalance", TOKEN, hex(10**18))
    sent = dev("eth_sendUnsignedTransaction", fields := {"from": TOKEN, "to": TO, "value": "0x3"})
    assert (dev("eth_getTransactionReceipt", sent)["from"], dev.balance(RECEIVER)) == (TOKEN, 3)
    with pytest.raises(CallRefused):
        dev("eth_sendTransaction", fields)
    for system in (DEVELOPER, OUTBOX):
        with pytest.raises(CallRefused, match="belongs to the protocol"):
            dev("eth_sendUnsignedTransaction", fields | {"from": "0x" + system.hex()})


def test_eth_send_transaction_sync_returns_a_receipt_and_evm_mine_detailed_returns_blocks(dev: Dev) -> None:
    receipt = dev("eth_sendTransactionSync", {"from": SENDER, "to": TO})
    assert receipt == dev("eth_getTransactionReceipt", receipt["transactionHash"])
    dev("evm_setAutomine", False)
    sent = dev.send()
    first, second = dev("evm_mine_detailed", {"blocks": 2, "timestamp": 2**32})
    assert (first["transactions"][0]["hash"], first["timestamp"], second["number"]) == (sent, hex(2**32), "0x4")
    assert [block["number"] for block in dev("anvil_mine_detailed", None)] == ["0x5"]
