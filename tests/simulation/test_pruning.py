"""Networks in which every node prunes: validators return, shards change hands, and the stores stay bounded."""

from dataclasses import replace
from itertools import combinations

import pytest

from consensus.evidence import contradicts
from node.core import effects as fx
from node.core import records
from node.core.history.bounds import beacon_begins, read_height
from p2p.messages import Blocks, BlocksByRange, ConsensusBatch
from p2p.topics import Topic, TopicKind
from primitives.blocks import ShardBlock
from primitives.parameters import Parameters
from primitives.settings.retention import Retention
from primitives.votes import VoteKind
from shardnet.simulator import drawn
from shardnet.simulator.checks.agreement import history_begins
from shardnet.simulator.world import World, newest_parameters

SHORTEST = Retention(5, 17)
WAIT_MS = 600_000


def pruning_world(nodes, shards, executors="stand-in", parameters=None, **options):
    world = World(1, nodes, shards, "none", "fast", executors, parameters=parameters or Parameters(shard_count=shards), **options)
    for node in world.nodes:
        node.settings.retention = SHORTEST
    return world


def is_pruned_past(world, absent, chain):
    """Return whether every running peer that prunes a chain has removed the next block that the node `absent` needs."""
    own = absent.core.chain(chain)
    needed = 1 if own is None else own.tree.head.info.height + 1
    peers = [node for node in world.nodes if node is not absent and node.is_alive and node.settings.retention is not None]
    begins = [history_begins(node, chain) for node in peers if node.core.chain(chain) is not None]
    return bool(begins) and min(begins) > needed


def wait(world, done):
    assert world.run_until(done, WAIT_MS), world.checks.violations


def height(node, chain):
    followed = node.core.chain(chain) if node.is_alive else None
    return 0 if followed is None else followed.tree.head.info.height


def record_gossip(world):
    """Return a list that collects the consensus messages that nodes send, as (node, batch)."""
    sent, gossip = [], world.gossip

    def recording(source, event, *rest):
        if isinstance(event.message, ConsensusBatch):
            sent.append((source, event.message))
        gossip(source, event, *rest)

    world.gossip = recording
    return sent


def contradictions(sent, index):
    by_view = {}
    for vote in {vote for source, batch in sent if source == index for vote in batch.votes}:
        by_view.setdefault((vote.instance, vote.view), []).append(vote)
    return [pair for votes in by_view.values() for pair in combinations(votes, 2) if contradicts(*pair)]


@pytest.mark.parametrize("executors", ["stand-in", pytest.param("reference", marks=pytest.mark.release)])
def test_validator_returning_after_all_peers_have_pruned_restores_the_quorum(executors):
    parameters = Parameters(shard_count=1, epoch_length=8)
    world = pruning_world(5, 1, executors, parameters, second_epoch=frozenset({0, 1, 2, 3}))
    world.plan(20)
    sent, (witness, _, _, leaving, absent) = record_gossip(world), world.nodes
    assert world.run_until_finalized(2)
    world.stop(absent)
    wait(world, lambda: is_pruned_past(world, absent, parameters.beacon))
    world.stop(leaving)
    stalled = height(witness, 0), height(witness, 1)
    world.start(absent)
    wait(world, lambda: height(absent, 0) > stalled[0] + 3 and height(absent, 1) > stalled[1] + 3)
    assert read_height(absent.store.read, records.JUMP_KEY) > 2 * parameters.epoch_length, "it has followed two committee changes"
    assert world.has_delivered_at(absent)
    assert contradictions(sent, absent.index) == []


@pytest.mark.release
def test_long_stalled_shard_resumes_when_a_validator_returns():
    world = pruning_world(8, 2, parameters=newest_parameters(2, 1000))
    for node in world.nodes:
        node.settings.follows_seats = True
    witness, _, leaving, absent = (world.nodes[index] for index in world.beacon_genesis[1].seats[0][0])
    assert world.run_until_finalized(2)
    world.stop(absent)
    wait(world, lambda: is_pruned_past(world, absent, 2))
    world.stop(leaving)
    stalled, until = height(witness, 0), height(witness, 2) + 2 * SHORTEST.blocks
    wait(world, lambda: height(witness, 2) > until)
    assert height(witness, 0) <= stalled + 1
    world.start(absent)
    wait(world, lambda: witness.core.beacon.final_state.shards[0].height > stalled + 3)
    assert read_height(absent.store.read, records.JUMP_KEY)


def test_validator_casts_no_conflicting_vote_on_an_old_notarization_after_state_sync():
    world = pruning_world(4, 1)
    sent, node = record_gossip(world), world.nodes[3]
    assert world.run_until_finalized(2)
    world.network.island = frozenset({node.index})
    wait(world, lambda: height(world.nodes[0], 0) > 6)
    world.network.island = frozenset()
    wait(world, lambda: height(node, 0) > 8)
    votes = [vote for source, batch in sent if source == node.index for vote in batch.votes]
    nullified = {(vote.instance, vote.view) for vote in votes if vote.kind == VoteKind.NULLIFY and vote.instance.chain == 0}
    certificates = [one for _, batch in sent for one in batch.certificates if one.kind == VoteKind.NOTARIZE]
    old = next(one for one in certificates if (one.instance, one.view) in nullified)
    world.network.island = frozenset({node.index})
    node.core.shards[0].forks.mark_outdated()
    disk = node.disks[0]
    wait(world, lambda: 0 in node.folder.downloads)
    world.network.island, world.gossip, gossip = frozenset(), lambda *_: None, world.gossip
    wait(world, lambda: node.disks[0] is not disk and 0 in node.executors)
    world.gossip = gossip
    node.receive(fx.GossipReceived("node-0", Topic(TopicKind.CONSENSUS, 0), ConsensusBatch(certificates=(old,))))
    wait(world, lambda: height(node, 0) > 12)
    assert contradictions(sent, node.index) == []


def test_forged_response_to_a_request_for_pruned_blocks_does_not_stall_a_shard():
    world = pruning_world(4, 1)
    witness, _, liar, node = world.nodes
    liar.settings.retention, node.settings.retention, respond, forged = None, None, liar.respond, []
    assert world.run_until_finalized(2)

    def forge(peer, request):
        response = respond(peer, request)
        if not isinstance(request, BlocksByRange) or not isinstance(response, Blocks) or request.chain != 0:
            return response
        forged.append(request)
        world.at(world.now_ms, lambda: liar.is_alive and world.stop(liar))
        return replace(response, blocks=tuple(replace(ShardBlock.decode(data), transactions=(b"x",)).encode() for data in response.blocks))

    liar.respond, world.checks.on_penalty = forge, lambda *_: None
    world.network.island = frozenset({node.index})
    wait(world, lambda: is_pruned_past(world, node, 0) and is_pruned_past(world, node, 1))
    world.network.island, stalled = frozenset(), height(witness, 0)
    wait(world, lambda: forged and height(node, 0) > stalled + 3)


def test_number_of_stored_records_does_not_grow_with_the_chain_when_pruning():
    world = pruning_world(1, 1)
    node, sizes = world.nodes[0], []
    for begins in (20, 100):
        wait(world, lambda begins=begins: beacon_begins(node.store.read) > begins)
        sizes.append((len(node.store.database.copy()), len(node.disks[0].blocks)))
    assert all(late <= 1.25 * early for early, late in zip(*sizes, strict=True))


def test_about_a_quarter_of_random_networks_enable_pruning():
    assert 200 < sum(drawn.draw(seed, 7).prunes for seed in range(1000)) < 300
