"""A peer that connects first and makes a node skip beacon blocks does no lasting harm: the node fetches them when a shard needs them."""

from dataclasses import replace

import pytest

from node.core.backfill import NEXT_PEER_MS
from node.core.history import gaps
from node.core.history.bounds import beacon_begins
from node.core.history.checkpoints import advance_checkpoints
from node.core.history.gaps import GAP_PREFIX
from node.core.records import BEGINS_KEY, beacon_block_key
from p2p.messages import Blocks, BlocksByRange, CheckpointAfter
from shardnet.simulator.faults import HIDES
from tests.simulation.test_recovery import BEACON, SHARD, height, started


def grows(world, nodes, seconds=200):
    """Return whether `nodes` get three blocks beyond the newest that any node has, on both chains."""
    target = [max(height(node, chain) for node in world.nodes) + 3 for chain in (SHARD, BEACON)]
    return world.run_until(lambda: all(height(node, chain) >= target[chain] for node in nodes for chain in (SHARD, BEACON)), seconds * 1000)


def save_checkpoint(node):
    node.store.database.write_batch(advance_checkpoints(node.store, node.core.context.parameters), sync=True)


def stalled_and_skipped(is_pruned=False):
    """Return a stopped network whose shard has notarized blocks that are not final. Node 3 has skipped the beacon blocks they refer to."""
    world = started(epoch_length=1000, observers=1)
    *validators, absent, liar = world.nodes
    world.stop(absent)
    assert world.run_until(lambda: height(liar, BEACON) > 8, 60_000)
    for node in validators if is_pruned else ():
        save_checkpoint(node)
        node.store.database.write_batch([(BEGINS_KEY, (7).to_bytes(8, "big"))], sync=True)
    assert grows(world, validators)
    world.network.late_votes_ms[SHARD] = 3000
    world.run_until(lambda: False, 12_000)
    engine = liar.core.shards[SHARD].engine
    assert engine.newest_notarization.view > engine.newest_finalization.view
    for node in validators:
        world.stop(node)
    world.run_until(lambda: False, 5_000)
    world.network.late_votes_ms.clear()
    save_checkpoint(liar)
    liar.peer_fault = HIDES
    world.start(absent)
    assert world.run_until(lambda: beacon_begins(absent.store.read) > 0, 20_000)
    world.stop(liar)
    return world


@pytest.mark.parametrize("restarts", [False, True])
def test_three_validators_of_four_continue_a_shard_whichever_peer_connected_first(restarts):
    world = stalled_and_skipped()
    first, second, _, returned, _ = world.nodes
    if restarts:
        world.stop(returned)
    for node in (first, second, returned):
        world.start(node)
    assert grows(world, [first, returned]), world.checks.violations
    assert returned.executors[SHARD].begins() == 0, "the shard keeps its history"
    assert beacon_begins(returned.store.read) == 0
    assert not returned.store.scan(GAP_PREFIX)
    served = returned.respond(first.name, BlocksByRange(BEACON, 1, 12))
    assert served.blocks == tuple(first.store.read(beacon_block_key(BEACON, block)) for block in range(1, len(served.blocks) + 1))


def test_node_continues_from_an_older_checkpoint_if_its_peers_have_pruned():
    world = stalled_and_skipped(is_pruned=True)
    first, second, _, returned, _ = world.nodes
    skipped_to = beacon_begins(returned.store.read)
    for node in (first, second):
        world.start(node)
    assert grows(world, [first, returned]), world.checks.violations
    assert 7 < beacon_begins(returned.store.read) < skipped_to


@pytest.mark.parametrize("forged", ["block", "certificate"])
def test_forged_blocks_are_penalized_and_not_stored(forged):
    world = stalled_and_skipped()
    first, _, _, returned, _ = world.nodes
    honest = first.respond

    def respond(peer, request):
        response = honest(peer, request)
        if not isinstance(request, BlocksByRange) or request.chain != BEACON or response is None:
            return response
        certificate = response.finalization[0]
        if forged == "block":
            return Blocks((response.blocks[1], *response.blocks[1:]), (certificate,))
        return Blocks(response.blocks, (replace(certificate, view=certificate.view + 1),))

    first.respond = respond
    before = returned.store.scan(GAP_PREFIX)
    world.start(first)
    world.run_until(lambda: False, 20_000)
    assert "node 3 finds node-0 guilty" in world.checks.violations[0]
    assert returned.store.scan(GAP_PREFIX) == before


def test_peer_that_offers_one_checkpoint_after_another_is_asked_once_per_turn(monkeypatch):
    world = stalled_and_skipped(is_pruned=True)
    monkeypatch.setattr(gaps, "GAPS_MAX", 1)  # Merging the gaps makes an earlier checkpoint useful again.
    first = world.nodes[0]
    honest, asked = first.respond, []

    def respond(peer, request):
        if isinstance(request, BlocksByRange) and request.chain == BEACON:
            return Blocks((), ())
        if isinstance(request, CheckpointAfter):
            asked.append(request)
        return honest(peer, request)

    first.respond = respond
    world.start(first)
    world.run_until(lambda: False, 20_000)
    assert 0 < len(asked) <= 20_000 // NEXT_PEER_MS
