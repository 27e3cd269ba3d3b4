"""Estimates, simulations, traces and placement under version 4 of the rules (docs/reference/json-rpc.md#the-gas-rebate)."""

from contextlib import asynccontextmanager

import pytest

from node.core.effects import AcceptVersion
from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from primitives.upgrades import version_of
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.placement import record
from shardnet.dev.genesis import make_genesis
from shardnet.dev.settings import Settings
from tests.node.rpc.test_pruned import RECEIVER, SENDER
from tests.shardnet.dev.test_sequencer import running

FORWARDER = "0x" + "f0" * 20
FORWARDER_CODE = f"0x60015f555f5f55365f5f375f5f365f3473{OUTBOX.hex()}5af1602d575f5ffd5b"
"""Sets and clears a slot, which earns a refund. Then it passes its input and value to Outbox, and reverts if that fails."""
TRANSFER = {
    "from": SENDER,
    "to": "0x" + OUTBOX.hex(),
    "value": "0x1",
    "data": "0x" + OUTBOX_CONTRACT.encode_call("transfer", 1, RECEIVER).hex(),
}
CALL = TRANSFER | {
    "value": hex(COIN),
    "data": "0x" + OUTBOX_CONTRACT.encode_call("send", 1, RECEIVER, 1, 900_000, SENDER, b"\1" * 40).hex(),
}
CALL_TRACER = {"tracer": "callTracer"}


@asynccontextmanager
async def running_rules_4(fork="osaka", *, is_upgraded=False):
    genesis = make_genesis(Settings(rules=3) if is_upgraded else Settings(rules=4, hardfork=fork), TEST_ACCOUNTS[:1])
    async with running(genesis) as node:
        if is_upgraded:
            await upgrade(node, fork)
        yield node


async def upgrade(node, fork="osaka"):
    await node.network.driver.tell(AcceptVersion(version_of(4, fork)))
    await node.network.wait_for_rest()


async def send(node, call):
    """Send a transaction with all its fields. Return its receipt once its messages are delivered."""
    sent = await node("eth_sendTransaction", call)
    await node.network.wait_for_rest()
    return await node("eth_getTransactionReceipt", sent)


@pytest.mark.parametrize("is_upgraded", [False, True], ids=["from genesis", "upgraded"])
@pytest.mark.parametrize("fork", ["osaka", "amsterdam"])
async def test_estimate_suffices_and_predicted_gas_is_the_mined_gas(fork, is_upgraded):
    async with running_rules_4(fork, is_upgraded=is_upgraded) as node:
        await node("anvil_setCode", FORWARDER, FORWARDER_CODE)
        # The first message of a channel also creates Outbox's words.
        for call in (TRANSFER, TRANSFER, CALL, TRANSFER | {"to": FORWARDER}):
            gas = await node("eth_estimateGas", call)
            assert isinstance(await node("eth_call", call | {"gas": gas}, "pending"), str)
            simulated = await node("shard_simulateTransaction", call)
            (block,) = await node("eth_simulateV1", {"blockStateCalls": [{"calls": [call]}]}, "latest")
            traced = await node("debug_traceCall", call, "pending", CALL_TRACER)
            receipt = await send(node, call | {"gas": gas})
            used = receipt["gasUsed"]
            assert (receipt["status"], simulated["transaction"]["gasNeeded"]) == ("0x1", gas)
            assert int(gas, 16) >= int(block["calls"][0]["maxUsedGas"], 16) > int(used, 16) + 20_000
            assert [each["gasUsed"] for each in (simulated["transaction"], block["calls"][0], traced)] == [used] * 3
            assert block["gasUsed"] == (await node("eth_getBlockByHash", receipt["blockHash"], False))["gasUsed"]
            assert (await node("debug_traceTransaction", receipt["transactionHash"], CALL_TRACER))["gasUsed"] == used
            assert (await node("debug_traceTransaction", receipt["transactionHash"], {"limit": 1}))["gas"] == int(used, 16)
            (message,) = (await node("shard_getCrossShardTransaction", receipt["transactionHash"]))["receipts"]
            assert simulated["messages"][0]["delivery"]["gasUsed"] == message["delivery"]["gasUsed"]
        listed = await node("eth_createAccessList", TRANSFER, "pending")
        assert (await send(node, TRANSFER | {"accessList": listed["accessList"]}))["gasUsed"] == listed["gasUsed"]
        assert (await send(node, TRANSFER | {"gas": hex(29_469)}))["status"] == "0x0"


async def test_each_block_is_shown_by_its_own_rules(monkeypatch):
    monkeypatch.setattr(record, "STEPS_MAX", 1)
    async with running(make_genesis(Settings(rules=3), TEST_ACCOUNTS[:1])) as node:
        await send(node, TRANSFER)
        before = await send(node, TRANSFER)
        await upgrade(node)
        after = await send(node, TRANSFER)
        await send(node, CALL)
        page = await node("shard_getRecordedLoad", "0x0")
        recorded = {block["number"]: block for block in page["blocks"]}
        for receipt, sent, credited, rules in ((before, 49_869, 21_000, None), (after, 29_469, 10_500, "0x4")):
            top = await node("debug_traceTransaction", receipt["transactionHash"], CALL_TRACER)
            assert top["gasUsed"] == receipt["gasUsed"] == hex(sent)
            (message,) = (await node("shard_getCrossShardTransaction", receipt["transactionHash"]))["receipts"]
            credit = await node("debug_traceTransaction", message["id"], CALL_TRACER, shard=1)
            assert (credit["gas"], credit["gasUsed"], message["delivery"]["gasUsed"]) == (hex(21_000), hex(credited), hex(credited))
            block = recorded[receipt["blockNumber"]]
            assert block.get("rules") == rules
            # Only a wide block has room for the transfer's two entries.
            assert (SENDER[2:].lower() in block["load"]) == (rules is not None)
        load = (await node("shard_getLoad"))["shards"][1]["load"]
        assert load["fullest"]["limit"] == "inbound"
