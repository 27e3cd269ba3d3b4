"""A field that would change the result is honoured or rejected by its name. The harmless fields of real clients are accepted."""

import pytest

from tests.node.rpc.fake import ALICE, Client

WHO = "0x" + ALICE.hex()
HASH = "0x" + "07" * 32
CALL = {"to": WHO}


@pytest.mark.parametrize(
    ("method", "arguments", "name"),
    [
        ("eth_getLogs", [{"blockhash": HASH}], "blockhash"),
        ("eth_getLogs", [{"from_block": "0x0"}], "from_block"),
        ("eth_newFilter", [{"addresses": [WHO]}], "addresses"),
        ("trace_filter", [{"fromaddress": [WHO]}], "fromaddress"),
        ("eth_getBalance", [WHO, {"blockNumber": "0x1", "blockhash": HASH}], "blockhash"),
        ("debug_traceCall", [CALL, "latest", {"txIndex": "0x1"}], "txIndex"),
        ("debug_traceCall", [CALL, "latest", {"stateOverride": {}}], "stateOverride"),
        ("debug_traceCall", [CALL, "latest", {"blockOverrides": {"withdrawals": []}}], "withdrawals"),
        ("debug_traceTransaction", [HASH, {"stateOverrides": {}}], "stateOverrides"),
        ("debug_traceTransaction", [HASH, {"tracer": "callTracer", "withLog": True}], "withLog"),
        ("debug_traceTransaction", [HASH, {"tracer": "prestateTracer", "tracerConfig": {"includeEmpty": True}}], "includeEmpty"),
        ("debug_traceTransaction", [HASH, {"tracerConfig": {"disableStorage": True}}], "disableStorage"),
        ("debug_traceTransaction", [HASH, {"tracer": "callTracer", "Tracer": "noopTracer"}], "Tracer"),
        ("eth_simulateV1", [{"blockStateCalls": [{}], "tracetransfers": True}], "tracetransfers"),
        ("eth_simulateV1", [{"blockStateCalls": [{"stateOverride": {}}]}], "stateOverride"),
        ("eth_call", [CALL | {"calldata": "0x01"}], "calldata"),
        ("eth_call", [CALL | {"sender": WHO}], "sender"),
        ("eth_call", [CALL | {"stateOverrides": {}}], "stateOverrides"),
        ("eth_call", [CALL | {"value": "0x1", "Value": "0x2"}], "value"),
        ("eth_call", [CALL | {"accessList": [{"address": WHO, "storagekeys": [HASH]}]}], "storagekeys"),
        ("eth_call", [CALL, "latest", None, {"difficulty": "0x1"}], "difficulty"),
    ],
)
async def test_field_that_cannot_be_honoured_is_rejected_by_name(method, arguments, name):
    code, message = await Client().error(method, *arguments)
    assert code == -32602
    assert f"field {name}" in message


async def test_call_honours_its_fields_in_other_spellings():
    client = Client()
    await client.result("eth_call", {"from": WHO, "to": WHO, "data": "0x01", "gas": "0x7000", "gasPrice": "0x5"})
    await client.result("eth_call", {"From": WHO, "TO": WHO, "Data": "0x01", "gasLimit": "0x7000", "gas_price": "0x5"})
    proper, respelled = client.shard.asked[-2:]
    assert respelled.request == proper.request


async def test_call_accepts_a_whole_transaction_and_a_wallets_own_fields():
    client = Client()
    others = {"hash": HASH, "blockNumber": "0x1", "v": "0x1", "gasLimit": "0x8000", "estimatedBaseFee": "0x1", "sender": WHO}
    await client.result("eth_call", {"from": WHO, "to": WHO, "gas": "0x7000"} | others)
    assert client.shard.asked[-1].request.gas == 0x7000


async def test_null_fields_and_harmless_trace_options_are_accepted():
    client = Client()
    await client.result("eth_getLogs", {"blockhash": None})
    await client.result("debug_traceCall", CALL, "latest", {"fullStorage": False, "stepsTracing": True, "disableMemory": False})
    assert client.shard.asked[-1].config.enable_memory


async def test_trace_honours_the_options_of_geths_own_struct():
    client = Client()
    logger = {"EnableMemory": False, "DisableStack": False, "DisableStorage": False, "EnableReturnData": False, "Limit": 0}
    options = {"Tracer": "callTracer", "Timeout": "5s", "Reexec": None, "TracerConfig": {"withLog": True}}
    await client.result("debug_traceCall", CALL, "latest", logger | options | {"StateOverrides": {WHO: {"nonce": "0x1"}}})
    asked = client.shard.asked[-1]
    assert (asked.config.tracer, asked.config.with_log, len(asked.request.overrides)) == ("callTracer", True, 1)
