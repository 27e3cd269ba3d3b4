"""The interface of the simulation's `World`. Simulated nodes and stakers depend on this interface to avoid an import cycle."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from random import Random
from typing import Any, Protocol, TypeVar

from consensus.beacon.state import BeaconState
from node.core import effects as fx
from node.core.context import Transition
from node.driver.pruning import Step
from p2p.messages import Request
from primitives.blocks import BeaconBlock
from primitives.errors import Reason
from primitives.genesis import Genesis
from shard.transactions import Transaction
from shardnet.simulator.executors import Disk, Machine
from shardnet.simulator.faults import NetworkModel
from shardnet.simulator.signatures import Keys
from shardnet.simulator.workload import User

Cancel = Callable[[], None]
"""A function that stops a request's download, if it still runs."""
Node = TypeVar("Node")
Node_contra = TypeVar("Node_contra", contravariant=True)


class Monitor(Protocol[Node_contra]):
    """The callbacks through which a simulated node reports to the invariant checks."""

    def after_turn(self, node: Node_contra, now_ms: int) -> None: ...
    def after_events(self, node: Node_contra, events: Sequence[fx.Event]) -> None: ...
    def after_pruning(self, node: Node_contra, step: Step, now_ms: int) -> None: ...
    def on_release(self, node: Node_contra, shard: int) -> None: ...
    def on_penalty(self, node: int, peer: str, reason: Reason, now_ms: int) -> None: ...


class Environment(Protocol[Node]):
    """The clock, network and genesis that all simulated nodes share. `shardnet.simulator.world.World` implements it."""

    seed: int
    now_ms: int
    rng: Random
    network: NetworkModel
    genesis: Genesis
    keys: Keys
    transition: Transition
    uses_stand_in: bool
    nodes: list[Node]
    machines: dict[int, Machine]
    personas: dict[int, str]
    owners: dict[int, User]

    @property
    def checks(self) -> Monitor[Node]: ...
    @property
    def beacon_genesis(self) -> tuple[BeaconBlock, BeaconState]: ...
    @property
    def extends_requests(self) -> bool: ...
    def new_disk(self, shard: int, node: int = 0) -> Disk: ...
    def transaction(self, raw: bytes) -> tuple[Transaction, bytes]: ...
    def at(self, time_ms: int, action: Callable[[], Any]) -> None: ...
    def gossip(self, source: int, event: fx.GossipReceived, targets: Collection[int] | None = None, extra_ms: int = 0) -> None: ...
    def send_request(self, source: int, target: int, request_id: int, request: Request) -> None: ...
    def exchange(self, source: int, target: int, request: Request, on_response: Callable[[Any], None]) -> Cancel: ...
    def cancel_request(self, source: int, request_id: int) -> None: ...
    def crash(self, node: Node, down_ms: int) -> None: ...
    def submit_staking(self, shard: int, owner: User, wei: int, data: bytes) -> None: ...
