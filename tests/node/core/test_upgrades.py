"""The core's part in an upgrade: validity, votes, proposals, records, and the stop at an unknown version."""

from dataclasses import replace

import pytest

from consensus.simplex.events import Build
from node.core import effects as fx
from node.core import records
from node.core.chains.beacon.records import decode_block
from node.core.chains.tree import BlockEntry, Status
from node.driver.store import NodeStore
from p2p.messages import Checkpoint
from primitives.blocks import ExtraData, ShardBlock
from primitives.errors import BlockReason, Fault, OutdatedRelease, StartupRefused
from primitives.forks import GENESIS_VERSION
from primitives.headers import ShardHeader
from primitives.rules import NEWEST
from primitives.types import ValidatorIndex, View
from primitives.upgrades import version_of
from primitives.votes import base_certificate, vote_signing_root
from shard.database import MemoryDatabase
from shardnet.simulator.upgrades import accept
from shardnet.simulator.world import World, newest_parameters
from tests.node.core.history.support import run
from tests.node.core.test_checkpoint_sync import Joiner, pruning_peer
from tests.node.support import make_core

NOW = fx.Now(100_000, 1_000_000)
LIMIT_MS = 120_000
AMSTERDAM = version_of(NEWEST, "amsterdam")


def started(accepted=None):
    """Return a core of rules 1 at genesis, whose only validator has accepted a version."""
    core = make_core(NOW)
    core.start()
    core.beacon.upgrades.accept(accepted)
    return core


def proposal(core):
    """Return the beacon block that `core` builds on genesis."""
    beacon, made = core.beacon, []
    beacon.built = lambda parent, view, entry: made.append(entry)
    head = beacon.tree.head
    beacon.build_block(head, Build(base_certificate(beacon.instance, head.info.root), head.info.root, View(1), ValidatorIndex(0)))
    return decode_block(made[0].data)[0]


def received(chain, data):
    """Validate a peer's child of the head. Return its entry, and the reasons for which it was rejected."""
    entry = BlockEntry(chain.decode(data), data)
    chain.context.effects.clear()
    chain.validate(entry, chain.tree.head)
    assert not [effect for effect in chain.context.effects if isinstance(effect, fx.Penalize)]
    return entry, [effect.labels["reason"] for effect in chain.context.effects if getattr(effect, "name", "") == "blocks_rejected"]


@pytest.mark.parametrize("accepted", [None, 11, 12])
def test_upgrade_is_valid_everywhere_but_gets_a_vote_only_where_that_version_is_accepted(accepted):
    beacon = started(accepted).beacon
    upgrade, _ = received(beacon, proposal(started(11)).encode())
    ordinary, _ = received(beacon, proposal(started()).encode())
    assert (upgrade.status, ordinary.status, beacon.vote_refusal(ordinary)) == (Status.VALID, Status.VALID, None)
    assert beacon.vote_refusal(upgrade) is (None if accepted == 11 else BlockReason.UPGRADE_NOT_ACCEPTED)


@pytest.mark.parametrize(
    ("version", "reason"), [(0, BlockReason.UNKNOWN_VERSION), (19, BlockReason.UNKNOWN_VERSION), (31, BlockReason.BAD_VERSION)]
)
def test_proposal_of_an_impossible_version_is_invalid_and_stops_nothing(version, reason):
    core = started(version)
    assert proposal(core).version == GENESIS_VERSION
    entry, reasons = received(core.beacon, replace(proposal(core), version=version).encode())
    assert (entry.status, reasons, core.beacon.halted) == (Status.INVALID, [reason.code], "")
    assert reason.fault is Fault.UNKNOWN


def test_leader_proposes_an_upgrade_once_per_epoch_and_acceptance():
    core = started(11)
    assert [proposal(core).version for _ in range(3)] == [11, GENESIS_VERSION, GENESIS_VERSION]
    assert [core.beacon.upgrades.propose(GENESIS_VERSION, epoch, 0) for epoch in (0, 1, 1)] == [GENESIS_VERSION, 11, GENESIS_VERSION]
    core.beacon.upgrades.accept(11)
    assert core.beacon.upgrades.propose(GENESIS_VERSION, 1, 0) == 11


def shard_block(chain, reference, version):
    """Return a child of the shard's head that is right in its position, reference and version at most."""
    head = chain.tree.head
    view = head.info.view + 1
    leader = chain.committee.leader(chain.instances.seed, chain.number, view)
    header = replace(
        ShardHeader.decode(head.executed.result.header),
        number=head.info.height + 1,
        parent_hash=head.info.root,
        parent_beacon_block_root=reference,
        extra_data=ExtraData(version, chain.instance.epoch, view, leader.index, 0).encode(),
    )
    return ShardBlock(header.encode(), (), ()).encode()


@pytest.mark.parametrize("version", [0, 11, 255])
def test_shard_block_cannot_upgrade_by_itself(version):
    core = started(11)
    assert received(core.shards[0], shard_block(core.shards[0], core.beacon.tree.head.info.root, version))[1] == ["bad_version"]


def running_world():
    world = World(1, 4, 1, "none", executors="fast", parameters=newest_parameters(1, 100))
    assert world.run_until_finalized(2)
    for node in world.nodes[:3]:
        accept(world, node, AMSTERDAM)
    return world, world.nodes[3]


def test_node_follows_an_upgrade_that_it_has_not_accepted_and_remembers_it():
    world, node = running_world()
    assert node.store.read(records.GENESIS_KEY) is None
    assert world.run_until(lambda: node.core.beacon.upgrades.crosslinked == [AMSTERDAM], LIMIT_MS)
    assert world.run_until_finalized(node.core.beacon.tree.head.info.height + 2)
    node.crash()
    node.start()
    beacon = node.core.beacon
    assert (beacon.upgrades.active, beacon.upgrades.crosslinked, node.core.shards[0].version) == (AMSTERDAM, [AMSTERDAM], AMSTERDAM)
    assert node.store.read(records.GENESIS_KEY) == world.genesis.root + bytes([AMSTERDAM])
    versions = [beacon.upgrades.version_at(height) for height in range(beacon.tree.head.info.height + 1)]
    assert versions == sorted(versions)
    assert set(versions) == {GENESIS_VERSION, AMSTERDAM}

    # A block that is late may still reference the time before the upgrade.
    chain = node.core.shards[0]
    chain.tree.head.outcome = replace(chain.tree.head.outcome, reference_height=0)
    old, new = (beacon.root_at(versions.index(AMSTERDAM) + offset) for offset in (-1, 0))
    cases = (old, GENESIS_VERSION), (old, AMSTERDAM), (new, GENESIS_VERSION), (new, AMSTERDAM)
    assert [received(chain, shard_block(chain, *case))[1] for case in cases] == [[], ["bad_version"], ["bad_version"], []]


def test_node_stops_all_chains_at_a_final_block_of_an_unknown_version():
    world, node = running_world()
    node.settings.unknown_versions = frozenset({AMSTERDAM})
    node.crash()
    node.start()
    beacon = node.core.beacon
    world.run_until(lambda: beacon.halted, LIMIT_MS)
    height = beacon.tree.head.info.height + 1
    assert {chain.halted for chain in node.core.chains} == {beacon.upgrades.stop_reason}
    assert beacon.halted == f"the network was upgraded to version {AMSTERDAM} at beacon block {height}: install a newer shardnet"
    assert node.store.read(records.GENESIS_KEY) is None, "the release that runs here can still open its folder"


def test_upgraded_store_without_a_marker_gets_one_or_is_refused():
    """Releases up to 0.3.0 adopt a checkpoint of any version, and do not mark their store."""
    world, node = running_world()
    assert world.run_until(lambda: node.store.read(records.GENESIS_KEY), LIMIT_MS)
    node.crash()
    node.store.database.write_batch([(records.GENESIS_KEY, world.genesis.root)], sync=True)
    node.start()
    assert world.run_until_finalized(node.core.beacon.tree.head.info.height + 1)
    assert records.marked_version(node.store.read(records.GENESIS_KEY)) == AMSTERDAM
    node.crash()
    node.settings.unknown_versions = frozenset({AMSTERDAM})
    with pytest.raises(OutdatedRelease, match=f"upgraded to version {AMSTERDAM} at or before beacon block"):
        node.start()


def joiner_at(version, *, is_signed=True, state=None):
    """Return a node that has been offered a checkpoint of `version`."""
    world = run().world

    def changed(checkpoint: Checkpoint):
        block = replace(decode_block(checkpoint.block)[0], version=version)
        proof = replace(checkpoint.finalization, root=block.hash_tree_root())
        if is_signed:
            message = vote_signing_root(
                run().parameters.fork_version, world.genesis.root, proof.instance, proof.view, proof.kind, proof.root
            )
            members = world.nodes[0].core.beacon.committee.members
            signers = [member.index for member, has_voted in zip(members, proof.participation, strict=True) if has_voted]
            signatures = tuple(world.keys.scheme(index).sign(index, message) for index in signers)
            proof = replace(proof, signature=world.keys.scheme(0).aggregate(signatures))
        return replace(checkpoint, block=block.encode(), finalization=proof, state=state or checkpoint.state)

    node = Joiner(peer=pruning_peer(lambda page: replace(page, checkpoint=tuple(map(changed, page.checkpoint)))))
    node.wait()
    return node


def test_node_learns_the_version_from_a_checkpoint():
    node = joiner_at(AMSTERDAM)
    assert (node.core.beacon.upgrades.active, node.blamed) == (AMSTERDAM, set())
    assert records.marked_version(node.store.read(records.GENESIS_KEY)) == AMSTERDAM


def test_node_stops_at_a_checkpoint_of_an_unknown_version_without_reading_its_state():
    node = joiner_at(99, state=b"another layout")
    assert (node.height, node.blamed) == (0, set())
    assert {chain.halted for chain in node.core.chains} == {node.core.beacon.upgrades.stop_reason}
    assert node.core.beacon.halted.startswith("the network was upgraded to version 99 at or before beacon block ")


@pytest.mark.parametrize(("version", "is_signed"), [(99, False), (21, True)], ids=["not final", "older than genesis"])
def test_invalid_checkpoint_neither_stops_nor_upgrades_a_node(version, is_signed):
    node = joiner_at(version, is_signed=is_signed)
    assert (node.height, node.core.beacon.halted, node.core.beacon.upgrades.active) == (0, "", GENESIS_VERSION)


def test_store_opens_only_with_its_genesis_and_a_known_version():
    def open_store(root, version):
        database = MemoryDatabase()
        database.write_batch([(records.GENESIS_KEY, records.genesis_marker(root, version))], sync=False)
        return NodeStore(database, bytes(32), "folder")

    assert open_store(bytes(32), GENESIS_VERSION).read(records.GENESIS_KEY) == bytes(32)
    assert open_store(bytes(32), 32).read(records.GENESIS_KEY) != bytes(32), "earlier releases accept only the bare root"
    with pytest.raises(StartupRefused, match="upgraded to version 99: install a newer shardnet"):
        open_store(bytes(32), 99)
    with pytest.raises(StartupRefused, match="another genesis file"):
        open_store(b"\1" * 32, 32)
