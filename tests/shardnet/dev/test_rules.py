"""Transactions and edits that only `dev` accepts. tests/shard/executor/test_dev_rules.py shows that nodes reject them."""

from collections.abc import Iterator
from contextlib import closing
from functools import partial
from pathlib import Path

import pytest
from eth_account import Account

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.client.rpc import CallRefused, Client
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.support import RECEIVER, SENDER, Dev, running, running_anvil
from tests.waiting import HANG_TIMEOUT_SECONDS

GWEI = 10**9
TO, CONTRACT = "0x" + RECEIVER.hex(), "0x" + "c0" * 20
TRANSFER = {"from": SENDER, "to": TO, "value": "0x1"}
RETURNS_GAS = "0x5a5f5260205ff3"
STORES_AT_ARGUMENT = "0x60015f3552"
"""Code that writes to memory at the offset in its call data."""


def signed(**fields: int) -> str:
    """Return a legacy transfer. It has no chain id unless `fields` gives one."""
    transfer = {"nonce": 0, "gasPrice": 10 * GWEI, "gas": 21_000, "to": TO, "value": 1}
    return Account.sign_transaction(transfer | fields, TEST_ACCOUNTS[0].key).raw_transaction.to_0x_hex()


def status(call, sent: str) -> str:
    return call("eth_getTransactionReceipt", sent)["status"]


def call_of(client: Client, method: str, *arguments: object):
    return client.batch([(method, arguments)], "/")[0]


@pytest.fixture(scope="module")
def shared_anvil() -> Iterator:
    with running_anvil() as url, closing(Client(url, timeout=HANG_TIMEOUT_SECONDS)) as client:
        yield partial(call_of, client)


@pytest.fixture
def anvil(shared_anvil) -> Iterator:
    """A function that calls a method of `shardnet-anvil`, which is at genesis."""
    yield shared_anvil
    shared_anvil("evm_setAutomine", True)
    shared_anvil("anvil_reset")


def test_transaction_without_chain_id_is_mined_but_one_for_another_chain_is_not(anvil) -> None:
    with pytest.raises(CallRefused, match="invalid chain id"):
        anvil("eth_sendRawTransaction", signed(chainId=1))
    sent = anvil("eth_sendRawTransaction", signed())
    assert (status(anvil, sent), anvil("eth_getTransactionByHash", sent).get("chainId")) == ("0x1", None)


def test_several_shards_reject_a_transaction_without_chain_id(dev: Dev) -> None:
    with pytest.raises(CallRefused, match="replay-protected"):
        dev("eth_sendRawTransaction", signed())


def test_state_file_with_transactions_that_only_dev_accepts_loads_again(tmp_path: Path) -> None:
    options = ("--state", str(tmp_path / "state"), "--shards", "1", "--gas-limit", str(2**64 - 1))
    with running(*options) as dev:
        mined = dev("eth_sendRawTransaction", signed())
        dev("evm_setAutomine", False)
        pooled = dev("eth_sendRawTransaction", signed(nonce=1, gas=2**41, gasPrice=GWEI))
    with running(*options) as dev:
        assert (status(dev, mined), status(dev, pooled)) == ("0x1", "0x1")
        assert dev("debug_traceTransaction", mined, {"tracer": "callTracer"})["from"] == SENDER.lower()
        assert dev("eth_getBlockByNumber", "finalized", False)["gasLimit"] == hex(2**63 - 1)


@pytest.mark.parametrize("number", [1, 4, 9, 0x11])
def test_precompile_can_be_funded_and_impersonated_but_keeps_its_function(dev: Dev, number: int) -> None:
    user = f"0x{number:040x}"
    dev("anvil_setBalance", user, hex(COIN))
    dev("anvil_impersonateAccount", user)
    assert status(dev, dev("eth_sendTransaction", TRANSFER | {"from": user})) == "0x1"
    with pytest.raises(CallRefused, match="cannot be changed"):
        dev("anvil_setCode", user, "0x00")
    balance, dump = dev("eth_getBalance", user, "latest"), dev("anvil_dumpState")
    dev("anvil_reset")
    dev("anvil_loadState", dump)
    assert (dev("eth_getBalance", user, "latest"), dev("eth_getTransactionCount", user, "latest")) == (balance, "0x1")
    assert dev("eth_call", {"to": f"0x{4:040x}", "data": "0x1234"}, "latest") == "0x1234"


def test_lowered_nonce_makes_a_mined_transaction_valid_again(anvil) -> None:
    sent = anvil("eth_sendRawTransaction", signed())
    anvil("anvil_setNonce", SENDER, "0x0")
    assert anvil("eth_getTransactionCount", SENDER, "pending") == "0x0"
    assert anvil("eth_sendRawTransaction", signed()) == sent
    assert anvil("eth_getBalance", TO, "latest") == "0x2"
    assert anvil("eth_getTransactionReceipt", sent)["blockNumber"] == anvil("eth_blockNumber")


def test_lowered_nonce_holds_back_pooled_transactions_until_the_gap_is_filled(anvil) -> None:
    anvil("anvil_setNonce", SENDER, "0x5")
    anvil("evm_setAutomine", False)
    later = anvil("eth_sendRawTransaction", signed(nonce=5))
    anvil("anvil_setNonce", SENDER, "0x4")
    anvil("evm_mine")
    assert anvil("eth_getTransactionReceipt", later) is None
    anvil("eth_sendTransaction", TRANSFER)
    anvil("evm_mine")
    assert status(anvil, later) == "0x1"


@pytest.mark.parametrize("nonce", ["0x0", "0x5"])
def test_anvil_replaces_a_transaction_if_and_only_if_the_fee_cap_rises(anvil, nonce: str) -> None:
    def send(cap: int, tip: int) -> str:
        return anvil("eth_sendTransaction", TRANSFER | {"nonce": nonce, "maxFeePerGas": hex(cap), "maxPriorityFeePerGas": hex(tip)})

    anvil("evm_setAutomine", False)
    first = send(10 * GWEI, 10)
    with pytest.raises(CallRefused, match="underpriced"):
        send(10 * GWEI, 20)
    send(10 * GWEI + 1, 1)
    assert anvil("eth_getTransactionByHash", first) is None


def test_shardnet_dev_keeps_its_refusals_of_lower_nonces_and_cheap_replacements(dev: Dev) -> None:
    dev("anvil_setNonce", SENDER, "0x1")
    with pytest.raises(CallRefused, match="cannot decrease"):
        dev("anvil_setNonce", SENDER, "0x0")
    queued = TRANSFER | {"nonce": "0x5", "maxPriorityFeePerGas": "0x1"}
    dev("eth_sendTransaction", queued | {"maxFeePerGas": hex(10 * GWEI)})
    with pytest.raises(CallRefused, match="underpriced"):
        dev("eth_sendTransaction", queued | {"maxFeePerGas": hex(20 * GWEI)})


def test_only_anvil_accepts_a_signed_transaction_from_an_account_with_code(anvil, dev: Dev) -> None:
    for call in (anvil, dev):
        call("anvil_setCode", SENDER, "0x00")
    assert status(anvil, anvil("eth_sendRawTransaction", signed())) == "0x1"
    with pytest.raises(CallRefused, match="sender not an eoa"):
        dev.send()


@pytest.mark.parametrize(("wanted", "limit"), [(2**50, 2**50), (2**64 - 1, 2**63 - 1)])
def test_gas_limit_can_rise_above_that_of_genesis(dev: Dev, wanted: int, limit: int) -> None:
    costly = TRANSFER | {"to": CONTRACT, "gas": hex(limit)}
    dev("anvil_setBalance", SENDER, hex(10**29))
    dev("anvil_setCode", CONTRACT, RETURNS_GAS)
    with pytest.raises(CallRefused, match="exceeds block gas limit"):
        dev("eth_sendTransaction", costly)
    dev("evm_setBlockGasLimit", hex(wanted))
    assert status(dev, dev("eth_sendTransaction", costly)) == "0x1"
    assert int(dev("eth_getBlockByNumber", "finalized", False)["gasLimit"], 16) == limit
    assert int(dev("eth_call", {"to": CONTRACT}, "latest"), 16) > limit - 22_000
    assert int(dev("eth_estimateGas", {"to": CONTRACT}), 16) < 22_000
    with pytest.raises(CallRefused, match="exceeds block gas limit"):
        dev("eth_sendTransaction", costly | {"gas": hex(limit + 1)})
    dev.send_across(5)
    assert dev.balance(RECEIVER, 1) == 5


def test_memory_stays_bounded_under_the_highest_gas_limit(anvil) -> None:
    anvil("anvil_setCode", CONTRACT, STORES_AT_ARGUMENT)
    anvil("evm_setBlockGasLimit", hex(2**64 - 1))
    anvil("evm_mine")
    call = {"to": CONTRACT, "data": f"0x{2**30:064x}"}
    with pytest.raises(CallRefused, match="out of gas"):
        anvil("eth_call", call, "latest")
    assert anvil("debug_traceCall", call, "latest", {"tracer": "callTracer"})["error"] == "out of gas"


def test_gas_limit_of_one_transfer_mines_one_per_block_until_a_revert(dev: Dev) -> None:
    call = TRANSFER | {"gas": hex(21_001)}
    dev("eth_sendTransaction", call)
    snapshot = dev("evm_snapshot")
    with pytest.raises(CallRefused, match="want a gas limit from 21000"):
        dev("evm_setBlockGasLimit", 20_999)
    dev("evm_setBlockGasLimit", 21_000)
    with pytest.raises(CallRefused, match="exceeds block gas limit"):
        dev("eth_sendTransaction", call)
    dev("evm_setAutomine", False)
    first, _ = (dev("eth_sendTransaction", TRANSFER) for _ in range(2))
    dev("evm_mine")
    assert dev("eth_getBlockByNumber", "latest", False)["transactions"] == [first]
    dev("evm_revert", snapshot)
    dev("eth_sendTransaction", call)


def test_shardnet_anvil_starts_at_block_0_and_returns_to_it(anvil) -> None:
    def fields(tag: str) -> list[int]:
        block = anvil("eth_getBlockByNumber", tag, False)
        return [int(block[name], 16) for name in ("number", "gasLimit", "baseFeePerGas")]

    snapshot = anvil("evm_snapshot")
    for undo in (("evm_revert", snapshot), ("anvil_rollback", 1), ("anvil_reorg", 1, []), ("anvil_reset",)):
        if anvil("eth_blockNumber") == "0x0":
            assert fields("latest") == fields("finalized") == [0, 30_000_000, GWEI]
            assert (anvil("eth_syncing"), anvil("shard_getNetwork")["ready"]) == (False, True)
            anvil("eth_sendTransaction", TRANSFER)
        assert fields("finalized") == [1, 30_000_000, GWEI]
        anvil(*undo)
        assert (anvil("eth_blockNumber"), anvil("eth_getBalance", TO, "latest")) == (hex(undo[0] == "anvil_reorg"), "0x0")


def test_message_reaches_a_shard_that_is_still_at_block_0() -> None:
    with running_anvil("--shards", "2") as url, closing(Client(url, timeout=HANG_TIMEOUT_SECONDS)) as client:
        assert [run(command, "--rpc", url) for command in ("status", "audit")] == [0, 0]
        data = "0x" + OUTBOX_CONTRACT.encode_call("transfer", 1, RECEIVER).hex()
        call_of(client, "eth_sendTransaction", TRANSFER | {"to": "0x" + OUTBOX.hex(), "data": data})
        assert client.batch([("eth_blockNumber", ()), ("eth_getBalance", (TO, "latest"))], "/shard/1") == ["0x1", "0x1"]
        assert run("audit", "--rpc", url) == 0
