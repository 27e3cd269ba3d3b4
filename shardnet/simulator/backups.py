"""Copies of a simulated node's databases, from which an accident assembles a folder of mixed ages."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from shardnet.simulator.executors import Disk, StandInDisk
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.storage import CrashingDatabase, SimulatedStore
from shardnet.simulator.world import World


@dataclass(frozen=True, slots=True)
class Backup:
    """The databases of one node at one time. A backup without any stands for missing databases."""

    store: Mapping[bytes, bytes]
    disks: Mapping[int, Disk]


MISSING = Backup({}, {})


def back_up(world: World, node: SimulatedNode) -> Backup:
    """Return a copy of a node's store and of the shards that it follows. From now on, every vote of the node is checked."""
    world.checks.conduct.watch(node)
    return Backup(node.store.database.copy(), {shard: _copy(node, shard, node.disks[shard]) for shard in node.executors})


def restore(world: World, node: SimulatedNode, sources: Mapping[int, Backup], *, has_record: bool = True) -> None:
    """Replace databases of a stopped node. `sources` has a backup by chain number, where the beacon chain stands for the node's store.

    `has_record` is False if the daemon's count of writes is lost too. Then only the core can notice that the store is older.
    """
    for chain, backup in sources.items():
        if chain == world.genesis.parameters.beacon:
            node.folder.store = SimulatedStore()
            node.store.database.write_batch(backup.store.items(), sync=True)
            node.folder.has_lost_votes = node.folder.has_lost_votes or has_record
            world.checks.conduct.on_lost_votes(node, [other for other in world.nodes if other is not node])
        else:
            node.disks[chain] = _copy(node, chain, backup.disks[chain]) if chain in backup.disks else node.folder.new_disk(chain)
        world.checks.on_release(node, chain)


def back_up_folder(world: World, node: SimulatedNode) -> Backup:
    """Return a copy of all databases of a stopped node. From now on, every vote of the node is checked."""
    return Backup(back_up(world, node).store, {shard: _copy(node, shard, disk) for shard, disk in node.disks.items()})


def restore_folder(world: World, node: SimulatedNode, backup: Backup) -> None:
    """Replace the whole folder of a stopped node, which cannot notice that. `MISSING` empties it."""
    for shard in node.disks.keys() - backup.disks.keys() if backup.disks else ():
        del node.disks[shard]
        world.checks.on_release(node, shard)
    node.folder.downloads.clear()
    chains = (*sorted({*node.disks, *backup.disks}), world.genesis.parameters.beacon)
    restore(world, node, dict.fromkeys(chains, backup), has_record=False)


def _copy(node: SimulatedNode, shard: int, disk: Disk) -> Disk:
    copied = node.folder.new_disk(shard)
    if isinstance(disk, CrashingDatabase) and isinstance(copied, CrashingDatabase):
        copied.write_batch(disk.copy().items(), sync=True)
    else:
        assert isinstance(disk, StandInDisk), "a simulation has one kind of disk"
        assert isinstance(copied, StandInDisk)
        copied.copy_from(disk)
    return copied
