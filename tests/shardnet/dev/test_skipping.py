"""Mining more than a thousand blocks on `dev`, which skips most of them."""

import subprocess
from pathlib import Path
from typing import Any

import pytest

from primitives.hashing import keccak256
from shard.contracts import BLOCK_HASHES
from shardnet.client.rpc import CallRefused
from shardnet.dev.skipping import LAST_BLOCKS, SKIPPING_BLOCKS_MAX, UNSKIPPED_BLOCKS_MAX
from tests.e2e.clients import PACKAGES, require_installed
from tests.shardnet.dev.support import RECEIVER, SENDER, Dev, running

MILLION = 10**6
HISTORY = "0x" + BLOCK_HASHES.hex()
HASH_READER = "0x" + "b1" * 20
HASH_READER_CODE = "0x5f35405f5260205ff3"
"""Code that returns BLOCKHASH of its input."""
GOVERNOR = """
pragma solidity ^0.8.0;
contract Governor {
    enum State { Pending, Active, Succeeded, Defeated, Executed }
    event Step(State state);
    uint start; uint votes; uint eta;

    function state() public view returns (State) {
        if (block.number <= start) return State.Pending;
        if (block.number <= start + 50400) return State.Active;
        return votes > 0 ? State.Succeeded : State.Defeated;
    }
    function propose() external { start = block.number + 7200; emit Step(State.Pending); }
    function vote() external { require(state() == State.Active); votes++; emit Step(State.Active); }
    function queue() external { require(state() == State.Succeeded); eta = block.timestamp + 30 days; emit Step(State.Succeeded); }
    function execute() external { require(eta != 0 && block.timestamp >= eta, "locked"); emit Step(State.Executed); }
}
"""


def block(dev: Dev, number: int) -> Any:
    return dev("eth_getBlockByNumber", hex(number), False)


def hash_from(dev: Dev, contract: str, number: int, at: int) -> str:
    return dev("eth_call", {"to": contract, "data": f"0x{number:064x}"}, hex(at))


def is_skipped(found: dict[str, Any]) -> bool:
    return found["extraData"] == found["hash"]


@pytest.mark.long
def test_governance_proposal_passes_through_its_periods(dev: Dev, tmp_path: Path) -> None:
    require_installed("solc", PACKAGES / "solc")
    (tmp_path / "G.sol").write_text(GOVERNOR)
    subprocess.run([PACKAGES / ".bin" / "solcjs", "--bin", "G.sol"], cwd=tmp_path, check=True, capture_output=True)
    code = bytes.fromhex((tmp_path / "G_sol_Governor.bin").read_text())
    governor = dev("eth_getTransactionReceipt", dev.send(b"", 0, code))["contractAddress"]

    def call(name: str) -> dict[str, str]:
        return {"from": SENDER, "to": governor, "data": "0x" + keccak256(f"{name}()".encode())[:4].hex()}

    logs = dev("eth_newFilter", {"address": governor})
    dev("eth_sendTransaction", call("propose"))
    start = dev.heights()[0] + 7200
    dev("hardhat_mine", hex(7200))
    assert int(dev("eth_call", call("state"), "latest"), 16) == 0
    dev("eth_sendTransaction", call("vote"))
    dev("anvil_mine", hex(MILLION))
    states = [int(dev("eth_call", call("state"), hex(at)), 16) for at in (start, start + 1, start + 50_400, start + 50_401)]
    assert states == [0, 1, 1, 2]
    dev("eth_sendTransaction", call("queue"))
    with pytest.raises(CallRefused, match="locked"):
        dev("eth_call", call("execute"), "latest")
    dev("hardhat_mine", hex(216_001), hex(12))
    dev("eth_sendTransaction", call("execute"))
    for found in (dev("eth_getLogs", {"fromBlock": "0x0"}), dev("eth_getFilterChanges", logs)):
        assert [int(log["data"], 16) for log in found] == [0, 1, 2, 4]
    assert len(dev("trace_filter", {"fromBlock": "0x0", "toBlock": "latest", "toAddress": [governor]})) >= 4


@pytest.mark.parametrize("has_pooled", [False, pytest.param(True, marks=pytest.mark.long)])
def test_skipped_blocks_equal_mined_ones(dev: Dev, has_pooled: bool) -> None:
    count = UNSKIPPED_BLOCKS_MAX + (200 if has_pooled else 10)
    dev("evm_setAutomine", False)
    dev("anvil_setBalance", HASH_READER, "0x5")
    dev("anvil_setCoinbase", HASH_READER)
    dev("evm_setBlockGasLimit", 10**7)
    dev("anvil_setNextBlockBaseFeePerGas", 10**10)
    dev("evm_setNextBlockTimestamp", 2**32)

    def send() -> None:
        # The first is mined at once, the second when the base fee has fallen, and the third never.
        for nonce, price in ((0, 10**10), (1, 1000), (3, 10**10)) if has_pooled else ():
            dev("eth_sendTransaction", {"from": SENDER, "to": SENDER, "nonce": hex(nonce), "gas": "0x5208", "gasPrice": hex(price)})

    def read() -> list[object]:
        blocks = dev.client.batch([("eth_getBlockByNumber", (hex(number), False)) for number in range(2, count + 2, 7)], "/shard/0")
        names = ("number", "timestamp", "baseFeePerGas", "gasLimit", "gasUsed", "miner", "transactions", "requestsHash")
        balances = [dev("eth_getBalance", address, at) for address in (SENDER, HASH_READER) for at in (hex(500), "latest")]
        fees = dev("eth_feeHistory", count, "latest", [50])
        return [[[each[name] for name in names] for each in blocks], balances, fees, dev("txpool_status"), dev.heights()]

    snapshot = dev("evm_snapshot")
    send()
    dev("hardhat_mine", hex(count), hex(12))
    assert is_skipped(block(dev, 500))
    skipped = read()
    assert dev("evm_revert", snapshot)
    assert block(dev, 500) is None
    send()
    dev("hardhat_mine", hex(600), hex(12))
    dev("evm_setNextBlockTimestamp", 2**32 + 600 * 12)
    dev("hardhat_mine", hex(count - 600), hex(12))
    assert not is_skipped(block(dev, 500))
    assert read() == skipped
    assert dev("eth_getTransactionCount", SENDER, "latest") == hex(2 * has_pooled)


def test_clients_and_contracts_see_one_chain_of_hashes(dev: Dev) -> None:
    dev("anvil_setCode", HASH_READER, HASH_READER_CODE)
    blocks = dev("eth_newBlockFilter")
    dev("hardhat_mine", hex(MILLION))
    head = MILLION + 1
    last = head - LAST_BLOCKS
    for at in (9, 10, 11, 300, 500_000, last - 1, last, last + 1, head):
        found = block(dev, at)
        assert is_skipped(found) == (9 < at < last)
        assert (dev("eth_getBlockByHash", found["hash"], False), found["parentHash"]) == (found, block(dev, at - 1)["hash"])
        assert (dev("eth_getBlockReceipts", found["hash"]), dev("debug_traceBlockByNumber", hex(at))) == ([], [])
        for number in {max(0, at - back) for back in (1, 2, 256, 257, 8191)}:
            wanted = block(dev, number)["hash"]
            assert hash_from(dev, HISTORY, number, at) == wanted
            assert hash_from(dev, HASH_READER, number, at) == (wanted if at - number <= 256 else "0x" + "00" * 32)
        with pytest.raises(CallRefused, match="revert"):
            hash_from(dev, HISTORY, at, at)
    forged = block(dev, 300)["hash"]
    assert dev("eth_getBlockByHash", forged[:20] + "00" * 8 + forged[36:], False) is None
    reported = dev("eth_getFilterChanges", blocks)
    assert (len(reported), reported[8], reported[-1]) == (9 + LAST_BLOCKS, block(dev, last)["hash"], block(dev, head)["hash"])


def test_replaced_history_contract_is_left_alone(dev: Dev) -> None:
    dev("anvil_setCode", HISTORY, HASH_READER_CODE)
    dev("hardhat_mine", hex(MILLION))
    assert [dev("eth_getCode", HISTORY, at) for at in (hex(5000), "latest")] == [HASH_READER_CODE] * 2


def test_fixed_timestamp_interval_applies_and_limits_are_enforced(dev: Dev) -> None:
    with pytest.raises(CallRefused, match=f"the limit is {SKIPPING_BLOCKS_MAX}"):
        dev("hardhat_mine", hex(SKIPPING_BLOCKS_MAX + 1))
    with pytest.raises(CallRefused, match="after the year 9999"):
        dev("hardhat_mine", hex(SKIPPING_BLOCKS_MAX), hex(100))
    dev("anvil_setBlockTimestampInterval", 3)
    dev("evm_mine", {"blocks": SKIPPING_BLOCKS_MAX})
    dev.send()
    assert dev("anvil_removeBlockTimestampInterval")
    assert int(block(dev, SKIPPING_BLOCKS_MAX + 2)["timestamp"], 16) - int(block(dev, 1)["timestamp"], 16) == 3 * (SKIPPING_BLOCKS_MAX + 1)
    assert dev("eth_getBlockByNumber", "finalized", False)["number"] == hex(SKIPPING_BLOCKS_MAX + 2)


@pytest.mark.long
def test_messages_and_skipped_blocks_survive_a_restart(tmp_path: Path) -> None:
    state = ("--state", str(tmp_path / "state"))
    with running(*state) as dev:
        dev("dev_holdMessages", True)
        sent = dev.send_across(1)
    with running(*state, "--dump-state", str(tmp_path / "dump")) as dev:
        for shard in (0, 1):
            dev("anvil_mine", hex(2 * MILLION), shard=shard)
        dev.send_across(2)
        dev("dev_deliverMessage", "0x0", "0x1")
        before = dev.heights(), block(dev, MILLION)
    with running(*state) as dev:
        assert (dev.heights(), block(dev, MILLION), dev.balance(RECEIVER, 1)) == (*before, 1)
        assert dev("shard_getReceiptProof", sent)
        dev("dev_holdMessages", False)
        assert dev.balance(RECEIVER, 1) == 3
