"""Withheld receipts are fetched from any node that has them, awaited if none does, and deleted after delivery."""

from collections.abc import Collection
from typing import Any

import pytest

from primitives.receipts import Bundle
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.workload import sign
from tests.simulation.cluster import Cluster
from tests.simulation.test_state_sync import RECEIVER, withhold_messages


def withhold(node: SimulatedNode, source: int, destination: int) -> Any:
    """Make the node's executor serve no receipts of a channel, locally or to peers. Return a function that undoes this."""
    executor = node.executors[source]
    outgoing = executor.outgoing
    executor.outgoing = lambda to, first, count: None if to == destination else outgoing(to, first, count)  # type: ignore[method-assign]
    return lambda: setattr(executor, "outgoing", outgoing)


def taken(cluster: Cluster, source: int, destination: int) -> tuple[int, int]:
    """Return a channel's sent and delivered receipt counts, as the beacon chain records them."""
    state = cluster.state()
    return state.recorded_out(source, destination).count, state.recorded_in(source, destination).count


def run_until_recorded(cluster: Cluster) -> int:
    """Run until the beacon chain records all receipts from shard 0 to shard 1 as delivered. Return their number."""
    cluster.run_until_delivered()
    assert cluster.world.run_until(lambda: len(set(taken(cluster, 0, 1))) == 1, 60_000)
    return taken(cluster, 0, 1)[0]


def lacking(cluster: Cluster, node: int) -> dict[str, float]:
    """Return the seconds for which a node has been missing receipts, by channel."""
    found = cluster.node(node).core.bundles.missing(cluster.world.now_ms)
    return {f"{one.source}:{one.destination}": one.for_ms / 1000 for one in found}


@pytest.mark.parametrize("without", [(0,), (0, 1, 2)], ids=["one node", "all but one"])
def test_withheld_receipts_are_fetched_from_another_node(without: Collection[int]) -> None:
    cluster = Cluster(nodes=4, shards=2, seed=3).run_until_finalized(2)
    for index in without:
        withhold(cluster.node(index), 0, 1)
    assert run_until_recorded(cluster.with_users()) > 0


def test_unavailable_receipts_stall_only_their_channel_and_are_reported_by_every_node() -> None:
    cluster = Cluster(nodes=4, shards=3, seed=4).run_until_finalized(2)
    ends = [withhold(cluster.node(index), 0, 1) for index in range(4)]
    cluster.with_users()
    assert cluster.world.run_until(lambda: taken(cluster, 0, 1)[0] > 0, 120_000)
    stands = taken(cluster, 0, 1)[1]
    before = cluster.height(1)
    cluster.run(seconds=20)
    assert taken(cluster, 0, 1)[1] == stands, "nothing is taken in that is not proven here"
    assert cluster.height(1) > before, "its shard goes on"
    for source, destination in ((0, 2), (1, 0), (1, 2), (2, 0), (2, 1)):
        sent, delivered = taken(cluster, source, destination)
        assert sent == delivered, f"channel {source}:{destination} waits for nothing"
    for index in range(4):
        assert list(lacking(cluster, index)) == ["0:1"]
        assert lacking(cluster, index)["0:1"] > 10, "counted from the first that lacks, not from the last"
    for end in ends:
        end()
    assert run_until_recorded(cluster) > stands
    assert [lacking(cluster, index) for index in range(4)] == [{}] * 4


@pytest.mark.parametrize(("holders", "stopped"), [((0,), (3,)), ((0, 1), ())], ids=["one of three", "two of four"])
def test_shard_grows_although_only_some_validators_have_a_receipt_that_nobody_serves(
    holders: Collection[int], stopped: Collection[int]
) -> None:
    """A fault that begins at one node after another has this effect. No quorum is without a holder, and none has only holders."""
    cluster = Cluster(nodes=4, shards=2, seed=3).run_until_finalized(2)
    world = cluster.world
    for index in stopped:
        world.stop(cluster.node(index))
    gossip = world.gossip
    paused = {1}  # The destination waits until the beacon chain has recorded both receipts.
    world.gossip = lambda node, event, *rest: isinstance(event.message, Bundle) or event.topic.chain in paused or gossip(node, event, *rest)
    world.filter_request = withhold_messages

    def send(nonce: int) -> None:
        call = OUTBOX_CONTRACT.encode_call("transfer", 1, RECEIVER)
        cluster.node(0).submit(0, sign(world.users[nonce], world.genesis.parameters, 0, OUTBOX, 1, call), is_local=True)
        assert world.run_until(lambda: taken(cluster, 0, 1)[0] > nonce, 120_000)
        cluster.run(seconds=1)

    for index in set(range(4)) - {*holders, *stopped}:
        withhold(cluster.node(index), 0, 1)
    send(0)
    for index in holders:
        withhold(cluster.node(index), 0, 1)
    send(1)
    assert taken(cluster, 0, 1) == (2, 0)
    paused.clear()
    before = cluster.height(1)
    assert world.run_until(lambda: cluster.height(1) > before + 3, 200_000), "the shard grows"
    assert taken(cluster.check(), 0, 1) == (2, 1), "the receipt that some have is delivered"


def test_outgoing_receipts_are_kept_until_their_delivery_is_crosslinked() -> None:
    cluster = Cluster(nodes=4, shards=2, seed=5).with_users()
    sent = run_until_recorded(cluster)
    assert sent > 0
    cluster.run_until_grown(3)
    for index in range(4):
        executor = cluster.node(index).executors[0]
        assert all(executor.outgoing(1, nonce, 1) is None for nonce in range(sent)), "taken in and crosslinked: nobody can want it"
    cluster = Cluster(nodes=4, shards=2, seed=5).run_until_finalized(2)
    ends = [withhold(cluster.node(index), 0, 1) for index in range(4)]
    cluster.with_users()
    assert cluster.world.run_until(lambda: taken(cluster, 0, 1)[0] > 0, 120_000)
    cluster.run(seconds=20)
    sent, delivered = taken(cluster, 0, 1)
    for end in ends:
        end()
    assert sent > delivered
    for index in range(4):
        executor = cluster.node(index).executors[0]
        assert all(executor.outgoing(1, nonce, 1) is not None for nonce in range(delivered, sent)), "not taken in: kept, however long"
