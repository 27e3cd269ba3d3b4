"""Every development control at both ends of its range, and just beyond. It does exactly what it says, or refuses and changes nothing."""

import json
from collections.abc import Callable
from typing import Any

import pytest
from eth_account import Account

from node.controls.runner import TIMESTAMP_MAX
from node.rpc.declarations import DECLARED
from node.rpc.methods.dev.anvil_controls import DETAILED_BLOCKS_MAX
from node.rpc.methods.dev.mining import INTERVAL_SECONDS_MAX
from node.rpc.methods.registry import DEVELOPMENT
from primitives.dev_accounts import COIN, GRANT_WEI, TEST_ACCOUNTS
from shard.contracts import DEVELOPER, OUTBOX
from shard.operations import BASE_FEE_MAX, FREE_CODE_BYTES_MAX, NONCE_MAX
from shardnet.client.rpc import CallRefused
from shardnet.dev.controls import TIMESTAMP_INTERVAL_SECONDS_MAX
from shardnet.dev.skipping import SKIPPING_BLOCKS_MAX
from tests.shardnet.dev.support import RECEIVER, SENDER, Dev

WHO = "0x" + RECEIVER.hex()
ADDRESSES = ("0x" + "00" * 20, "0x" + "ff" * 20)
WORD_MAX = 2**256 - 1
COVERED: set[str] = set()


def covers(*methods: str) -> Callable[..., Any]:
    """Run a test for each of these controls, and count them as covered."""
    COVERED.update(methods)
    return pytest.mark.parametrize("method", methods)


def word(value: int) -> str:
    return f"0x{value:064x}"


def field(dev: Dev, name: str, block: str = "latest") -> int:
    return int(dev("eth_getBlockByNumber", block, False)[name], 16)


def mined(dev: Dev, name: str) -> int:
    """Mine a block, and return one of its fields."""
    dev("evm_mine")
    return field(dev, name)


def observe(dev: Dev) -> list[object]:
    """Return what controls can change, except the clock."""
    pending = [field(dev, name, "pending") for name in ("baseFeePerGas", "gasLimit", "miner", "mixHash")]
    reads = ("dev_dumpState", "dev_getAutomine", "dev_getIntervalMining", "txpool_status", "eth_accounts", "dev_heldMessages")
    return [dev.heights(), field(dev, "hash"), pending, *map(dev, reads)]


def refuses(dev: Dev, method: str, *arguments: object, match: str = "invalid argument") -> None:
    before, offset_s = observe(dev), dev("dev_increaseTime", 0)
    with pytest.raises(CallRefused, match=match):
        dev(method, *arguments)
    assert (observe(dev), dev("dev_increaseTime", 0)) == (before, offset_s)


def test_every_control_that_takes_an_argument_is_covered() -> None:
    assert {name for name in DEVELOPMENT & DECLARED.keys() if DECLARED[name].arguments} == COVERED


# -- accounts


@covers("dev_setBalance", "anvil_addBalance")
def test_balance(dev: Dev, method: str) -> None:
    dev(method, WHO, 0)
    bank = dev.balance(DEVELOPER)
    for wei in (bank + 1, WORD_MAX):
        refuses(dev, method, WHO, hex(wei), match="wei left")
    for wei in (-1, hex(WORD_MAX + 1)):
        refuses(dev, method, WHO, wei)
    assert dev.balance(RECEIVER) == 0
    dev(method, WHO, hex(bank))
    dev.send(value=0)
    assert dev.balance(RECEIVER) == bank


@covers("dev_setNonce")
def test_nonce(dev: Dev, method: str) -> None:
    refuses(dev, method, SENDER, hex(NONCE_MAX + 1), match="above the maximum")
    for nonce in (0, NONCE_MAX):
        dev(method, SENDER, hex(nonce))
        dev.send()
        assert dev("eth_getTransactionCount", SENDER, "latest") == hex(nonce + 1)
    refuses(dev, method, SENDER, 0, match="cannot decrease")


@covers("dev_setCode")
def test_code(dev: Dev, method: str) -> None:
    # After these edits, the next block has no room for the refused ones.
    for size in (*[FREE_CODE_BYTES_MAX] * 6, 0):
        dev(method, WHO, "0x" + "5b" * size)
        assert dev("eth_getCode", WHO, "latest") == "0x" + "5b" * size
    for size in (FREE_CODE_BYTES_MAX + 1, 2_000_000):
        refuses(dev, method, WHO, "0x" + "5b" * size, match=f"the limit is {FREE_CODE_BYTES_MAX}")


@covers("dev_setStorageAt")
def test_storage(dev: Dev, method: str) -> None:
    for slot in (0, WORD_MAX):
        for value in (WORD_MAX, 0):
            dev(method, WHO, hex(slot), word(value))
            assert dev("eth_getStorageAt", WHO, hex(slot), "latest") == word(value)
    refuses(dev, method, WHO, hex(WORD_MAX + 1), word(1))
    refuses(dev, method, WHO, "0x0", word(WORD_MAX) + "ff")


@covers("anvil_dealERC20", "anvil_setERC20Allowance")
def test_token_amount(dev: Dev, method: str) -> None:
    dev("dev_setCode", WHO, "0x5f545f5260205ff3")  # Every getter returns slot 0.
    keys = ADDRESSES[: len(DECLARED[method].arguments) - 2]
    for amount in (WORD_MAX, 0):
        dev(method, *keys, WHO, hex(amount))
        assert dev("eth_call", {"to": WHO}) == word(amount)
    refuses(dev, method, *keys, WHO, hex(WORD_MAX + 1))


@covers("dev_loadState", "dev_dumpState")
def test_state_dump(dev: Dev, method: str) -> None:
    def dump(**fields: object) -> str:
        earlier = {f"0x{2**100 + index:040x}": {"nonce": 1, "balance": 0} for index in range(100)}  # They fill several batches.
        return "0x" + json.dumps({"accounts": earlier | {WHO: {"nonce": 0, "balance": 0} | fields}}).encode().hex()

    bank = dev.balance(DEVELOPER)
    largest = {"nonce": NONCE_MAX, "balance": hex(bank), "code": "0x" + "5b" * FREE_CODE_BYTES_MAX, "storage": {word(WORD_MAX): word(1)}}
    if method == "dev_dumpState":
        dev("dev_loadState", dump(**largest))
        saved = dev(method, True)
        assert dev(method, False) == saved
        dev("dev_reset")
    else:
        refuses(dev, method, dump(nonce=NONCE_MAX + 1), match="above the maximum")
        refuses(dev, method, dump(balance=hex(bank + 1)), match="wei left")
        refuses(dev, method, dump(code="0x" + "5b" * 1_000_000), match=f"the limit is {FREE_CODE_BYTES_MAX}")
        assert dev(method, "0x" + b'{"accounts":{}}'.hex())
        saved = dump(**largest)
        dev(method, saved)  # The second load needs nothing from the empty bank.
    dev("dev_loadState", saved)
    assert dev("eth_getAccountInfo", WHO) == {"nonce": hex(NONCE_MAX), "balance": hex(bank), "code": largest["code"]}
    assert dev("eth_getStorageAt", WHO, word(WORD_MAX)) == word(1)


@covers("dev_faucet")
def test_faucet(dev: Dev, method: str) -> None:
    for shard in (0, 1):
        dev(method, ADDRESSES[1], hex(shard))
        assert dev.balance(b"\xff" * 20, shard) == GRANT_WEI
    refuses(dev, method, WHO, "0x2", match="there is no shard 2")


# -- senders and the pool


@covers("dev_impersonateAccount", "dev_stopImpersonatingAccount", "dev_autoImpersonateAccount")
def test_impersonation(dev: Dev, method: str) -> None:
    for sender in ADDRESSES:
        dev("dev_setBalance", sender, hex(COIN))
        is_auto = method == "dev_autoImpersonateAccount"
        dev(*((method, True) if is_auto else ("dev_impersonateAccount", sender)))
        assert dev("eth_sendTransactionSync", {"from": sender, "to": WHO})["from"] == sender
        dev(*((method, False) if is_auto else ("dev_stopImpersonatingAccount", sender)))
        refuses(dev, "eth_sendTransaction", {"from": sender, "to": WHO}, match="unknown account")
    refuses(dev, method, "0x" + "ff" * 21)
    refuses(dev, "dev_impersonateAccount", "0x" + OUTBOX.hex(), match="belongs to the protocol")


@covers("eth_sendTransaction", "eth_sendTransactionSync", "eth_sendUnsignedTransaction")
def test_impersonated_account_sends_every_type_of_transaction(dev: Dev, method: str) -> None:
    chain_id, user = dev.info["shards"][0]["chainId"], TEST_ACCOUNTS[3]
    signed = Account.sign_authorization({"chainId": chain_id, "address": RECEIVER, "nonce": 0}, user.key)
    numbers = {"chainId": chain_id, "nonce": 0, "yParity": signed.y_parity, "r": signed.r, "s": signed.s}
    authorization = {name: hex(value) for name, value in numbers.items()} | {"address": WHO}
    price, call = {"gasPrice": hex(10**10)}, {"from": WHO, "to": user.address}
    kinds = {0: price, 1: price | {"accessList": [{"address": WHO, "storageKeys": []}]}, 2: {}, 4: {"authorizationList": [authorization]}}
    dev("dev_setBalance", WHO, hex(COIN))
    dev("dev_impersonateAccount", WHO)
    for kind, fields in kinds.items():
        dev(method, call | fields)
        (receipt,) = dev("eth_getBlockReceipts", "latest")
        assert (receipt["from"], receipt["type"], receipt["status"]) == (WHO, hex(kind), "0x1")
    assert dev("eth_getCode", user.address) == "0xef0100" + WHO[2:]
    refuses(dev, method, call | {"blobVersionedHashes": [word(1)]}, match="blob transactions are not supported")
    refuses(dev, method, call | {"value": hex(WORD_MAX)}, match="insufficient funds")
    refuses(dev, method, call | {"gas": hex(2**64 - 1)}, match="gas limit")
    refuses(dev, method, call | {"nonce": hex(NONCE_MAX + 1)}, match="nonce has max value")
    dev("dev_stopImpersonatingAccount", WHO)


@covers("dev_sendTestTransaction")
def test_public_account_sends_but_an_impersonated_one_does_not(dev: Dev, method: str) -> None:
    call = {"from": TEST_ACCOUNTS[9].address, "to": WHO}
    for wei in (0, COIN):
        assert dev("eth_getTransactionReceipt", dev(method, call | {"value": hex(wei)}))["status"] == "0x1"
    assert dev.balance(RECEIVER) == COIN
    refuses(dev, method, call | {"value": hex(WORD_MAX)}, match="insufficient funds")
    refuses(dev, method, call | {"gas": hex(2**64 - 1)}, match="gas limit")
    dev("dev_impersonateAccount", WHO)
    refuses(dev, method, call | {"from": WHO}, match="unknown account")
    dev("dev_stopImpersonatingAccount", WHO)


@covers("dev_dropTransaction", "anvil_dropTransaction", "anvil_removePoolTransactions")
def test_dropping(dev: Dev, method: str) -> None:
    sent = dev.send(ahead=1)
    target, others = (SENDER, ADDRESSES) if method == "anvil_removePoolTransactions" else (sent, (word(0), word(WORD_MAX)))
    assert not any(dev(method, other) for other in others)
    refuses(dev, method, others[1] + "ff")
    assert dev("eth_getTransactionByHash", sent)
    dev(method, target)
    assert dev("eth_getTransactionByHash", sent) is None


# -- header fields


@covers("dev_setNextBlockBaseFeePerGas")
def test_base_fee(dev: Dev, method: str) -> None:
    for wei in (0, BASE_FEE_MAX):
        dev(method, hex(wei))
        assert mined(dev, "baseFeePerGas") == wei
    assert mined(dev, "baseFeePerGas") == BASE_FEE_MAX - BASE_FEE_MAX // 8
    for wei in (BASE_FEE_MAX + 1, WORD_MAX):
        refuses(dev, method, hex(wei), match="too high")


@covers("dev_setPrevRandao")
def test_random_value(dev: Dev, method: str) -> None:
    for earlier, value in ((WORD_MAX, 0), (WORD_MAX, WORD_MAX - 1), (0, WORD_MAX)):
        dev(method, word(earlier))
        dev(method, word(value))
        assert (field(dev, "mixHash", "pending"), mined(dev, "mixHash")) == (value, value)
        assert mined(dev, "mixHash") != value
    refuses(dev, method, hex(WORD_MAX + 1))


def test_largest_random_value_outlasts_a_block_that_is_mined_for_edits(dev: Dev) -> None:
    dev("dev_setPrevRandao", word(WORD_MAX))
    for _ in range(7):
        dev("dev_setCode", WHO, "0x" + "5b" * FREE_CODE_BYTES_MAX)
    assert (field(dev, "number"), mined(dev, "mixHash")) == (2, WORD_MAX)


@covers("dev_setCoinbase")
def test_coinbase(dev: Dev, method: str) -> None:
    for address in reversed(ADDRESSES):
        dev(method, address)
        assert mined(dev, "miner") == int(address, 16)
    refuses(dev, method, "0x" + OUTBOX.hex(), match="belongs to the protocol")


@covers("dev_setBlockGasLimit")
def test_gas_limit(dev: Dev, method: str) -> None:
    for gas, effective in ((21_000, 21_000), (2**63 - 1, 2**63 - 1), (2**64 - 1, 2**63 - 1)):  # The manual lists the last.
        dev(method, hex(gas))
        dev.send(gas=21_000)
        assert field(dev, "gasLimit") == effective
    for gas in (0, 20_999, 2**64):
        refuses(dev, method, hex(gas))


# -- time


@covers("dev_setNextBlockTimestamp", "anvil_setTime", "evm_mine", "evm_mine_detailed")
def test_timestamp(dev: Dev, method: str) -> None:
    head = field(dev, "timestamp")
    refuses(dev, method, head - 1, match="the newest block's timestamp")
    for timestamp in (TIMESTAMP_MAX + 1, 2**64 - 1):
        refuses(dev, method, hex(timestamp), match="after the year 9999")
    for timestamp in (head + 1, TIMESTAMP_MAX):
        dev(method, timestamp)
        if method == "anvil_setTime":  # The clock runs on.
            dev.send()
            assert timestamp <= field(dev, "timestamp") < timestamp + 3600
        else:
            assert (field if "mine" in method else mined)(dev, "timestamp") == timestamp
    dev.send_across(5)
    assert dev.balance(RECEIVER, 1) == 5
    with pytest.raises(CallRefused, match="after the year 9999"):
        dev("evm_mine")


@covers("dev_increaseTime")
def test_time_increase(dev: Dev, method: str) -> None:
    offset_s, head = int(dev(method, 0), 16), field(dev, "timestamp")
    for seconds in (TIMESTAMP_MAX - head + 3600, 2**64 - 1):
        refuses(dev, method, hex(seconds), match="after the year 9999")
    seconds = TIMESTAMP_MAX - head - 3600
    assert int(dev(method, seconds), 16) == offset_s + seconds
    assert TIMESTAMP_MAX - 3601 <= mined(dev, "timestamp") <= TIMESTAMP_MAX


@covers("anvil_setBlockTimestampInterval", "hardhat_setBlockTimestampInterval")
def test_timestamp_interval(dev: Dev, method: str) -> None:
    unit = 1000 if method.startswith("hardhat") else 1
    for seconds in (0, TIMESTAMP_INTERVAL_SECONDS_MAX):
        dev(method, (seconds + 1) * unit - 1)  # Milliseconds are rounded down.
        assert field(dev, "timestamp") + seconds == mined(dev, "timestamp")
    refuses(dev, method, (TIMESTAMP_INTERVAL_SECONDS_MAX + 1) * unit, match="too long")
    refuses(dev, method, 1.5)
    refuses(dev, "dev_mine", 300, match="after the year 9999")
    refuses(dev, "anvil_setTime", TIMESTAMP_MAX, match="after the year 9999")
    assert dev("anvil_removeBlockTimestampInterval")


# -- mining


@covers("dev_mine", "anvil_mine")
def test_block_count_and_interval(dev: Dev, method: str) -> None:
    dev(method, 0, hex(2**64 - 1))
    refuses(dev, method, SKIPPING_BLOCKS_MAX + 1, match="the limit is")
    refuses(dev, method, 2, hex(2**64 - 1), match="after the year 9999")
    dev(method, SKIPPING_BLOCKS_MAX)
    assert dev.heights() == [1 + SKIPPING_BLOCKS_MAX, 1]
    first = TIMESTAMP_MAX - 10**9
    dev("dev_setNextBlockTimestamp", first)
    refuses(dev, method, 2, 10**9 + 1, match="after the year 9999")
    if method == "dev_mine":  # The interval of anvil_mine also moves the running clock.
        dev(method, 2, 10**9)
        assert field(dev, "timestamp") == TIMESTAMP_MAX


@pytest.mark.parametrize(("method", "most"), [("evm_mine", SKIPPING_BLOCKS_MAX), ("evm_mine_detailed", DETAILED_BLOCKS_MAX)])
def test_block_count_with_a_timestamp(dev: Dev, method: str, most: int) -> None:
    dev(method, {"blocks": 0})
    refuses(dev, method, {"blocks": most + 1, "timestamp": 2**32}, match="limit")
    refuses(dev, method, {"blocks": most, "timestamp": TIMESTAMP_MAX - most + 2}, match="after the year 9999")
    dev(method, {"blocks": most, "timestamp": TIMESTAMP_MAX - most + 1})
    assert (field(dev, "number"), field(dev, "timestamp")) == (1 + most, TIMESTAMP_MAX)


@covers("dev_setAutomine", "evm_setAutomine")
def test_automine(dev: Dev, method: str) -> None:
    dev(method, False)
    assert dev("dev_getAutomine") == (method == "dev_setAutomine")  # That one returns to the block time.
    refuses(dev, method, 2)
    dev(method, True)
    assert dev("eth_getTransactionReceipt", dev.send())


@covers("dev_setIntervalMining", "evm_setIntervalMining")
def test_mining_interval(dev: Dev, method: str) -> None:
    unit = 1000 if method == "evm_setIntervalMining" else 1
    for interval in (INTERVAL_SECONDS_MAX * unit + 1, hex(2**64 - 1)):
        refuses(dev, method, interval, match="the interval is over")
    for seconds in (1, INTERVAL_SECONDS_MAX, 0):
        dev(method, seconds * unit)
        assert dev("dev_getIntervalMining") == (seconds or None)


# -- undoing


@covers("anvil_rollback", "anvil_reorg")
def test_depth(dev: Dev, method: str) -> None:
    pairs = [[]] * (method == "anvil_reorg")
    dev.send()
    dev.send()
    before = observe(dev)
    dev(method, 0, *pairs)
    assert observe(dev) == before
    for depth in (3, hex(2**64 - 1)):
        refuses(dev, method, depth, *pairs, match="exceeds the 2 blocks that this shard can undo, because the chain starts with block 1")
    dev(method, 2, *pairs)
    assert (field(dev, "number"), dev.balance(RECEIVER)) == (3 if pairs else 1, 0)


@covers("dev_revert")
def test_snapshot_id(dev: Dev, method: str) -> None:
    snapshot = dev("dev_snapshot")
    dev.send()
    assert [dev(method, hex(id)) for id in (0, int(snapshot, 16) + 1, 2**64 - 1)] == [False] * 3
    refuses(dev, method, hex(2**64))
    assert (dev.balance(RECEIVER), dev(method, snapshot), dev.balance(RECEIVER)) == (1, True, 0)


@covers("dev_reset")
def test_reset_options(dev: Dev, method: str) -> None:
    for options in (None, {}):
        dev.send()
        refuses(dev, method, 5)
        dev(method, options)
        assert dev.heights() == [1, 1]


# -- messages and output


@covers("dev_holdMessages", "dev_deliverMessage")
def test_holding(dev: Dev, method: str) -> None:
    dev("dev_holdMessages", True)
    dev.send_across(1)
    dev.send_across(2)
    beyond = [(2,)] if method == "dev_holdMessages" else [(0, 0), (1, 0), (0, 2), (2, 1), (2**32 - 1, 2**32 - 1), (0, 2**32)]
    for arguments in beyond:
        refuses(dev, method, *arguments, match="invalid argument|shard")
    dev("dev_deliverMessage", 0, 1)
    assert dev.balance(RECEIVER, 1) == 1
    dev("dev_holdMessages", False)
    assert dev.balance(RECEIVER, 1) == 3


@covers("dev_failMessage")
def test_failing(dev: Dev, method: str) -> None:
    dev("dev_holdMessages", True)
    dev.send_across(1)
    for arguments in [(0, 0, "skip"), (2, 1, "skip"), (0, 2**32, "skip"), (0, 1, "Skip"), (0, 1, 1), (0, 1, ["skip"]), (0, 1, None)]:
        refuses(dev, method, *arguments, match="argument|dev_heldMessages")
    for failure in ("skip", "out-of-gas"):
        refuses(dev, method, 0, 1, failure, match="is a credit of coins")
    dev("dev_holdMessages", False)
    assert dev.balance(RECEIVER, 1) == 1


@covers("anvil_setLoggingEnabled", "hardhat_setLoggingEnabled", "hardhat_addCompilationResult")
def test_control_of_the_output_leaves_the_chains_alone(dev: Dev, method: str) -> None:
    before = observe(dev)
    for arguments in [(False,), (True,)] if "Logging" in method else [("", {}, {})]:
        dev(method, *arguments)
    assert observe(dev) == before


@covers("anvil_setMinGasPrice")
def test_minimum_gas_price_is_always_refused(dev: Dev, method: str) -> None:
    for wei in (0, WORD_MAX):
        refuses(dev, method, hex(wei), match="not supported")
