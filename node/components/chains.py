"""Creates the parts of a node that advance its chains: admission, state sync, the core's loop and shard hosting."""

from __future__ import annotations

import functools
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import trio

from node import wiring
from node.admission.impersonated import Impersonated
from node.admission.journal import Journal
from node.admission.submission import Admission
from node.backend.feed import Feed
from node.components.base import Base
from node.components.peering import Peering
from node.driver.loop import CoreLoop
from node.driver.peer_client import PeerClient
from node.driver.penalties import Penalties
from node.driver.pruning import Pruning, count_rounds
from node.driver.shard_host import ProcessHost, ShardListener
from node.driver.shard_rotation import ShardRotation
from node.driver.state_sync import StateSync
from node.driver.storage_sync import StorageSync
from node.executors.executor import Executor
from node.faults.bundle_gate import BundleGate
from node.faults.personas.persona import Persona
from node.hosting.names import store_of
from node.peers.forwarding.forwarder import Forwarder
from node.rpc.remote_shards import fetch_leaving
from p2p.adapter.host import Network
from shard.pool import Pool


@dataclass(frozen=True, slots=True)
class Intake:
    """The parts that bring transactions into the pools."""

    impersonated: Impersonated
    admission: Admission
    journal: Journal


def create_intake(base: Base, feed: Feed, penalties: Penalties) -> Intake:
    """Create admission and its journal. `feed` learns of each pooled transaction."""
    impersonated = Impersonated(base.identity.genesis.parameters.rules)
    admission = Admission(
        core=base.core,
        links=base.links,
        now=base.clock,
        perform=base.inbox.perform_soon,
        observe=base.metrics.observe,
        penalize=penalties.penalize,
        pooled=feed.pooled,
        impersonated=impersonated,
    )
    return Intake(impersonated, admission, Journal(base.config.data_dir, base.core, admission, base.inbox.perform_soon))


@dataclass(frozen=True, slots=True)
class Fetchers:
    """The parts that fetch data from peers outside the core's loop."""

    state_sync: StateSync
    storage_sync: StorageSync
    forwarder: Forwarder


def create_fetchers(base: Base, network: Network, penalties: Penalties, admission: Admission) -> Fetchers:
    """Create the state sync, the storage sync and the forwarder of JSON-RPC calls. Downloaded pool contents go to `admission`."""
    core = base.core
    observe = base.metrics.observe
    penalize = penalties.penalize
    client = PeerClient(lambda shard: core.context.fetcher.followers(shard), network.request, observe, penalize)
    forwarder = Forwarder(network, core, observe, penalize)
    return Fetchers(
        state_sync=StateSync(core, client, observe, penalize, admission.enqueue),
        storage_sync=StorageSync(core, base.links, client, observe, penalize, functools.partial(fetch_leaving, forwarder)),
        forwarder=forwarder,
    )


def create_loop(
    base: Base, peering: Peering, admission: Admission, storage_sync: StorageSync, persona: Persona | None, gate: BundleGate | None
) -> CoreLoop:
    """Create the core's loop. `persona` and `gate` only inject faults."""
    return CoreLoop(
        core=base.core,
        store=base.store,
        network=peering.network,
        inbox=base.inbox,
        penalties=peering.penalties,
        links=base.links,
        topics=wiring.topic_names(base.identity.genesis),
        observe=base.metrics.observe,
        admit=admission.enqueue,
        persona=persona,
        gate=gate,
        now=base.clock,
        bring_storage=storage_sync.bring,
        greeter=peering.greeter,
    )


@dataclass(frozen=True, slots=True)
class Hosting:
    """The parts that start and stop hosting shards."""

    host: ProcessHost
    rotation: ShardRotation


def create_hosting(
    base: Base,
    listeners: tuple[ShardListener, ...],
    subscribe: Callable[[int, bool], None],
    state_sync: StateSync,
    *,
    nursery: trio.Nursery,
    executors: trio.Nursery,
) -> Hosting:
    """Create the shard host and the rotation that directs it. The rotation's tasks run in `nursery`, and new executors in `executors`."""
    config = base.config
    core = base.core

    def make_link(shard: int, folder: Path) -> Executor:
        link = wiring.make_link(config, base.identity, shard, folder)
        link.on_limit = base.metrics.limit_hit
        return link

    host = ProcessHost(
        core,
        base.links,
        base.inbox,
        base.clock,
        listeners,
        executors,
        make_link=make_link,
        make_pool=lambda: Pool(config.pool_limits()),
        folder_of=lambda shard: config.data_dir / store_of(shard),
        prunes=base.identity.retention is not None,
        subscribe=subscribe,
    )
    return Hosting(host, ShardRotation(core, host, state_sync, nursery.start_soon, frozenset(base.identity.shards)))


def create_pruning(base: Base) -> Pruning | None:
    """Create the task that prunes history. Return None if the node keeps all of it."""
    identity = base.identity
    if identity.retention is None:
        return None
    on_step = functools.partial(count_rounds, base.metrics.observe)
    return Pruning(
        identity.genesis.parameters, base.store, base.links, identity.retention, on_step, lambda shard: base.core.joiners.fetched(shard)
    )
