"""With `delivery_nonces = "short"`, every response shows short nonces, also a peer's."""

import json
from dataclasses import replace

import msgspec
import pytest

from node.rpc.render import DeliveryFormat
from node.rpc.transport.app import RpcRouter
from primitives.blocks import SHARDS_MAX
from primitives.errors import InvalidQuery, QueryReason
from primitives.parameters import Parameters
from tests.node.rpc.fake import RECEIPT, RECEIPT_ID, Client


class WidePeer:
    async def call(self, shard, name, calls, *, is_pruned_here=False):
        return [msgspec.Raw(msgspec.json.encode(await Client().result(name, *arguments))) for arguments in calls]


@pytest.mark.parametrize("place", ["here", "unhosted", "pruned"])
@pytest.mark.parametrize(
    "call",
    [
        ("eth_getBlockByNumber", "0x5", True),
        ("eth_getTransactionByHash", "0x" + RECEIPT_ID.hex()),
        ("eth_getTransactionByBlockNumberAndIndex", "0x5", "0x0"),
        ("ots_getBlockTransactions", 5, 0, 10),
    ],
    ids=lambda call: call[0],
)
async def test_only_the_nonce_of_a_delivery_changes(place, call):
    client = Client()
    expected = json.loads(json.dumps(await client.result(*call)), object_hook=_shorten)
    assert expected != await client.result(*call)
    client.app = RpcRouter(client.node, version="t", allowed_hosts=[], observe=client.observer, remote=WidePeer(), has_short_nonces=True)
    if place == "pruned":
        client.shard.raises = InvalidQuery(QueryReason.HISTORY_BEGINS, "history begins at block 9")
    if place == "unhosted":
        client.node.shards[0] = None
    assert await client.result(*call) == expected


def _shorten(fields):
    return fields | {"nonce": hex(2**30 + RECEIPT.source * 2**24 + RECEIPT.nonce)} if "receiptId" in fields else fields


@pytest.mark.parametrize("version", [1, 31, 51])
def test_short_nonces_separate_all_sources_and_fit_32_signed_bits(version):
    form = DeliveryFormat(Parameters(rules_version=2, rules_draft=11), has_short_nonces=True)
    receipts = [replace(RECEIPT, source=source, nonce=at) for source in range(SHARDS_MAX + 1) for at in (0, 2**24 - 1, 2**40 + 1)]
    nonces = {form.nonce(receipt, version) for receipt in receipts}
    assert len(nonces) == len(receipts)
    assert 2**30 <= min(nonces) <= max(nonces) < 2**31
