"""The faucet and recipients that run code, on a real chain."""

import pytest

from primitives.dev_accounts import GRANT_WEI
from shardnet.client import tracker
from shardnet.client.rpc import CallRefused
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.support import RECEIVER, SENDER

ADDRESS = "0x" + RECEIVER.hex()
TARGET = "0x" + "88" * 20
DELEGATION = "0xef0100" + TARGET[2:]
REVERTS = "0x5f5ffd"
STORES = "0x345f55"
NEEDS_A_PRICE = "0x3a6007575f5ffd5b"
SWITCH = "0x366010575f54600e575f5ffd00005b005b5f355f55"
"""Stores the first word of its call data, and accepts coins while that word is not 0."""
ONLY_THE_FIRST_CALL = "0x5f54600b5760015f5500005b5f5ffd"


def receipt(dev, grant):
    return dev("eth_getTransactionReceipt", grant["transactionHash"])


@pytest.mark.parametrize(
    ("code", "cause"), [(REVERTS, "execution reverted"), ("0x5b5f56", "out of gas"), ("0xfe", "invalid opcode"), (DELEGATION, "reverted")]
)
def test_grant_that_would_fail_is_refused(dev, code, cause):
    dev("anvil_setCode", TARGET, REVERTS)
    dev("anvil_setCode", ADDRESS, code)
    heights = dev.heights()
    with pytest.raises(CallRefused, match=f"does not accept the faucet's transfer with 100,000 gas .*{cause}") as refused:
        dev("dev_faucet", ADDRESS)
    assert (refused.value.code, dev.heights()) == (-32000, heights)


def test_precompile_that_needs_gas_is_refused(dev):
    with pytest.raises(CallRefused, match="out of gas"):
        dev("dev_faucet", f"0x{1:040x}")
    assert receipt(dev, dev("dev_faucet", f"0x{0xDEAD:040x}"))["status"] == "0x1"


@pytest.mark.parametrize("code", [STORES, NEEDS_A_PRICE, DELEGATION])
def test_code_that_accepts_coins_is_paid(dev, code):
    dev("anvil_setCode", TARGET, STORES)
    dev("anvil_setCode", ADDRESS, code)
    dev("dev_faucet", ADDRESS)
    assert dev.balance(RECEIVER) == GRANT_WEI


def test_simulation_follows_the_pooled_transactions(dev):
    dev("anvil_setCode", ADDRESS, SWITCH)
    dev("evm_setAutomine", False)
    dev.send(RECEIVER, 0, b"\x01" * 32)
    dev("dev_faucet", ADDRESS)
    dev("anvil_setCode", TARGET, ONLY_THE_FIRST_CALL)
    dev("dev_faucet", TARGET)
    with pytest.raises(CallRefused, match="does not accept"):
        dev("dev_faucet", TARGET)


@pytest.mark.parametrize("code", [REVERTS, STORES])
def test_contract_that_a_pooled_transaction_creates_counts(dev, code):
    dev("evm_setAutomine", False)
    dev("eth_sendTransaction", {"from": SENDER, "data": f"0x62{code[2:]}5f526003601df3", "maxPriorityFeePerGas": hex(10**10)})
    created = "0x5FbDB2315678afecb367f032d93F642f64180aa3"
    if code == REVERTS:
        with pytest.raises(CallRefused, match="does not accept"):
            dev("dev_faucet", created)
        return
    grant = dev("dev_faucet", created)
    dev("evm_mine")
    assert (receipt(dev, grant)["status"], int(dev("eth_getStorageAt", created, "0x0", "latest"), 16)) == ("0x1", GRANT_WEI)


def test_command_fails_if_the_transfer_fails_after_its_early_hash(dev, monkeypatch, capsys):
    def wait(*arguments, wait=tracker.wait_for_grant):
        dev("anvil_setCode", ADDRESS, REVERTS)
        dev("evm_mine")
        return wait(*arguments)

    monkeypatch.setattr(tracker, "wait_for_grant", wait)
    dev("evm_setAutomine", False)
    assert run("faucet", ADDRESS, "--rpc", dev.url) == 1
    output, error = capsys.readouterr()
    assert ("included" in output, "failed there" in error, dev.balance(RECEIVER)) == (False, True, 0)
