"""Finality data for light clients, from the real core across committee changes."""

from consensus.beacon.lineage import check_set
from consensus.beacon.state import BeaconState, ShardRecord
from node.backend.finality import FinalityReads
from node.driver.store import NodeStore
from primitives.merkle import field_position, root_from_branch
from primitives.votes import VoteKind, vote_signing_root
from tests.simulation.test_instances import make_world, run_past_epoch

SHARD = 1
PLACE = field_position(ShardRecord, "hash") | SHARD << 4 | field_position(BeaconState, "shards") << 10
"""Position of the shard's newest block hash in the beacon state's tree, as the contract computes it."""


async def test_a_light_client_follows_every_committee_from_genesis_to_the_head():
    world = make_world(1, second_epoch=frozenset({0, 1, 2, 3}))
    run_past_epoch(world, 2)
    context, length = world.nodes[0].core.context, world.genesis.parameters.epoch_length
    committees, boundaries = set(), 0
    for node in world.nodes:
        reads = FinalityReads(node.core, NodeStore(node.store.database, world.genesis.root, "memory"))
        for start in range(node.core.beacon.tree.head.info.height // length + 1):
            epoch, keys, found = start, None, await reads.find(SHARD, start)
            while found is not None:
                committees.add(epoch)
                header, final = found.header, found.finalization
                assert keys in (None, [(member.index, member.public_key) for member in found.members])
                signed = [member for member, is_in in zip(found.members, found.signers, strict=True) if is_in]
                assert 3 * sum(m.stake for m in signed) > 2 * sum(m.stake for m in found.members)
                root, version = header.hash_tree_root(), context.parameters.fork_version
                message = vote_signing_root(version, world.genesis.root, final.instance, final.view, VoteKind.FINALIZE, root)
                assert context.scheme.fast_aggregate_verify(tuple(m.public_key for m in signed), message, final.signature)
                if found.successor is not None:
                    check_set(found.successor, header.state_root)
                    members = found.successor.members
                    assert epoch < members.epoch <= header.height // length
                    epoch, keys = members.epoch, [(m.index, m.public_key) for m in members.members]
                if found.shard is not None:
                    assert root_from_branch(found.shard.hash, found.branch, PLACE) == header.state_root
                    assert header.height == node.core.beacon.tree.head.info.height
                    break
                boundaries += 1
                found = await reads.find(SHARD, epoch)
        assert await reads.find(SHARD, 10_000) is None
    assert len(committees) > 2
    assert boundaries > 0, "a validator came back that one of the committees does not know"
