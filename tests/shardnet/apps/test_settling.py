"""A command that waits for a deposit tells a pruned receipt from one that a reorg has undone."""

from types import SimpleNamespace

import pytest

from shardnet.apps.settling import RollupContract
from shardnet.client.rpc import PRUNED_CODE, CallRefused
from shardnet.client.sender import NotCompleted

HASH, RECEIPT = "0x01", {"blockNumber": "0x5"}


def contract_that_loses_its_receipt(*, is_pruned):
    receipts = [RECEIPT]

    def call(method, *arguments):
        if method == "eth_getBlockByNumber" and is_pruned:
            raise CallRefused(method, PRUNED_CODE, "pruned history unavailable")
        return receipts.pop() if receipts else None

    contract = RollupContract(None, 0, "0x" + "77" * 20)
    contract.rpc = SimpleNamespace(call=call)
    assert contract.receipt(HASH) == RECEIPT
    return contract


def test_receipt_is_remembered_after_its_block_is_pruned():
    assert contract_that_loses_its_receipt(is_pruned=True).receipt(HASH) == RECEIPT


def test_missing_receipt_of_an_unpruned_block_is_reported_as_a_reorg():
    with pytest.raises(NotCompleted, match="a reorg of the shard has undone"):
        contract_that_loses_its_receipt(is_pruned=False).receipt(HASH)
