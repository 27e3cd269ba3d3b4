"""The fast engine delivers calls and callbacks without a py-evm frame. Results must equal those of the reference engine."""

from collections import deque

import pytest

from primitives.callbacks import Outcome
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.engine.fast import FastEngine
from shard.engine.native.host import pool
from shard.engine.native.machine import layout
from shard.engine.reference import ReferenceEngine, state
from shard.engine.state.account import DELEGATION_PREFIX
from tests.shard.engine.callers import RECORDING, caller
from tests.shard.engine.support import GWEI, Shard, address

CALLER, CALLEE, DELEGATING = (bytes([0xC1 + i]) * 20 for i in range(3))
GAS = 300_000
CODES = {
    "returns": "602a5f55" + "5f5fa0" + "60205ff3",
    "gets a refund": "60015f55" + "5f5f55",
    "reverts": "602a5f55" + "602a5f52" + "60205ffd",
    "runs out of gas": "5b5f56",
}


def round_trip(engine, code, to):
    """Return a shard, and the result of its block that delivers a call to `to` and a callback to `CALLER`."""
    codes = {CALLER: caller(RECORDING), CALLEE: bytes.fromhex(code), DELEGATING: DELEGATION_PREFIX + CALLEE}
    shard = Shard(codes, engine=engine, rules_version=4)
    block = shard.begin()
    sent = shard.send(block, 0, CALLER, 10**16, OUTBOX_CONTRACT.encode_call("sendWithCallback", 1, CALLEE, GAS, GAS, CALLER, b""))
    shard.finish(block)
    block = shard.begin()
    block.deliver(CrossShardReceipt(1, 0, 0, ReceiptKind.CALL_WITH_CALLBACK, address(1), to, 5, GAS, GAS * GWEI, address(1), bytes(9)))
    data = Outcome(sent.logs[0].topics[1], True, b"\1").encode()
    assert block.deliver(CrossShardReceipt(1, 0, 1, ReceiptKind.RESULT, OUTBOX, CALLER, 0, GAS, 0, CALLER, data)).status == 1
    return shard, shard.finish(block)


@pytest.mark.parametrize("to", [CALLEE, DELEGATING], ids=["contract", "delegation"])
@pytest.mark.parametrize("name", CODES)
def test_call_and_callback_need_no_frame(name, to, monkeypatch):
    _, expected = round_trip(ReferenceEngine, CODES[name], to)
    monkeypatch.delattr(state, "Message")
    assert round_trip(FastEngine, CODES[name], to)[1] == expected


def test_call_that_reaches_a_limit_of_the_arena_runs_natively_only_once(monkeypatch):
    code = CODES["returns"] + "00" * 100_000
    _, expected = round_trip(ReferenceEngine, code, CALLEE)
    monkeypatch.setattr(layout, "CODES_END", layout.CODES + len(code) // 2)
    monkeypatch.setattr(pool, "IDLE_ARENAS", deque())
    shard, result = round_trip(FastEngine, code, CALLEE)
    assert result == expected
    assert shard.engine.counts.reruns == 1
