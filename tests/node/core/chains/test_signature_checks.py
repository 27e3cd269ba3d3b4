"""Adding late votes to a certificate costs a pairing check, so only one node does it for each crosslink."""

from collections import Counter

from consensus.simplex.engine import Simplex
from primitives.blocks import BeaconBlock
from primitives.parameters import Parameters
from shardnet.simulator.world import World

NODES = 4


def test_only_a_proposer_verifies_late_votes_and_its_crosslinks_have_them(monkeypatch):
    completed = Counter()
    with_all_votes = Simplex.with_all_votes

    def counted(engine, certificate):
        completed[certificate.instance.chain] += 1
        return with_all_votes(engine, certificate)

    monkeypatch.setattr(Simplex, "with_all_votes", counted)
    world = World(1, NODES, faults="none", executors="stand-in", parameters=Parameters(shard_count=2))
    signers = []
    for height in range(1, 13):
        assert world.run_until_each(lambda node: node.is_alive and node.core.beacon.tree.head.info.height >= height, 100_000)  # noqa: B023
        block = BeaconBlock.decode(world.nodes[0].core.beacon.tree.head.data)
        signers += [sum(link.finalization.participation) for link in block.crosslinks]
    assert completed[0] + completed[1] == len(signers)
    assert signers.count(NODES) > 0.8 * len(signers)
