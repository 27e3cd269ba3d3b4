"""Call objects with authorizations and state overrides, their bounds, and access lists."""

import pytest

from node.rpc import limits
from shard.views import AccountOverride, BlockOverride, CallOutcome, SignedAuthorization, big
from tests.node.rpc.fake import ALICE, CONTRACT, Client

WHO = "0x" + ALICE.hex()
AT = "0x" + CONTRACT.hex()
WORD = "0x" + "07" * 32


@pytest.mark.parametrize("method", ["eth_call", "eth_estimateGas", "eth_createAccessList"])
async def test_state_overrides_reach_the_executor(method):
    client = Client()
    overrides = {WHO: {"balance": "0x64", "nonce": "0x5", "code": "0x6000", "stateDiff": {WORD: WORD}}, AT: {"state": {}, "balance": None}}
    await client.result(method, {"to": WHO}, "latest", overrides)
    assert client.shard.asked[-1].request.overrides == (
        AccountOverride(ALICE, big(100), 5, b"\x60\x00", ((b"\x07" * 32, b"\x07" * 32),), False),
        AccountOverride(CONTRACT, is_whole_storage=True),
    )
    await client.result(method, {"to": WHO}, "latest", {})
    assert client.shard.asked[-1].request.overrides == ()


@pytest.mark.parametrize("method", ["eth_call", "eth_estimateGas", "eth_createAccessList", "debug_traceCall"])
async def test_call_object_tolerates_unknown_and_empty_fields(method):
    client = Client()
    await client.result(method, {"to": WHO, "type": 2, "customData": {"a": 1}, "data": "", "value": "", "gas": None})
    request = client.shard.asked[-1].request
    assert (request.to, request.data, request.value, request.gas) == (ALICE, b"", b"", None)


BLOCK = BlockOverride(5, 9, 7, CONTRACT, b"\x04", b"\x07" * 32)


@pytest.mark.parametrize("names", [("feeRecipient", "baseFeePerGas", "prevRandao"), ("coinbase", "baseFee", "random")])
async def test_block_overrides_reach_the_executor(names):
    client = Client()
    override = {"number": "0x5", "time": "0x9", "gasLimit": "0x7"} | dict(zip(names, (AT, "0x4", WORD), strict=True))
    for method in ("eth_call", "eth_estimateGas"):
        for given, wanted in ((override, BLOCK), ({}, BlockOverride()), (None, BlockOverride())):
            await client.result(method, {"to": WHO}, "latest", None, given)
            assert client.shard.asked[-1].request.block == wanted
    await client.result("debug_traceCall", {"to": WHO}, "latest", {"blockOverrides": override})
    assert client.shard.asked[-1].request.block == BLOCK


async def test_call_gas_price_uses_the_overridden_base_fee():
    client = Client()
    await client.result("eth_call", {"maxFeePerGas": "0x64", "maxPriorityFeePerGas": "0x1"}, None, None, {"baseFeePerGas": "0x9"})
    assert client.shard.asked[-1].request.gas_price == b"\x0a"


@pytest.mark.parametrize(
    ("override", "words"),
    [
        ([], "want an object, but got an array"),
        ({"gasLimits": "0x1"}, "unknown field gasLimits, want one of"),
        ({"beaconRoot": WORD}, "only eth_simulateV1 can override it"),
        ({"time": "0x1", "timestamp": "0x2"}, "timestamp and time name the same field"),
        ({"time": 5}, "field time: want a quantity as a hex string, but got a number"),
    ],
)
async def test_invalid_block_overrides_are_rejected(override, words):
    code, message = await Client().error("eth_call", {"to": WHO}, None, None, override)
    assert code == -32602
    assert message.startswith("invalid argument 3")
    assert words in message


async def test_authorization_list_reaches_the_executor():
    client = Client()
    item = {"chainId": "0x0", "address": AT, "nonce": "0x1", "yParity": "0x1", "r": "0x2", "s": "0x3"}
    await client.result("eth_call", {"to": WHO, "authorizationList": [item, item | {"yParity": None, "v": "0x0"}]})
    assert client.shard.asked[-1].request.authorizations[0] == SignedAuthorization(b"", CONTRACT, 1, 1, b"\x02", b"\x03")


@pytest.mark.parametrize(
    ("limit", "overrides", "words"),
    [
        ("OVERRIDE_ENTRIES_MAX", {WHO: {}, AT: {"state": {WORD: WORD}}}, "too many accounts and storage slots (max 2 in total)"),
        ("OVERRIDE_BYTES_MAX", {WHO: {"code": "0x0000"}, AT: {"code": "0x00"}}, "the code overrides are too large (max 2 bytes in total)"),
    ],
)
async def test_state_overrides_over_the_limit_are_rejected(monkeypatch, limit, overrides, words):
    monkeypatch.setattr(f"node.rpc.params.calls.{limit}", 2)
    assert await Client().error("eth_call", {}, "latest", overrides) == (-32602, f"invalid argument 2: {words}")


async def test_authorization_list_over_the_limit_is_rejected():
    many = [{}] * (limits.AUTHORIZATIONS_MAX + 1)
    code, message = await Client().error("eth_call", {"to": WHO, "authorizationList": many})
    assert (code, message) == (-32602, "invalid argument 0, field authorizationList: too many authorizations (max 1000)")


async def test_create_access_list_returns_the_list_gas_and_any_revert_error():
    client = Client()
    listed = [{"address": AT, "storageKeys": ["0x" + "00" * 32]}]
    assert await client.result("eth_createAccessList", {"to": WHO}) == {"accessList": listed, "gasUsed": "0x5208"}
    client.shard.outcome = CallOutcome(False, b"", 30_000, "execution reverted")
    failed = await client.result("eth_createAccessList", {"to": WHO}, "0x5")
    assert failed == {"accessList": listed, "gasUsed": "0x7530", "error": "execution reverted"}
    assert await client.error("eth_createAccessList", {"to": WHO}, "0x64") == (-32000, "header not found")


async def test_methods_accept_eip_1898_block_selectors():
    client = Client()
    block = "0x" + client.shard.blocks[3].hash.hex()
    for selector in ({"blockHash": block}, {"blockHash": block, "requireCanonical": True}, {"blockNumber": "0x3"}):
        assert await client.result("eth_createAccessList", {"to": WHO}, selector)
        assert await client.result("eth_getBlockReceipts", selector) == []
        assert await client.result("debug_getRawReceipts", selector) == []
    unknown = {"blockHash": "0x" + "00" * 32, "requireCanonical": True}
    assert await client.error("eth_getBalance", WHO, unknown) == (-32000, "header not found")
