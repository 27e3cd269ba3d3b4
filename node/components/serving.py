"""Creates the parts of a node that serve requests: the backend of JSON-RPC, and the servers for clients and peers."""

from __future__ import annotations

import functools
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from importlib.metadata import version
from typing import Any

import trio

from node.backend.acceptance import Acceptance, configured_version
from node.backend.backend import NodeBackend
from node.backend.call_gate import CallGate
from node.backend.feed import Feed
from node.components.base import Base
from node.components.chains import Intake
from node.components.peering import Peering
from node.controls.controls import Controls
from node.controls.offer import offers_controls
from node.controls.snapshot_service import SnapshotService
from node.controls.snapshots import Snapshots
from node.core.records import CLOCK_KEY
from node.driver.loop import CoreLoop
from node.driver.state_sync import StateSync
from node.explorer.mount import explorer_response
from node.explorer.site import AbiSource, Site
from node.faults.bundle_gate import BundleGate
from node.monitoring.catching_up import catching_up_fields, log_replays, log_skipped_history, oldest_blocks
from node.monitoring.health import log_problems, public_health_fields
from node.monitoring.http_metrics import serve_metrics
from node.monitoring.pending_receipts import PendingReceipts
from node.peers.addresses import AddressBook
from node.peers.forwarding.forwarder import Forwarder
from node.peers.forwarding.server import PeerRpc
from node.peers.holders.guard import HistoryGuard
from node.peers.holders.only_copies import only_copies
from node.peers.holders.register import Register
from node.peers.serving import Server
from node.rpc.faucet import load_faucet_key
from node.rpc.operator import OperatorMethods, upgrade_methods
from node.rpc.transport.app import RpcRouter
from node.rpc.transport.origins import OriginGuard
from node.rpc.transport.server import serve_router
from p2p.node_key import operator_secret
from shard.pool import DropReason
from shard.results import HeadInfo


@dataclass(frozen=True, slots=True)
class Services:
    """The parts that JSON-RPC methods call."""

    backend: NodeBackend
    operator: OperatorMethods
    acceptance: Acceptance
    snapshot_service: SnapshotService
    call_gate: CallGate
    """Blocks JSON-RPC calls during a snapshot or revert."""


def create_services(
    base: Base, peering: Peering, intake: Intake, feed: Feed, state_sync: StateSync, loop: CoreLoop, snapshots: Snapshots
) -> Services:
    """Create the backend with the developer controls and their snapshots, and the operator's methods.

    The backend offers the controls, which read and revert the backend. So two callbacks here name `backend` before it is created.
    """
    config = base.config
    core = base.core
    journal = intake.journal
    acceptance = Acceptance(core, base.store, configured_version(config.upgrade_to, base.identity.genesis), base.inbox.tell)
    acceptance.load()

    def on_restore(heads: Mapping[int, HeadInfo]) -> None:
        """Reset the parts after a revert has replaced the databases."""
        base.clock.restore(base.store.read(CLOCK_KEY))
        core.reset(heads, {shard: pool.emptied(DropReason.REVERTED) for shard, pool in core.pools.items()}, base.clock())
        acceptance.load(with_setting=False)
        journal.on_revert()
        backend.on_revert()
        base.metrics.pending_receipts = PendingReceipts()
        base.metrics.observe("went_back", {}, 1)
        feed.on_revert()

    call_gate = CallGate()
    snapshot_service = SnapshotService(
        snapshots=snapshots,
        store=base.store,
        links=base.links,
        loop=loop,
        call_gate=call_gate,
        on_restore=on_restore,
        incarnation=lambda: core.context.incarnation,
    )
    controls = Controls(
        core=core,
        clock=base.clock,
        feed=feed,
        tell=journal.with_drops(base.inbox.tell),
        perform=base.inbox.perform_soon,
        shard=lambda shard: backend.shard(shard),
        snapshots=snapshot_service,
        impersonated=intake.impersonated,
    )
    backend: NodeBackend = NodeBackend(
        core=core,
        links=base.links,
        store=base.store,
        submit=controls.with_automine(journal.submit),
        peers=lambda: len(peering.network.peers()),
        feed=feed,
        now=base.clock,
        controls=controls if offers_controls(base.identity.genesis, config.dev_controls) else None,
        kept=frozenset(base.identity.shards),
        state_sync=state_sync,
        perform=base.inbox.perform_soon,
        gates=intake.admission.gates,
        caches=intake.admission.caches,
        more_problems=peering.greeter.problems,
    )
    operator = OperatorMethods(operator_secret(config.node_key), core, journal.flush_drops, config.pool_limits().transactions_max)
    return Services(backend, operator, acceptance, snapshot_service, call_gate)


def create_router(base: Base, services: Services, forwarder: Forwarder, register: Register) -> RpcRouter:
    """Create the router of JSON-RPC. `forwarder` takes the calls for shards that the node does not host."""
    config = base.config
    operator = services.operator
    forwarder.serves = services.backend.serves
    upgrades = upgrade_methods(operator.authorize, services.acceptance.refusal, services.acceptance.set)
    return RpcRouter(
        services.backend,
        version=f"shardnet/v{version('shardnet')}",
        allowed_hosts=config.host_names(),
        origins=OriginGuard(config.allow_origin, config.metrics_port),
        faucet_key=load_faucet_key(config.faucet, config.faucet_key),
        observe=base.metrics,
        remote=HistoryGuard(forwarder, register, base.identity.genesis.parameters.epoch_length),
        shown=forwarder.shown,
        has_short_nonces=config.delivery_nonces == "short",
        call_gate=services.call_gate,
        more_health=lambda: (
            base.metrics.health_fields(is_public=True)
            | public_health_fields(base.core, config.keep)
            | _history(base, services.backend, register)
        ),
        adapt=lambda methods: operator.adapt(methods) | upgrades,
    )


def _history(base: Base, backend: NodeBackend, register: Register) -> dict[str, object]:
    storage = {"storage": "compact" if base.store.is_compact else "full"}
    oldest = oldest_blocks(base.core, base.metrics.pruned_below)
    copies = {"only_copies": only_copies(base.core, register, oldest, prunes=base.config.keep is not None)}
    return storage | copies | catching_up_fields(base.core, base.metrics.pruned_below, backend.replays())


def create_peer_server(base: Base, book: AddressBook, router: RpcRouter, gate: BundleGate | None) -> Server:
    """Create the handler of peers' requests. It passes their forwarded JSON-RPC calls to `router`."""
    return Server(
        core=base.core,
        store=base.store,
        links=base.links,
        book=book,
        answer_rpc=PeerRpc(router, base.metrics.observe).answer,
        hear=base.inbox.hear,
        gate=gate,
        on_limit=base.metrics.limit_hit,
    )


async def start_http_servers(
    nursery: trio.Nursery,
    base: Base,
    router: RpcRouter,
    backend: NodeBackend,
    register: Register,
    more_health: Callable[[], dict[str, Any]],
    abis: AbiSource | None,
    compilers: list[str] | None,
) -> None:
    """Start JSON-RPC on one port per shard, then the server for metrics and health. All ports serve the explorer."""
    config = base.config
    genesis = base.identity.genesis
    ports = {shard: config.rpc_port + shard for shard in range(genesis.parameters.shard_count)}
    site = Site(genesis, ports, version("shardnet"), config.host_names(), abis=abis, compilers=compilers)
    router.explorer = functools.partial(explorer_response, site)
    listeners = [(config.listen_host, port, f"/shard/{shard}") for shard, port in ports.items()]
    await nursery.start(functools.partial(serve_router, unlimited_clients=config.unlimited_clients), router, listeners, base.metrics)
    nursery.start_soon(log_problems, backend.health)
    nursery.start_soon(log_replays, backend.replays)
    nursery.start_soon(log_skipped_history, base.core)
    nursery.start_soon(base.metrics.disk.run, config.data_dir)
    serve = functools.partial(
        serve_metrics,
        host=config.listen_host,
        port=config.metrics_port,
        more=lambda: more_health() | _history(base, backend, register),
        unlimited_clients=config.unlimited_clients,
    )
    await nursery.start(serve, backend, base.metrics, site)
