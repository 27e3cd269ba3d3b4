"""On `dev`, a full Outbox fails no transaction, estimate or callback."""

from collections.abc import Iterator

import pytest

from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.client.rpc import CallRefused
from tests.shard.executor.proposer import CODES, PASSES, TRANSFER, repeated
from tests.shardnet.dev.support import RECEIVER, SENDER, Dev, running

GAS = 12_000_000


def send_many(dev: Dev, count: int) -> str:
    return dev.send(PASSES, 0, repeated(count), GAS)


def block_of(dev: Dev, sent: str) -> int:
    receipt = dev("eth_getTransactionReceipt", sent)
    assert receipt["status"] == "0x1"
    return int(receipt["blockNumber"], 16)


@pytest.fixture(scope="module")
def shared() -> Iterator[Dev]:
    """A `dev` whose Outbox a few transactions can fill."""
    with running("--messages-per-block", "500") as dev:
        yield dev


@pytest.fixture(autouse=True)
def repeater(dev: Dev) -> None:
    dev("anvil_setCode", "0x" + PASSES.hex(), "0x" + CODES[PASSES].hex())


def test_automine_mines_a_burst_in_several_blocks(dev: Dev) -> None:
    raws = [dev.signed(PASSES, 0, repeated(300), GAS, ahead=ahead) for ahead in range(3)]
    sent = dev.client.batch([("eth_sendRawTransaction", (raw,)) for raw in reversed(raws)], "/shard/0")
    dev("evm_snapshot")  # It waits until the chains are at rest.
    assert len({block_of(dev, each) for each in sent}) == 3


def test_pending_block_and_simulations_agree_with_mining(dev: Dev) -> None:
    call = {"from": SENDER, "to": "0x" + OUTBOX.hex(), "data": "0x" + TRANSFER.hex()}
    dev.send_across()
    gas = dev("eth_estimateGas", call)
    dev("evm_setAutomine", False)
    filling, waiting = send_many(dev, 500), dev.send_across()
    assert dev("eth_getBlockByNumber", "pending", False)["transactions"] == [filling]
    for tag in ("pending", "latest"):
        assert dev("eth_estimateGas", call, tag) == gas
        assert "error" not in dev("eth_createAccessList", call, tag)
        assert "error" not in dev("debug_traceCall", call, tag, {"tracer": "callTracer"})
        dev("evm_mine")
    assert block_of(dev, waiting) == block_of(dev, filling) + 1
    with pytest.raises(CallRefused, match="revert"):
        dev("eth_estimateGas", {"from": SENDER, "to": "0x" + PASSES.hex(), "data": "0x" + repeated(501).hex()})


def test_callbacks_that_send_messages_wait_for_room(dev: Dev) -> None:
    # Inbox's call makes this contract send 60 transfers to address 0. It forwards any other call to Outbox.
    forward = "33615a0214601857365f5f375f5f365f34615a015af15000"
    reply = f"5b603c5f5263{TRANSFER[:4].hex()}60e01b60205260016024525f5f60645f5f73{PASSES.hex()}5af100"
    caller = b"\xca" * 20
    dev("anvil_setCode", "0x" + caller.hex(), "0x" + forward + reply)
    dev("dev_holdMessages", True)
    for _ in range(10):
        dev.send(caller, 10**18, OUTBOX_CONTRACT.encode_call("sendWithCallback", 1, RECEIVER, 50_000, 1_000_000, RECEIVER, b""))
    first = dev.heights()[0] + 1
    dev("dev_holdMessages", False)
    dev("evm_snapshot")
    assert len(dev("eth_getLogs", {"address": "0x" + OUTBOX.hex(), "fromBlock": hex(first)})) == 600
