"""A forced failure of a call or callback is the same as a real one, and changes nothing else."""

import random
from pathlib import Path

import pytest

from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.client.rpc import CallRefused
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.support import RECEIVER, SENDER, Dev, running

APP = b"\xa1" * 20
FEE = 10**16
CODE = (
    "0x5f546001015f55"  # Add 1 to slot 0.
    "6001545f19025150"  # Run out of gas if slot 1 is 1.
    f"3373{SENDER[2:]}14602a5700"  # Stop unless SENDER calls.
    "5b365f5f375f5f365f34615a015af100"  # Pass the call and its value on to Outbox.
)
FAILURES = ("skip", "out-of-gas")
CASES_PER_NETWORK = 12


def text(address: bytes) -> str:
    return "0x" + address.hex()


def prepare(dev: Dev) -> None:
    for shard in (0, 1):
        dev("anvil_setCode", text(APP), CODE, shard=shard)
    dev("dev_holdMessages", True)


def send_call(dev: Dev, to: bytes = APP) -> None:
    dev.send(APP, FEE, OUTBOX_CONTRACT.encode_call("callWithCallback", 1, to, 0, 100_000, 100_000, RECEIVER, b""))


def count(dev: Dev, shard: int) -> int:
    return int(dev("eth_getStorageAt", text(APP), "0x0", "latest", shard=shard), 16)


def status(dev: Dev, message: dict) -> int:
    return int(dev("eth_getTransactionReceipt", message["id"], shard=int(message["destination"], 16))["status"], 16)


def send_drawn(dev: Dev, draw: random.Random, *, has_callback: bool) -> None:
    amount = draw.choice([0, 1, 10**18])
    gas = [draw.randrange(80_000, 1_000_000) for _ in range(1 + has_callback)]
    arguments = (1, APP, amount, *gas, draw.choice([APP, RECEIVER]), draw.randbytes(draw.randrange(100)))
    data = OUTBOX_CONTRACT.encode_call("callWithCallback" if has_callback else "send", *arguments)
    dev.send(APP, amount + FEE + draw.randrange(FEE), data, gas=1_000_000)


def fail_really(dev: Dev, source: int, destination: int, failure: str) -> dict:
    if failure == "skip":
        dev("anvil_setNextBlockBaseFeePerGas", hex(10**14), shard=destination)
    else:
        dev("anvil_setStorageAt", text(APP), "0x1", f"0x{1:064x}", shard=destination)
    return dev("dev_deliverMessage", source, destination)


def observe(dev: Dev, message: dict) -> dict:
    """Deliver what follows from a failed message. Return all that a user can see of it, except its block's hash and time."""
    shard = int(message["destination"], 16)
    id = message["id"]
    dev("dev_holdMessages", False)
    receipt = dev("eth_getTransactionReceipt", id, shard=shard)
    delivery = dev("shard_getCrossShardTransaction", id, shard=shard)["receipts"][0]["delivery"]
    return {
        "receipt": [receipt[name] for name in ("status", "gasUsed", "effectiveGasPrice", "from", "to")],
        "logs": [(log["address"], log["topics"], log["data"]) for log in receipt["logs"]],
        "delivery": {name: value for name, value in delivery.items() if not name.startswith(("block", "timestamp", "final"))},
        "trace": dev("debug_traceTransaction", id, {"tracer": "callTracer"}, shard=shard),
        "changed": sorted(dev("debug_traceTransaction", id, {"tracer": "prestateTracer"}, shard=shard)),
        "balances": [dev.balance(address, each) for each in (0, 1) for address in (APP, RECEIVER, OUTBOX)],
        "counts": [count(dev, each) for each in (0, 1)],
    }


def compare_drawn_failures(dev: Dev, seed: int, failures: tuple[str, ...]) -> None:
    draw = random.Random(seed)
    prepare(dev)
    for case in range(CASES_PER_NETWORK):
        failure = failures[case % len(failures)]
        target = ("call", "call with callback", "callback")[case % 3]
        start = dev("evm_snapshot")
        send_drawn(dev, draw, has_callback=target != "call")
        channel = (1, 0) if target == "callback" else (0, 1)
        if target == "callback":
            dev("dev_deliverMessage", 0, 1)
        held = dev("evm_snapshot")
        real = observe(dev, fail_really(dev, *channel, failure))
        dev("evm_revert", held)
        assert observe(dev, dev("dev_failMessage", *channel, failure)) == real, (target, failure)
        assert real["receipt"][0] == "0x0"
        assert ("not run" if failure == "skip" else "out of gas") in real["trace"]["error"]
        if case >= CASES_PER_NETWORK - 2:
            assert run("audit", "--rpc", dev.url) == 0
        dev("evm_revert", start)


def test_forced_failures_equal_real_ones(dev: Dev) -> None:
    compare_drawn_failures(dev, 0, ("out-of-gas",))


@pytest.mark.long
@pytest.mark.parametrize("options", [("--rules", "3"), ("--rules", "4", "--hardfork", "amsterdam")], ids=" ".join)
def test_forced_failures_equal_real_ones_under_rules_that_skip(options: tuple[str, ...]) -> None:
    with running(*options) as dev:
        compare_drawn_failures(dev, 1, FAILURES)


@pytest.mark.parametrize("failure", FAILURES)
def test_only_the_oldest_message_fails_and_the_base_fee_stays(dev: Dev, failure: str) -> None:
    prepare(dev)
    send_call(dev)
    send_call(dev)
    height = dev.heights()[1]
    base_fee = dev("eth_getBlockByNumber", "pending", False, shard=1)["baseFeePerGas"]
    assert status(dev, dev("dev_failMessage", 0, 1, failure)) == 0
    block = dev("eth_getBlockByNumber", "latest", False, shard=1)
    assert (int(block["number"], 16), block["baseFeePerGas"], len(block["transactions"])) == (height + 1, base_fee, 1)
    assert status(dev, dev("dev_deliverMessage", 0, 1)) == 1
    assert status(dev, dev("dev_deliverMessage", 1, 0)) == 1
    assert count(dev, 1) == 1


@pytest.mark.parametrize("undo", ["revert", "rollback"])
def test_a_message_succeeds_after_its_failure_is_undone(dev: Dev, undo: str) -> None:
    prepare(dev)
    send_call(dev)
    snapshot = dev("evm_snapshot")
    dev("dev_failMessage", 0, 1, "skip")
    if undo == "revert":
        dev("evm_revert", snapshot)
    else:
        dev("anvil_rollback", 1, shard=1)
    assert status(dev, dev("dev_deliverMessage", 0, 1)) == 1
    assert count(dev, 1) == 1


@pytest.mark.parametrize("code", ["0x", "0x00", "0xef0100" + "c3" * 20])
def test_a_call_that_runs_no_code_can_only_be_skipped(dev: Dev, code: str) -> None:
    prepare(dev)
    dev("anvil_setCode", text(RECEIVER), code, shard=1)
    send_call(dev, RECEIVER)
    with pytest.raises(CallRefused, match="runs no code"):
        dev("dev_failMessage", 0, 1, "out-of-gas")
    assert status(dev, dev("dev_failMessage", 0, 1, "skip")) == 0


def test_a_call_of_a_delegated_account_can_run_out_of_gas(dev: Dev) -> None:
    prepare(dev)
    dev("anvil_setCode", text(RECEIVER), "0xef0100" + APP.hex(), shard=1)
    send_call(dev, RECEIVER)
    assert status(dev, dev("dev_failMessage", 0, 1, "out-of-gas")) == 0


@pytest.mark.long
def test_a_failure_is_traced_after_a_restart_and_with_interval_mining(tmp_path: Path) -> None:
    state = str(tmp_path / "state")
    with running("--state", state) as dev:
        prepare(dev)
        send_call(dev)
        send_call(dev)
        id = dev("dev_failMessage", 0, 1, "out-of-gas")["id"]
    with running("--state", state, "--block-time", "0.1") as dev:
        assert dev("debug_traceTransaction", id, {"tracer": "callTracer"}, shard=1)["error"] == "out of gas"
        assert status(dev, dev("dev_failMessage", 0, 1, "skip")) == 0
