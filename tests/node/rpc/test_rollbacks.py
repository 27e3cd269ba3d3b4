"""A call that chose its block before a rollback undid that block runs again."""

from node.executors.requests.calls import FeeHistory
from primitives.errors import InvalidQuery, QueryReason
from tests.node.rpc.fake import Client


def fail_fee_history(client, times, *, rolls_back):
    """Make the next requests for the fee history miss their block."""

    async def answer(request):
        if len(client.shard.asked) == times:
            del client.shard.answers[FeeHistory]
        client.shard.rollbacks.update(rolls_back)
        client.shard.rollbacks.update(False)
        raise InvalidQuery(QueryReason.UNKNOWN_BLOCK)

    client.shard.answers[FeeHistory] = answer


async def test_call_whose_block_is_undone_gives_the_normal_result():
    client = Client()
    fail_fee_history(client, 1, rolls_back=True)
    assert await client.result("eth_gasPrice") == await Client().result("eth_gasPrice")


async def test_call_whose_block_is_undone_twice_fails():
    client = Client()
    fail_fee_history(client, 2, rolls_back=True)
    assert await client.error("eth_gasPrice") == (-32000, "header not found")
    assert len(client.shard.asked) == 2


async def test_call_for_an_unknown_block_is_not_repeated_without_a_rollback():
    client = Client()
    fail_fee_history(client, 1, rolls_back=False)
    assert await client.error("eth_gasPrice") == (-32000, "header not found")
