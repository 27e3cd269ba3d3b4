"""callTracer and the flat trace formats, for transactions, deliveries and calls."""

import json

import pytest

from primitives.callbacks import Outcome
from primitives.errors import Interrupted, InvalidQuery, QueryReason
from primitives.receipts import ReceiptKind, alias_of
from shard.callbacks import callback_data
from shard.contracts import INBOX, OUTBOX, OUTBOX_CONTRACT
from shard.engine.reference.messages import created_address
from shard.views import TraceConfig
from tests.shard.engine.tracing.support import CALLING, ENDING, FAILING, INIT, LOGGING, Chain, message, no_meter
from tests.shard.executor.queries.test_call_simulation import request
from tests.shard.executor.support import GWEI, LOOP, address, outbox_transfer, transfer


def hexed(value):
    return "0x" + value.hex()


@pytest.fixture(scope="module")
def chain(engine):
    return Chain()


@pytest.fixture(scope="module")
def visited(chain):
    return chain.add(
        transfer(chain.genesis, 0, 0, CALLING, gas=1_000_000, data=b"\x01\x02"),
        transfer(chain.genesis, 1, 0, FAILING, value=0, gas=100_000),
        transfer(chain.genesis, 2, 0, b"", gas=100_000, data=bytes.fromhex(INIT)),
        transfer(chain.genesis, 1, 1),
    )


def test_call_tracer_reports_nested_frames(chain, visited):
    top = chain.trace(visited[0])
    receipt = chain.executor.store.transaction(chain.executor.latest.result.hash, 0)
    assert (top["type"], top["from"], top["to"]) == ("CALL", hexed(address(0)), hexed(CALLING))
    assert (top["value"], top["input"], top["gas"]) == ("0x1", "0x0102", hex(1_000_000))
    assert int(top["gasUsed"], 16) == receipt.gas_used
    assert "error" not in top
    kinds = [(frame["type"], frame["to"], frame.get("value")) for frame in top["calls"]]
    made = hexed(created_address(CALLING, 1))
    assert kinds[:6] == [
        ("CALL", hexed(LOGGING), "0x3"),
        ("STATICCALL", hexed(FAILING), None),
        ("DELEGATECALL", hexed(LOGGING), "0x1"),
        ("CALLCODE", hexed(LOGGING), "0x3"),
        ("CALL", "0x" + "0" * 39 + "4", "0x3"),
        ("CREATE", made, "0x1"),
    ]
    assert kinds[6][0] == "CREATE2"
    assert {frame["from"] for frame in top["calls"]} == {hexed(CALLING)}
    assert top["calls"][0]["output"] == "0x" + "0" * 62 + "2a"
    assert top["calls"][5]["output"] == "0x01"
    assert top["calls"][5]["input"] == "0x" + INIT
    static = top["calls"][1]
    assert static["error"] == "write protection"
    assert static["gasUsed"] == static["gas"]
    assert "output" not in static


def test_call_tracer_reports_log_positions_and_omits_the_logs_of_failed_frames(chain, visited):
    top = chain.trace(visited[0], with_log=True)
    told = [(log["address"], log["topics"]) for frame in (*top["calls"], top) for log in frame.get("logs", ())]
    logs = chain.executor.store.transaction(chain.executor.latest.result.hash, 0).logs
    assert told == [(hexed(log.address), [hexed(topic) for topic in log.topics]) for log in logs]
    assert top["logs"][0]["position"] == "0x7"
    assert top["calls"][0]["logs"][0]["position"] == "0x0"
    assert "logs" not in top["calls"][1]


def test_log_index_counts_the_logs_of_the_block_that_took_effect(engine):
    chain = Chain()
    calls = [transfer(chain.genesis, sender, 0, to=CALLING, gas=500_000) for sender in (0, 1)]
    names = chain.add_deliveries([message(0, to=FAILING), message(1, to=CALLING, gas=500_000, fee=500_000 * GWEI)], *calls)
    stored = list(chain.executor.store.transactions(chain.executor.latest.result.hash))
    for name, transaction in zip(names[1:], stored[1:], strict=True):
        top = chain.trace(name, with_log=True)
        indices = [int(log["index"], 16) for frame in (*top["calls"], top) for log in frame.get("logs", ())]
        assert indices == [transaction.first_log + offset for offset in range(4)]
        assert chain.trace(name, with_log=True, only_top_call=True)["logs"][0]["index"] == hex(indices[-1])


def test_only_top_call_option_omits_nested_frames(chain, visited):
    top = chain.trace(visited[0], only_top_call=True, with_log=True)
    assert "calls" not in top
    assert [log["address"] for log in top["logs"]] == [hexed(CALLING)]


def test_reverted_transaction_is_traced_with_error_and_output(chain, visited):
    top = chain.trace(visited[1], with_log=True)
    assert (top["error"], top["output"]) == ("execution reverted", "0x" + "0" * 63 + "1")
    assert "logs" not in top
    assert chain.trace(visited[1], tracer="error") == "0x" + "0" * 63 + "1"
    assert chain.trace(visited[0], tracer="error") == "0x"


def test_call_tracer_reports_creations_and_plain_transfers(chain, visited):
    top = chain.trace(visited[2])
    assert (top["type"], top["to"], top["output"]) == ("CREATE", hexed(created_address(address(2), 0)), "0x01")
    plain = chain.trace(visited[3])
    assert (plain["gas"], plain["gasUsed"], plain["input"]) == ("0x5208", "0x5208", "0x")
    assert "calls" not in plain


def test_otterscan_tracers_list_flat_frames_and_internal_operations(chain, visited):
    flat = chain.trace(visited[0], tracer="flat")
    assert [entry["depth"] for entry in flat] == [0, 1, 1, 1, 1, 1, 1, 1]
    assert [entry["value"] for entry in flat[:4]] == ["0x1", "0x3", None, None]
    internal = chain.trace(visited[0], tracer="internal")
    assert [(entry["type"], entry["value"]) for entry in internal] == [(0, "0x3"), (0, "0x3"), (2, "0x1"), (3, "0x0")]


def test_failed_creation_has_an_address_only_in_otterscan_traces():
    chain = Chain()
    (failed,) = chain.add(transfer(chain.genesis, 2, 0, b"", value=0, gas=100_000, data=bytes.fromhex("602a5f5260205ffd")))
    assert "to" not in chain.trace(failed)
    (entry,) = chain.trace(failed, tracer="flat")
    assert (entry["type"], entry["to"]) == ("CREATE", hexed(created_address(address(2), 0)))
    assert entry["output"] == "0x" + "0" * 62 + "2a"
    assert chain.trace(failed, tracer="internal") == []


def test_selfdestruct_is_traced_as_a_frame(chain):
    (frame,) = chain.trace_call(ENDING)["calls"]
    assert (frame["type"], frame["from"], frame["to"], frame["value"]) == ("SELFDESTRUCT", hexed(ENDING), "0x" + "99" * 20, "0x7")
    assert chain.trace_call(ENDING, tracer="internal") == [{"type": 1, "from": hexed(ENDING), "to": "0x" + "99" * 20, "value": "0x7"}]


def test_block_trace_matches_the_traces_of_its_transactions(chain, visited):
    number = chain.executor.latest.result.number
    entries = chain.tracing.block(number, TraceConfig(tracer="callTracer"), no_meter)
    assert [chain.trace(name) for name in visited] == [entry["result"] for entry in json.loads(entries)]
    assert chain.tracing.block(99, TraceConfig(), no_meter) is None
    assert chain.tracing.transaction(bytes(32), TraceConfig(), no_meter) is None
    with pytest.raises(InvalidQuery) as refused:
        chain.tracing.block(0, TraceConfig(), no_meter)
    assert refused.value.reason is QueryReason.NOT_TRACEABLE


def test_call_tracer_reports_delivered_credits_and_calls():
    chain = Chain()
    sent = (
        message(0, ReceiptKind.CREDIT, to=b"\x77" * 20),
        message(1, to=CALLING, gas=500_000, fee=500_000 * GWEI),
        message(2, to=FAILING),
        message(3, fee=3),
        message(4, ReceiptKind.CALL_REFUND_THERE),
    )
    names = chain.add_deliveries(sent, outbox_transfer(chain.genesis, 0, 0, 9))
    alias = hexed(alias_of(1, address(3)))
    credit, calling, failing, unpaid, here, user = (chain.trace(name, with_log=True) for name in names)
    assert credit == {
        "type": "CALL",
        "from": hexed(address(3)),
        "to": "0x" + "77" * 20,
        "value": "0x5",
        "gas": "0x5208",
        "gasUsed": "0x5208",
        "input": "0x",
    }
    assert (calling["from"], calling["to"], calling["gas"], calling["value"]) == (alias, hexed(CALLING), hex(500_000), "0x5")
    assert len(calling["calls"]) == 7
    assert failing["error"] == "execution reverted"
    assert unpaid["error"].startswith("call not run")
    assert (here["from"], here["to"]) == (alias, hexed(LOGGING))
    assert user["logs"] or user["calls"]
    stored = list(chain.executor.store.transactions(chain.executor.latest.result.hash))
    assert [int(chain.trace(name)["gasUsed"], 16) for name in names] == [transaction.gas_used for transaction in stored]


def test_trace_fails_at_its_deadline_or_size_limit(chain, visited):
    def meter():
        raise Interrupted("call_deadline_ms")

    with pytest.raises(Interrupted):
        chain.tracing.transaction(visited[0], TraceConfig(), meter)
    for name in ("callTracer", "prestateTracer", ""):
        with pytest.raises(InvalidQuery) as refused:
            chain.trace_call(CALLING, tracer=name, bytes_max=1000)
        assert refused.value.reason is QueryReason.OVER_LIMIT


def test_tracing_an_endless_loop_can_be_interrupted(chain):
    steps = iter(range(1000))

    def meter():
        if next(steps, None) is None:
            raise Interrupted("call_deadline_ms")

    with pytest.raises(Interrupted):
        chain.tracing.call("latest", request(LOOP), TraceConfig(), meter)


def test_traces_of_a_cross_shard_call_and_its_callback_show_the_input_that_each_contract_received():
    """The call's input omits the callback gas prefix, and the callback's input is the encoded outcome."""
    chain = Chain()
    call = OUTBOX_CONTRACT.encode_call("sendWithCallback", 1, LOGGING, 50_000, 40_000, address(0), b"")
    chain.add(*(transfer(chain.genesis, i, 0, OUTBOX, 10**15, 400_000, call) for i in range(2)))
    asked = chain.executor.outgoing(1, 0, 2).receipts
    told = [Outcome(receipt.identity(chain.genesis.parameters.receipt_form), True, b"\7") for receipt in asked]
    sent = (
        message(0, ReceiptKind.CALL_WITH_CALLBACK, data=(7).to_bytes(8, "big") + b"\1\2"),
        message(1, ReceiptKind.RESULT, to=address(0), gas=40_000, fee=0, data=told[0].encode()),
        message(2, ReceiptKind.RESULT, to=address(0), gas=30_000, fee=0, data=told[1].encode()),
    )
    called, callback, unpaid = (chain.trace(name) for name in chain.add_deliveries(sent, view=2))
    assert (called["from"], called["input"]) == (hexed(alias_of(1, address(3))), "0x0102")
    assert (callback["from"], callback["to"], callback["input"]) == (hexed(INBOX), hexed(address(0)), hexed(callback_data(told[0])))
    assert (callback["gas"], callback["gasUsed"], callback["value"]) == (hex(40_000), hex(21_000), "0x0")
    assert "error" not in callback
    assert unpaid["error"].startswith("callback not run")


@pytest.mark.parametrize(("opcode", "kind"), [("f1", "CALL"), ("f2", "CALLCODE")])
def test_call_that_lacks_the_balance_is_a_failed_frame(engine, opcode, kind):
    """The contract has 50 wei. It offers 51 with one byte of data and 4,096 gas, and then 50 to a callee that reverts."""
    poor = b"\x61" * 20
    code = "60ab5f53" + "".join(f"5f5f60015f60{value:02x}73{FAILING.hex()}611000{opcode}50" for value in (51, 50))
    chain = Chain(**{poor.hex(): bytes.fromhex(code)})
    unfunded, reverted = chain.trace_call(poor)["calls"]
    call = {"type": kind, "from": hexed(poor), "to": hexed(FAILING), "value": hex(51), "input": "0xab", "gas": hex(4096 + 2300)}
    assert unfunded == call | {"gasUsed": "0x0", "error": "insufficient balance for transfer"}
    assert reverted["error"] == "execution reverted"
    assert chain.trace_call(poor, "parity")["trace"][1]["error"] == "Insufficient balance for transfer"
    assert chain.trace_call(poor, "internal") == []


def test_call_tracer_says_that_coins_and_data_found_no_code():
    chain = Chain(rules_version=5)
    (name,) = chain.add_deliveries((message(0, to=b"\x77" * 20, data=b"\1"),))
    assert chain.trace(name)["error"] == "call not run: the call carries coins and data, but its receiver has no code"
