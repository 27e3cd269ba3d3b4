"""Deliveries meet the conditions of Blockscout's fetcher and tables, as read from its source (docs/reference/tested.md#blockscout)."""

from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from tests.shardnet.dev.support import RECEIVER, running

REVERTING = b"\x78" * 20
RECEIPT_FIELDS = {"blockHash", "blockNumber", "contractAddress", "cumulativeGasUsed", "effectiveGasPrice", "from", "gasUsed", "logs"}
RECEIPT_FIELDS |= {"logsBloom", "status", "to", "transactionHash", "transactionIndex", "type"}


def test_credits_calls_and_results_fit_an_indexer() -> None:
    kinds = set()
    with running("--delivery-nonces", "short") as dev:
        dev("anvil_setCode", "0x" + REVERTING.hex(), "0x5f5ffd", shard=1)
        dev.send_across()
        for to in (RECEIVER, REVERTING):
            dev.send(OUTBOX, 10**18, OUTBOX_CONTRACT.encode_call("send", 1, to, 1, 100_000, RECEIVER, b"\1"))
            dev.send(OUTBOX, 10**18, OUTBOX_CONTRACT.encode_call("sendWithCallback", 1, to, 100_000, 100_000, RECEIVER, b"\1"))
        for shard, height in enumerate(dev.heights()):
            for number in map(hex, range(1, height + 1)):
                transactions = dev("eth_getBlockByNumber", number, True, shard=shard)["transactions"]
                receipts = dev("eth_getBlockReceipts", number, shard=shard)
                traces = dev("debug_traceBlockByNumber", number, {"tracer": "callTracer", "timeout": "300s"}, shard=shard)
                for transaction, receipt, trace in zip(transactions, receipts, traces, strict=True):
                    kinds.add(transaction.get("kind"))
                    assert all(int(transaction[name], 16) < 2**31 for name in ("nonce", "type", "transactionIndex"))
                    assert all(transaction[name] for name in ("from", "to", "gas", "gasPrice", "input", "value", "v", "r", "s"))
                    assert receipt.keys() == RECEIPT_FIELDS
                    call = trace["result"]
                    assert (trace["txHash"], call["type"], len(call["from"]), len(call["to"])) == (transaction["hash"], "CALL", 42, 42)
                    assert bool(call.get("error")) == (receipt["status"] == "0x0")
                    assert len(call.get("error", "")) <= 255
    assert kinds >= {"0x0", "0x2", "0x3", "0x4"}
