"""Contract revenue over JSON-RPC, summed by stream for one epoch across all shards."""

import pytest

from node.executors.requests.calls import Logs
from node.executors.requests.reads import Header
from node.rpc.revenue import PAID
from primitives.errors import InvalidQuery, QueryReason
from shard.views import LogView
from tests.node.rpc.fake import CONTRACT, GENESIS_TIME, Client, header

ROYALTY, FEE = b"royalty".ljust(32, b"\0"), b"\xff" * 32
TOKEN, NOBODY = b"\x70" * 20, bytes(20)
FINAL = 8


def paid(block, stream, amount, token=NOBODY, topics=4, address=CONTRACT):
    data = token.rjust(32, b"\0") + amount.to_bytes(32, "big")
    return LogView(address, (PAID, stream, bytes(32), bytes(32))[:topics], data, block, bytes(32), bytes(32), 0, 0, GENESIS_TIME)


@pytest.fixture
def client():
    """Return a client whose shard 0 has payments. Its blocks are ten seconds apart, and beacon blocks one second."""
    client = Client()
    client.node.genesis = client.node.genesis.model_copy(
        update={"parameters": client.node.genesis.parameters.model_copy(update={"epoch_length": 5})}
    )
    logs = [paid(1, ROYALTY, 5), paid(4, ROYALTY, 7), paid(6, ROYALTY, 11), paid(7, FEE, 2**255, TOKEN), paid(6, ROYALTY, 1, topics=2)]

    async def answer(request):
        wanted = request.wanted
        found = [log for log in logs if wanted.first <= log.block_number <= wanted.last]
        if wanted.first < wanted.last and len(found) > 2:
            raise InvalidQuery(QueryReason.OVER_LIMIT, "too many")
        return tuple(log for log in found if wanted.topics[1] in (None, (log.topics[1],)))

    async def none(request):
        return ()

    for shard, given in zip(client.node.shards, (answer, none), strict=True):
        shard.answers[Logs] = given
    return client


def amounts(answer):
    return {(entry["name"], entry["token"]): (int(entry["amount"], 16), int(entry["payments"], 16)) for entry in answer["streams"]}


async def test_get_revenue_sums_payments_by_revenue_stream_and_token(client):
    answer = await client.result("shard_getRevenue", None, "0x1")
    # the epoch's first beacon block is 6, six seconds after genesis
    assert (answer["epoch"], answer["missing"]) == ("0x1", [])
    assert amounts(answer) == {("royalty", None): (11, 1), (None, "0x" + TOKEN.hex()): (2**255, 1)}
    assert answer["streams"][0] | {"stream": None} == {
        "stream": None,
        "name": "royalty",
        "contract": "0x" + CONTRACT.hex(),
        "token": None,
        "amount": "0xb",
        "payments": "0x1",
    }


async def test_every_payment_counts_in_exactly_one_epoch(client):
    epochs = [amounts(await client.result("shard_getRevenue", "royalty", hex(epoch))) for epoch in range(4)]
    assert [epoch.get(("royalty", None), (0, 0))[0] for epoch in epochs] == [12, 11, 0, 0]


async def test_revenue_query_accepts_only_a_stream_name_or_hex(client):
    for name in ("royalty", "0x" + ROYALTY.hex()):
        assert list(amounts(await client.result("shard_getRevenue", name, "0x1"))) == [("royalty", None)]
    for wrong in ("", "x" * 33, "é", 5):
        code, message = await client.error("shard_getRevenue", wrong)
        assert (code, message[:38]) == (-32602, "invalid argument 0: want a stream name")


async def test_get_revenue_lists_unreachable_shards_as_missing(client):
    client.node.shards[1] = None
    assert (await client.result("shard_getRevenue", None, "0x0"))["missing"] == ["0x1"]


async def test_revenue_query_finds_epoch_boundaries_with_few_header_reads(client):
    await client.result("shard_getRevenue", None, "0x1")
    asked = [request for request in client.node.shards[0].asked if isinstance(request, Header)]
    assert len(asked) <= 8
    assert header(1).timestamp == GENESIS_TIME + 1
