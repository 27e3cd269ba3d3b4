"""On real pruned chains, every method that specifies an old height gets "try again" while the only holder is away."""

import pytest

from node.peers.holders.survey import REFRESH_SECONDS
from node.rpc.declarations import DECLARED, Forwarding
from node.rpc.forwarding.heights import BLOCK_ARGUMENTS
from tests.node.peers.holders.support import RETRY
from tests.node.peers.test_forwarding import host
from tests.node.rpc.fake import Observer
from tests.node.rpc.test_pruned import RECEIVER, SENDER, history  # noqa: F401

VALUES = {
    **dict.fromkeys(BLOCK_ARGUMENTS, "0x1"),
    **dict.fromkeys(("epoch", "from", "index", "page", "shard", "slot", "validator"), "0x0"),
    "address": SENDER,
    "call": {"from": SENDER, "to": RECEIVER},
    "count": "0x2",
    "filter": {"fromBlock": "0x1", "toBlock": "0x2"},
    "keys": [],
    "simulation": {"blockStateCalls": [{}]},
    "size": "0x5",
    "slotsByAddress": {SENDER: ["0x0"]},
    "traceTypes": ["trace"],
}
OTHER_ARGUMENTS = {
    "after",
    "blockOverrides",
    "config",
    "data",
    "full",
    "group",
    "hash",
    "nonce",
    "overrides",
    "percentiles",
    "stream",
    "timeout",
}
FORWARDED = {
    name: [argument.removesuffix("?") for argument in declared.arguments]
    for name, declared in DECLARED.items()
    if declared.forwarding in (Forwarding.TO_HOST, Forwarding.IF_PRUNED)
}
BY_HEIGHT = [
    *((name, *map(VALUES.get, names)) for name, names in FORWARDED.items() if {*BLOCK_ARGUMENTS, "epoch"}.intersection(names)),
    ("eth_getBalance", SENDER, {"blockNumber": "0x1"}),
    ("ots_getBlockDetails", 1),
]
FROM_EARLIEST = [
    ("eth_getLogs", {"fromBlock": "earliest"}),
    ("eth_getBlockByNumber", "earliest", False),
    ("trace_filter", {}),
    ("shard_getBalances", SENDER, "earliest"),
    ("beacon_getBlock", "earliest"),
]


def test_each_argument_of_a_forwarded_method_is_known_to_specify_a_height_or_not():
    """If a new argument specifies a block, add it to `BLOCK_ARGUMENTS`."""
    assert {argument for names in FORWARDED.values() for argument in names} == VALUES.keys() | OTHER_ARGUMENTS


@pytest.fixture(params=["alone", "beside a pruned peer", "not hosting"])
async def node(request, history, start):  # noqa: F811
    """A pruned node that has not met the holder yet."""
    backend = (await history.pruned()).network.backend
    if request.param == "not hosting":
        backend.serves = lambda shard: False
        backend.shard = lambda shard: None
    started = start(backend)
    if request.param != "alone":
        await started.connect("configured too", host((await history.pruned()).network.backend))
    return started


async def visit(node, history) -> None:  # noqa: F811
    await node.connect("configured", host(history.node().network.backend))
    node.disconnect("configured")


async def test_exactly_the_calls_for_pruned_heights_are_told_to_retry(node, history):  # noqa: F811
    before = [await node(*asked) for asked in BY_HEIGHT]
    await visit(node, history)
    for asked, result in zip(BY_HEIGHT, before, strict=True):
        assert await node(*asked) == (RETRY if result == 4444 else result), asked
    # These read no old blocks here: there are no uncles, load is recorded separately, and pruning keeps the committees.
    served = {"shard_getRecordedLoad", "eth_getUncleByBlockNumberAndIndex", "beacon_getFinality"}
    assert {asked[0]: result for asked, result in zip(BY_HEIGHT, before, strict=True) if result != 4444}.keys() == served


async def test_earliest_does_not_move_while_the_holder_is_away(node, history):  # noqa: F811
    assert not [asked for asked in FROM_EARLIEST if isinstance(await node(*asked), int)]
    await visit(node, history)
    assert [await node(*asked) for asked in FROM_EARLIEST] == [RETRY] * len(FROM_EARLIEST)
    for first in ("earliest", "0x1"):
        assert await node("eth_getFilterLogs", await node("eth_newFilter", {"fromBlock": first})) == RETRY


async def test_shard_that_is_catching_up_does_not_shorten_a_search_either(history, start):  # noqa: F811
    backend = (await history.pruned()).network.backend
    backend.serves = lambda shard: False
    node = start(backend)
    await visit(node, history)
    assert await node("eth_getLogs", {"fromBlock": "earliest"}) == RETRY


async def test_known_hash_of_a_pruned_block_is_told_to_retry(node, history):  # noqa: F811
    asked = ("eth_getBlockByHash", history.old["blockHash"], False)
    assert await node(*asked) == 4444
    await visit(node, history)
    assert await node(*asked) == RETRY


async def test_unknown_hashes_and_recent_blocks_get_their_usual_responses(node, history):  # noqa: F811
    calls = [
        ("eth_getTransactionReceipt", history.old["transactionHash"]),
        ("eth_getTransactionReceipt", "0x" + "77" * 32),
        ("eth_getBlockByHash", "0x" + "77" * 32, False),
        ("beacon_getBlock", "0x" + "77" * 32),
        ("eth_getBlockByNumber", "0xffff", False),
        ("eth_getBlockReceipts", history.new["blockNumber"]),
        ("shard_getRevenue",),
        ("shard_getMove", history.move),
    ]
    before = [await node(*asked) for asked in calls]
    assert before[:5] == [None] * 5
    await visit(node, history)
    assert [await node(*asked) for asked in calls] == before


async def test_only_errors_that_clients_get_are_counted(history, start):  # noqa: F811
    node = start((await history.pruned()).network.backend)
    peer = Observer()
    await node.connect("configured", host((await history.pruned()).network.backend, peer))
    assert all(node.register.begins("configured", chain) > 1 for chain in range(3))
    assert await node("eth_getBlockReceipts", "0x1") == 4444
    assert {outcome for _, outcome in peer.requests} == {"ok"}
    assert node.client.observer.requests == [("eth_getBlockReceipts", "4444")]


async def test_peer_that_serves_block_1_but_lacks_later_blocks_has_no_whole_history(history, start):  # noqa: F811
    node = start((await history.pruned()).network.backend)
    peer = history.node()
    await node.connect("configured", host(peer.network.backend))
    assert node.register.begins("configured", 2) == 1
    reads = peer.network.backend.beacon
    cached = reads.block(1)
    peer.prune_beacon(history.beacon_begins)
    reads.block = {1: cached}.get
    await node.advance(REFRESH_SECONDS + 1)
    assert node.register.begins("configured", 2) is None
    del reads.block
    await node.advance(REFRESH_SECONDS)
    assert node.register.begins("configured", 2) == history.beacon_begins
