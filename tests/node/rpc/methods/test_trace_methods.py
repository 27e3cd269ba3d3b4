"""The `debug_trace*` methods: the options that reach the shard, and the errors."""

import pytest

from primitives.errors import Interrupted, InvalidQuery, QueryReason
from shard.transactions import decode_transaction
from shard.views import TraceConfig
from tests.node.rpc.fake import ALICE, SIGNED, Client

WHO = "0x" + ALICE.hex()
NAME = "0x" + decode_transaction(SIGNED["legacy"]).hash.hex()


async def test_tracer_options_reach_the_executor() -> None:
    client = Client()
    options = {"tracer": "callTracer", "tracerConfig": {"onlyTopCall": True, "withLog": True}, "timeout": "5s", "reexec": 9}
    assert await client.result("debug_traceTransaction", NAME, options) == {"traced": NAME}
    assert client.shard.asked[-1].config == TraceConfig(tracer="callTracer", only_top_call=True, with_log=True)
    options = {"tracer": "prestateTracer", "tracerConfig": {"diffMode": True, "disableStorage": True}, "disableStorage": False}
    await client.result("debug_traceBlockByNumber", "0x5", options)
    assert client.shard.asked[-1].config == TraceConfig(tracer="prestateTracer", diff_mode=True, disable_storage=True)
    options = {"disableStack": True, "enableMemory": True, "disableStorage": True, "enableReturnData": True, "limit": 7}
    await client.result("debug_traceCall", {"to": WHO}, "latest", options)
    assert client.shard.asked[-1].config == TraceConfig("", False, False, False, False, True, True, True, True, 7)


async def test_trace_call_passes_state_overrides() -> None:
    client = Client()
    await client.result("debug_traceCall", {"to": WHO}, "latest", {"stateOverrides": {WHO: {"balance": "0x5"}}})
    assert client.shard.asked[-1].request.overrides[0].balance == b"\x05"


@pytest.mark.parametrize(
    ("method", "arguments", "words"),
    [
        ("debug_traceTransaction", [NAME, "callTracer"], "invalid argument 1: want an object, but got a string"),
        ("debug_traceTransaction", [NAME, {"tracer": "{step: function() {}}"}], "invalid argument 1, field tracer: want one of callTracer"),
        ("debug_traceTransaction", [NAME, {"tracer": "flat"}], "invalid argument 1, field tracer: want one of callTracer"),
        ("debug_traceTransaction", [NAME, {"tracer": ["x"]}], "invalid argument 1, field tracer: want one of callTracer"),
        ("debug_traceTransaction", [NAME, {"tracer": []}], "invalid argument 1, field tracer: want one of callTracer"),
        ("debug_traceTransaction", [NAME, {"tracerConfig": 5}], "invalid argument 1, field tracerConfig: want an object"),
        (
            "debug_traceTransaction",
            [NAME, {"limit": -1}],
            "invalid argument 1, field limit: want the maximum number of opcodes to log, as an integer",
        ),
        ("debug_traceTransaction", [NAME, {"disableStack": "yes"}], "invalid argument 1, field disableStack: want true or false"),
        ("debug_traceTransaction", ["0x12"], "invalid argument 0: hex string has length 2"),
        ("debug_traceBlockByNumber", ["3"], "invalid argument 0: want a block number in hex"),
        ("debug_traceBlockByHash", ["0x3"], "invalid argument 0: hex string has length 1"),
        ("debug_traceCall", [{"to": WHO}, None, {"blockOverrides": {"number": 1}}], "invalid argument 2, field blockOverrides"),
    ],
)
async def test_trace_methods_reject_invalid_arguments(method, arguments, words) -> None:
    code, message = await Client().error(method, *arguments)
    assert code == -32602
    assert message.startswith(words)


async def test_trace_methods_fail_for_an_unknown_transaction_or_block_and_on_exceeded_limits() -> None:
    client = Client()
    assert await client.error("debug_traceTransaction", "0x" + "00" * 32) == (-32000, "transaction not found")
    assert await client.error("debug_traceBlockByNumber", "0x63") == (-32000, "header not found")
    assert await client.error("debug_traceCall", {"to": WHO}, "0x63") == (-32000, "header not found")
    client.shard.raises = InvalidQuery(QueryReason.NOT_TRACEABLE, "genesis is not traceable")
    assert await client.error("debug_traceBlockByNumber", "0x0") == (-32000, "genesis is not traceable")
    client.shard.raises = Interrupted("call_deadline_ms")
    assert (await client.error("debug_traceTransaction", NAME))[0] == -32002
    client.shard.raises = InvalidQuery(QueryReason.OVER_LIMIT, "trace is over the limit of 9 bytes")
    assert await client.error("debug_traceTransaction", NAME) == (-32602, "trace is over the limit of 9 bytes")


async def test_error_for_a_javascript_tracer_suggests_the_supported_erc7562_tracer() -> None:
    client = Client()
    config = {"tracer": "erc7562Tracer", "tracerConfig": {"withLog": True, "ignoredOpcodes": ["0x50", "0x1"]}}
    await client.result("debug_traceCall", {"to": WHO}, "latest", config)
    assert client.shard.asked[-1].config == TraceConfig(tracer="erc7562Tracer", with_log=True, ignored_opcodes=(0x50, 1))
    for script, hint in (("{result: () => 1}", True), ("4byteTracer", False)):
        _, words = await client.error("debug_traceCall", {"to": WHO}, "latest", {"tracer": script})
        assert ("JavaScript tracers are not supported, but bundlers can use erc7562Tracer" in words) is hint
