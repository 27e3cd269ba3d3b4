"""Mining on `dev`: intervals, the gas limit and the pending block."""

import json
import urllib.request
from typing import Any

import pytest

from shardnet.client.rpc import CallRefused
from tests.shardnet.dev.support import Dev, wait_until
from tests.shardnet.dev.test_chains import OPENER


def as_hardhat(dev: Dev, method: str, *arguments: object) -> Any:
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": arguments}).encode()
    headers = {"content-type": "application/json", "user-agent": "hardhat 2.26.0"}
    with OPENER.open(urllib.request.Request(dev.url, body, headers)) as response:
        return json.load(response)["result"]


def wait_for_height(dev: Dev, height: int) -> None:
    wait_until(f"block {height}", lambda: dev.heights()[0] >= height, dev.process)


@pytest.mark.parametrize("interval", [100, [50, 150]])
def test_hardhat_mining_interval_is_in_milliseconds(dev: Dev, interval: object) -> None:
    assert as_hardhat(dev, "evm_setIntervalMining", interval)
    wait_for_height(dev, 7)  # With an interval in seconds, this would count as a hang.


def test_hardhat_mining_interval_is_independent_of_automine(dev: Dev) -> None:
    as_hardhat(dev, "evm_setIntervalMining", 200_000)
    assert dev("eth_getTransactionReceipt", dev.send()) is not None
    for automine in (False, True):
        as_hardhat(dev, "evm_setAutomine", automine)
        assert (dev("hardhat_getAutomine"), dev("anvil_getIntervalMining")) == (automine, 200)
    as_hardhat(dev, "evm_setIntervalMining", 0)
    assert (dev("hardhat_getAutomine"), dev("anvil_getIntervalMining")) == (True, None)


def test_transaction_above_a_lowered_gas_limit_is_rejected_until_the_limit_rises(dev: Dev) -> None:
    dev("evm_setBlockGasLimit", 400_000)
    with pytest.raises(CallRefused, match="exceeds block gas limit"):
        dev.send(gas=400_001)
    dev.send(gas=400_000)
    dev("evm_setBlockGasLimit", 500_000)
    dev.send(gas=500_000)
    assert dev.heights() == [3, 1]


def test_pooled_transaction_above_a_lowered_gas_limit_is_dropped(dev: Dev) -> None:
    dev("evm_setAutomine", False)
    dev.send(gas=500_000)
    dev("evm_setBlockGasLimit", 400_000)
    dev("evm_setAutomine", True)
    dev("evm_snapshot")  # It waits until the chains are at rest.
    assert (dev("txpool_status")["pending"], dev.heights()) == ("0x0", [2, 1])


def test_pending_block_predicts_the_next_block(dev: Dev) -> None:
    dev("evm_setAutomine", False)
    dev("evm_setNextBlockTimestamp", 2**32)
    dev("evm_setBlockGasLimit", 530_000)
    dev("anvil_setNextBlockBaseFeePerGas", 7)
    sent = [dev.send(), dev.send(), dev.send()]
    pending, count = dev("eth_getBlockByNumber", "pending", False), dev("eth_getBlockTransactionCountByNumber", "pending")
    assert (pending["transactions"], count) == (sent[:2], "0x2")
    assert dev("eth_getBlockByNumber", "pending", True)["transactions"][1]["transactionIndex"] == "0x1"
    dev("evm_mine")
    mined = dev("eth_getBlockByNumber", "latest", False)
    assert {name for name in mined if mined[name] != pending[name]} <= {"hash", "extraData", "withdrawalsRoot", "size"}


def test_base_fee_of_zero_stays_zero_after_full_blocks_but_one_wei_rises(dev: Dev) -> None:
    halts = "0x" + "77" * 20
    free = {"from": dev("eth_accounts")[0], "to": halts, "gas": dev("eth_getBlockByNumber", "latest", False)["gasLimit"], "gasPrice": "0x0"}
    dev("anvil_setCode", halts, "0xfe")
    dev("anvil_setNextBlockBaseFeePerGas", 0)
    dev("dev_setAutomine", False)
    for _ in range(3):
        dev("eth_sendTransaction", free)
    dev("anvil_mine", 3)
    history = dev("eth_feeHistory", 3, "latest", [])
    assert (history["gasUsedRatio"], history["baseFeePerGas"]) == ([1] * 3, ["0x0"] * 4)
    assert dev("eth_getBlockByNumber", "pending", False)["baseFeePerGas"] == "0x0"
    assert dev("eth_simulateV1", {"blockStateCalls": [{}], "validation": True})[0]["baseFeePerGas"] == "0x0"
    dev("anvil_setNextBlockBaseFeePerGas", 1)
    dev("eth_sendTransaction", free | {"gasPrice": "0x1"})
    dev("anvil_mine", 1)
    assert dev("eth_baseFee") == "0x2"


def test_interval_of_anvil_mine_also_passes_before_the_first_block(dev: Dev) -> None:
    before = int(dev("eth_getBlockByNumber", "latest", False)["timestamp"], 16)
    dev("anvil_mine", 2, 10**6)
    after = int(dev("eth_getBlockByNumber", "latest", False)["timestamp"], 16)
    assert (after - before) // 10**6 == 2
