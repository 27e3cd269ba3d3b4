"""The simulated network of a replay. Its nodes open only the shards that they serve, and take no time to compute."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from consensus.beacon.committees import seated_shards
from consensus.beacon.state import BeaconState
from node.core import effects as fx
from primitives.genesis import Genesis
from primitives.parameters import Committees, Parameters
from shard.engines import DEFAULT_ENGINE
from shardnet.simulator.executors import Disk
from shardnet.simulator.links.transport import LimitedTransport
from shardnet.simulator.links.wires import MBIT, Bandwidth
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.traffic.accounts import Accounts
from shardnet.simulator.traffic.executor import RecordingDisk, RecordingExecutor
from shardnet.simulator.traffic.ledger import Ledger
from shardnet.simulator.traffic.plan import Plan
from shardnet.simulator.transitions import TransitionCache
from shardnet.simulator.world import World

JOB_MS = (1, 3)
"""Minimum and maximum simulated duration of an executor's job, however much work it is."""


class TrafficWorld(World):
    """The network of a `Plan`, with its senders funded."""

    def __init__(self, plan: Plan) -> None:
        self.accounts = Accounts(plan)
        self.ledger = Ledger(plan.shards)
        self._genesis_records: dict[int, dict[bytes, bytes]] = {}
        super().__init__(
            plan.seed, plan.nodes, plan.shards, plan.faults, executors=DEFAULT_ENGINE, parameters=plan.parameters(), personas=plan.personas
        )
        self.transition = TransitionCache()
        self.network.distance_ms = plan.delay_ms
        if plan.bandwidth_mbit is not None:
            rate = round(plan.bandwidth_mbit * MBIT)
            self.transport = LimitedTransport(self, lambda _: Bandwidth(rate, rate))
        for node in self.nodes:
            node.settings.follows_seats = plan.committees is not Committees.EVERYONE
            self.machines[node.index].job_ms = JOB_MS

    def _make_genesis(self, parameters: Parameters, key_seeds: Sequence[bytes]) -> Genesis:
        return super()._make_genesis(parameters, key_seeds).model_copy(update={"accounts": self.accounts.at_genesis()})

    def _first_shards(self, node: int) -> Collection[int]:
        return sorted(seated_shards(self.beacon_genesis[1], {node}))

    def new_disk(self, shard: int, node: int = 0) -> Disk:
        """Return a disk with the shard's genesis state, which is built only once."""
        disk = RecordingDisk(self, shard, node)
        if shard in self._genesis_records:
            disk.write_batch(self._genesis_records[shard].items(), sync=True)
        else:
            disk.open()
            self._genesis_records[shard] = disk.copy()
        return disk

    def gossip(self, source: int, event: fx.GossipReceived, targets: Collection[int] | None = None, extra_ms: int = 0) -> None:
        """Deliver a shard's gossip only to the nodes that have the shard."""
        chain = event.topic.chain
        if chain != self.genesis.parameters.beacon:
            targets = {node.index for node in self.nodes if chain in node.disks and (targets is None or node.index in targets)}
        super().gossip(source, event, targets, extra_ms)

    def final_state(self) -> BeaconState:
        """Return the newest final state of the beacon chain that an honest node has."""
        states = [node.core.beacon.final_state for node in self.honest if node.boot]
        return max(states, key=lambda state: state.height, default=self.beacon_genesis[1])

    def hosts(self, shard: int) -> list[SimulatedNode]:
        """Return the honest nodes that are ready for the clients of a shard."""
        return [node for node in self.honest if shard in node.executors and node.is_alive and node.core.has_caught_up((shard,))]


def executor_of(node: SimulatedNode, shard: int) -> RecordingExecutor:
    """Return a node's executor of a shard that it follows."""
    executor = node.executors[shard]
    assert isinstance(executor, RecordingExecutor), "a replay has no other executors"
    return executor
