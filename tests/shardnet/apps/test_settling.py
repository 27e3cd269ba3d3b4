"""A command that waits for a deposit tells a pruned receipt from one that a reorg has undone."""

from contextlib import closing
from types import SimpleNamespace

import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from shardnet.apps.settling import RollupContract
from shardnet.client.rpc import PRUNED_CODE, CallRefused, Client
from shardnet.client.sender import NotCompleted
from tests.shardnet.dev.support import running

HASH, RECEIPT = "0x01", {"transactionHash": "0x01", "blockNumber": "0x5", "blockHash": "0xaa"}


def contract_that_loses_its_receipt(*, is_pruned, block=None):
    receipts = [RECEIPT]

    def call(method, *arguments):
        if method == "eth_getBlockByNumber" and is_pruned:
            raise CallRefused(method, PRUNED_CODE, "pruned history unavailable")
        if method == "eth_getBlockByNumber":
            return block
        return receipts.pop() if receipts else None

    contract = RollupContract(None, 0, "0x" + "77" * 20)
    contract.rpc = SimpleNamespace(call=call)
    assert contract.receipt(HASH) == RECEIPT
    return contract


def test_receipt_is_remembered_after_its_block_is_pruned():
    assert contract_that_loses_its_receipt(is_pruned=True).receipt(HASH) == RECEIPT


def test_receipt_is_remembered_if_its_block_is_pruned_right_after_the_transaction_is_included():
    def call(method, *arguments):
        if method == "eth_getBlockByNumber":
            raise CallRefused(method, PRUNED_CODE, "pruned history unavailable")

    with running() as dev, closing(Client(dev.url)) as client:
        contract = RollupContract(client, 0, "0x" + "77" * 20)
        sent, *_ = contract.send(TEST_ACCOUNTS[0].key, contract.address, 1, b"")
    contract.rpc = SimpleNamespace(call=call)
    assert contract.receipt(sent.details["hash"])["status"] == "0x1"


def test_missing_receipt_is_not_a_reorg_while_its_block_is_unchanged():
    assert contract_that_loses_its_receipt(is_pruned=False, block={"hash": "0xaa"}).receipt(HASH) == RECEIPT


@pytest.mark.parametrize("block", [None, {"hash": "0xbb"}], ids=["removed", "replaced"])
def test_missing_receipt_of_an_undone_block_is_reported_as_a_reorg(block):
    with pytest.raises(NotCompleted, match="a reorg of the shard has undone"):
        contract_that_loses_its_receipt(is_pruned=False, block=block).receipt(HASH)
