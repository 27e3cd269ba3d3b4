"""A batch of `shard_getImplementations` has the limits of the calls that it causes."""

import trio

from node.executors.requests.calls import Call
from node.executors.requests.reads import Code
from node.rpc.context import CLIENT_USAGE
from node.rpc.limits import BATCH_TIMEOUT_SECONDS, CLIENT_NEW_CALLS_MAX
from node.rpc.rate_limits import ClientUsage
from primitives.evm import proxies
from tests.node.peers.test_forwarding import ADDRESS, Guest, call, host
from tests.node.rpc.fake import Client, FakeNode

BATCH = [call(i, "shard_getImplementations", ADDRESS) for i in range(40)]


def posing_as_safe(shard, call_seconds=0):
    """Make every account look like a Safe. Return the list of the calls of its getter that have started."""
    started = []

    async def code(request):
        return bytes.fromhex("63a619486ef4")

    async def getter(request):
        started.append(trio.current_time())
        await trio.sleep(call_seconds)
        return shard.outcome

    shard.word = bytes(32)
    shard.answers |= {Code: code, Call: getter}
    return started


async def test_no_getter_starts_after_the_time_of_its_batch(autojump_clock):
    client = Client()
    started = posing_as_safe(client.shard, 1)
    responses = (await client.post(BATCH)).json
    assert len(started) == BATCH_TIMEOUT_SECONDS
    assert responses[0]["result"] == []
    assert "batch too slow" in responses[-1]["error"]["message"]


async def test_getters_count_among_the_new_calls_of_a_client(autojump_clock):
    client = Client()
    started = posing_as_safe(client.shard, 0.5)
    CLIENT_USAGE.set(ClientUsage("stranger"))
    request = b'{"jsonrpc":"2.0","id":1,"method":"shard_getImplementations","params":["%b"]}' % ADDRESS.encode()
    async with trio.open_nursery() as nursery:
        for _ in range(2 * CLIENT_NEW_CALLS_MAX):
            nursery.start_soon(client.app._addresses["/shard/0"].dispatch, request)
    assert started.count(started[0]) == CLIENT_NEW_CALLS_MAX


async def test_forwarded_batch_shares_its_round_trips_and_yields_between_its_codes(monkeypatch):
    node = FakeNode()
    posing_as_safe(node.shards[1])
    guest = Guest(peer=host(node))
    turns = []
    monkeypatch.setattr(proxies, "forwarded_to", lambda code: turns.append(trio.lowlevel.current_task()._schedule_points))
    assert [response["result"] for response in await guest.ask(*BATCH)] == [[]] * len(BATCH)
    assert len(guest.network.asked) == 4
    assert len(set(turns)) == len(BATCH)
