"""A peer that is still catching up never hides history that another peer has, and never shortens a search."""

import itertools
import json
from types import SimpleNamespace

import pytest

from node.executors.requests.reads import Header
from node.rpc.earliest import earliest_height
from node.rpc.remote_shards import request_remote
from node.rpc.shard_reads import stored_logs
from shard.views import LogFilter
from tests.node.peers.test_forwarding import Guest, call, host, saying
from tests.node.rpc.fake import FakeNode
from tests.node.rpc.late import LaggingShard, late_node
from tests.node.rpc.test_history import BY_NUMBER, PRUNED, answer, guest

SEARCHES = [
    ("eth_getLogs", {"fromBlock": "0x5", "toBlock": "0x5"}),
    ("eth_getLogs", {"fromBlock": "0x5", "toBlock": "0xa"}),
    ("eth_getLogs", {"fromBlock": "0x5", "toBlock": "latest"}),
    ("eth_getLogs", {"fromBlock": "0x5"}),
]
HOSTED_OR_NOT = pytest.mark.parametrize("path", ["/shard/0", "/shard/1"])


def lagging(head=3):
    node = FakeNode()
    node.shards = [LaggingShard(head), LaggingShard(head)]
    return host(node)


def finding(head, found):
    """Return a peer that reports `head` as its newest block, and `found` as the result of a search."""
    return saying(head, result=found)


def with_crosslink(node, height):
    node.core.beacon = SimpleNamespace(final_state=SimpleNamespace(shards=[SimpleNamespace(height=height)] * 2))
    return node


@HOSTED_OR_NOT
@pytest.mark.parametrize("asked", BY_NUMBER + SEARCHES, ids=str)
async def test_peer_below_the_requested_blocks_changes_no_response(asked, path):
    assert await answer(guest(a=host(late_node()), b=lagging()), *asked, path=path) == PRUNED
    assert await answer(guest(a=host(late_node()), b=lagging(), c=host()), *asked, path=path) == await answer(Guest(), *asked)


async def test_peer_with_only_genesis_has_no_part_of_a_range():
    assert await answer(guest(a=lagging(0)), "eth_getLogs", {"fromBlock": "0x0", "toBlock": "0xa"}) == PRUNED


async def test_most_complete_response_wins_in_any_order_of_peers():
    asked = ("eth_getLogs", {"fromBlock": "0x1", "toBlock": "0xa"})
    incomplete = [lagging(0), lagging(3), host(late_node())]
    for a, b, c in itertools.permutations(incomplete):
        assert (await answer(guest(a=a, b=b, c=c), *asked))["code"] == -32602
        assert await answer(guest(a=a, b=b, c=c, d=host()), *asked) == await answer(Guest(), *asked)


@pytest.mark.parametrize("method", ["eth_getLogs", "trace_filter"])
@pytest.mark.parametrize("last", [None, "latest", "finalized", "0x5a", "0xfff"])
async def test_search_that_a_peer_ended_at_its_own_head_is_not_passed_on(method, last):
    async def search(**peers):
        forwarder = with_crosslink(guest(**peers), 100).forwarder
        return (await forwarder.call(0, method, [[{"fromBlock": "0x1", "toBlock": last}]], is_pruned_here=True))[0]

    assert (await search(a=finding("0x32", ["half"]))).code == -32602
    assert json.loads(bytes(await search(a=finding("0x32", ["half"]), b=finding("0x64", ["all"])))) == ["all"]


@pytest.mark.parametrize(
    ("method", "wanted"),
    [
        ("eth_getLogs", {"fromBlock": "0x1", "toBlock": "0x32"}),
        ("eth_getLogs", {"fromBlock": "earliest", "toBlock": "earliest"}),
        ("eth_getLogs", {"blockHash": "0x" + "77" * 32}),
        ("trace_filter", {"fromBlock": "0x1", "count": 1}),
    ],
)
async def test_lagging_peer_serves_a_search_that_it_can_complete(method, wanted):
    node = with_crosslink(guest(a=finding("0x32", ["all"])), 100)
    (found,) = await node.forwarder.call(0, method, [[wanted]], is_pruned_here=True)
    assert json.loads(bytes(found)) == ["all"]


@pytest.mark.parametrize("head", [None, 7, "", "0xg", ["0xa"], "0x" + "f" * 5000], ids=lambda head: str(head)[:8])
async def test_peer_with_a_malformed_head_is_not_trusted_with_a_search(head):
    assert await answer(guest(a=finding(head, [])), "eth_getLogs", {"fromBlock": "0x1"}) == PRUNED


async def test_new_peer_does_not_move_the_earliest_block():
    node = guest(a=lagging(0), b=host())
    assert await earliest_height(SimpleNamespace(backend=node.client.node, remote=node.forwarder), 0) == 0


async def test_logs_of_a_filter_are_not_shortened_either():
    async def logs(node, first):
        return await answer(node, "eth_getFilterLogs", await answer(node, "eth_newFilter", {"fromBlock": first}))

    assert await logs(guest(a=lagging()), "0x5") == PRUNED
    assert await logs(guest(a=lagging(), b=host()), "0x5") == await logs(Guest(), "0x5")
    assert await logs(with_crosslink(guest(a=lagging()), 100), "0x1") == PRUNED


async def test_reads_of_the_node_itself_pass_over_a_lagging_peer():
    async def logs(shard, **peers):
        node = with_crosslink(guest(**peers), 20)
        return await stored_logs(SimpleNamespace(backend=node.client.node, remote=node.forwarder), shard, LogFilter(), asks_peers=True)

    assert await logs(0, a=lagging(), b=host()) == await logs(0, a=host()) != ()
    assert await logs(1, a=host(late_node(5)), b=lagging()) == await logs(1, a=host(late_node(5))) != ()
    assert await request_remote(guest(a=lagging(), b=host()).forwarder, 0, Header(5), is_pruned_here=True) is not None


async def test_own_head_exposes_a_short_search_while_crosslinks_stall():
    node = guest(a=finding("0x32", ["half"]))
    node.core.shards[0] = SimpleNamespace(tree=SimpleNamespace(head=SimpleNamespace(info=SimpleNamespace(height=100))))
    assert (await answer(node, "eth_getLogs", {"fromBlock": "0x1"}))["code"] == -32602


async def test_each_search_of_a_split_batch_is_judged_by_its_own_range():
    ranges = [{"fromBlock": block, "toBlock": block} for block in ("0x2", "0x5", "0x9", "0x63")] * 30
    node = guest(a=host(late_node()), b=lagging())
    responses = await node.ask(*(call(i, "eth_getLogs", wanted) for i, wanted in enumerate(ranges)))
    assert [response.get("error", {}).get("code") for response in responses] == [None, 4444, None, -32602] * 30
