"""JSON-RPC of a `dev` network that is upgraded to Amsterdam while transactions wait."""

from shard.contracts import SYSTEM_ADDRESS
from tests.node.rpc.test_pruned import SENDER
from tests.shardnet.dev.test_sequencer import running
from tests.shardnet.dev.test_upgraded import upgrade

NEW = "0x" + "5e" * 20
OSAKA_ONLY = {"from": SENDER, "to": NEW, "value": "0x1", "data": "0x" + "01" * 20, "gas": hex(22_000)}


async def test_upgrade_drops_a_queued_transaction_that_amsterdam_rejects_and_reports_the_fork():
    async with running() as node:
        queued = await node("eth_sendTransaction", OSAKA_ONLY | {"nonce": "0x5"})
        await upgrade(node)
        dropped = await node("shard_getDroppedTransaction", queued)
        assert (dropped["reason"], "under Amsterdam, intrinsic gas too low" in dropped["message"]) == ("invalid", True)
        assert (await node("anvil_nodeInfo"))["hardFork"] == "amsterdam"
        first = await node("eth_getBlockByNumber", "latest", False)
        await node("anvil_mine", hex(2000))  # This skips blocks.
        assert (await node("eth_config"))["current"]["activationTime"] == int(first["timestamp"], 16)


async def test_restored_pool_records_a_transaction_that_amsterdam_rejects():
    async with running() as node:
        queued = await node("eth_sendTransaction", OSAKA_ONLY | {"nonce": "0x5"})
        raw = node.network.core.shards[0].pool.get(bytes.fromhex(queued[2:])).transaction.raw
    async with running() as node:
        await upgrade(node)
        await node.network._admission.restore({0: [raw]}, {bytes.fromhex(queued[2:])})
        assert (await node("shard_getDroppedTransaction", queued))["reason"] == "invalid"


async def test_send_without_gas_pays_for_a_new_account_and_fees_follow_the_receipts():
    async with running() as node:
        await upgrade(node)
        receipt = await node.send({"to": NEW, "value": "0x1"})
        assert (receipt["status"], int(receipt["gasUsed"], 16)) == ("0x1", 204_600)
        assert [log["address"] for log in receipt["logs"]] == ["0x" + SYSTEM_ADDRESS.hex()]
        block = await node("eth_getBlockByNumber", receipt["blockNumber"], False)
        history = await node("eth_feeHistory", "0x1", receipt["blockNumber"], [100])
        assert history["gasUsedRatio"] == [183_600 / int(block["gasLimit"], 16)]
        assert int(history["reward"][0][0], 16) == int(receipt["effectiveGasPrice"], 16) - int(block["baseFeePerGas"], 16)
        assert int((await node.send({"to": SENDER}))["gasUsed"], 16) == 12_000
