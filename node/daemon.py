"""Starts a node's components in order, runs them, and shuts them down (docs/contributing/architecture.md#processes)."""

from __future__ import annotations

import functools
import gc
import logging
import signal
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import ExitStack, asynccontextmanager
from importlib.metadata import version
from random import Random
from typing import Any

import trio

from node import wiring
from node.admission import restart
from node.admission.impersonated import Impersonated
from node.admission.journal import Journal
from node.admission.submission import Admission
from node.backend.backend import NodeBackend
from node.backend.call_gate import CallGate
from node.backend.feed import Feed
from node.config import NodeConfig
from node.controls.controls import Controls
from node.controls.snapshot_service import SnapshotService
from node.controls.snapshots import Snapshots
from node.core.core import Core
from node.core.records import CLOCK_KEY
from node.driver.clock import Clock
from node.driver.loop import CoreLoop
from node.driver.peer_client import PeerClient
from node.driver.pruning import Pruning, count_rounds
from node.driver.shard_host import ProcessHost, ShardListener
from node.driver.shard_rotation import ShardRotation
from node.driver.state_sync import StateSync
from node.driver.storage_sync import StorageSync
from node.driver.store import NodeStore
from node.executors.executor import Executor, Links
from node.executors.launcher import Launcher
from node.executors.link import ExecutorLink
from node.explorer.site import AbiSource, Site
from node.faults import chaos
from node.faults.bundle_gate import BundleGate
from node.faults.personas.persona import Persona
from node.monitoring.health import health_fields, log_problems, public_health_fields
from node.monitoring.http_metrics import serve_metrics
from node.monitoring.logs import QueuedLines, logging_to
from node.monitoring.metrics import NodeMetrics
from node.monitoring.pending_receipts import PendingReceipts
from node.open_files import scale_connections
from node.peers.addresses import AddressBook
from node.peers.discovery import Discovery
from node.peers.forwarding import Forwarder, PeerRpc
from node.peers.serving import Server
from node.rpc.operator import OperatorMethods
from node.rpc.remote_shards import fetch_leaving
from node.rpc.transport.app import RpcRouter
from node.rpc.transport.server import serve_router
from p2p.adapter.host import Network
from p2p.limits import GOSSIP_LIMITS
from p2p.messages import decode_gossip
from p2p.network import CONNECTIONS_MAX, NetworkSettings, PeerAddress, PeerId
from p2p.node_key import check_peer_id, operator_secret
from primitives.errors import StartupRefused, UserError
from primitives.genesis import Genesis
from primitives.support.disks import is_disk_full
from primitives.support.log_events import LogEvent
from shard.pool import DropReason, Pool
from shard.results import HeadInfo

SHUTDOWN_TIMEOUT_SECONDS = 4.5
"""Time for the executors to finish their work at shutdown before they are killed. Keeps the whole shutdown under ten seconds."""
_LOG = logging.getLogger("shardnet.node")


def run(config: NodeConfig, abis: AbiSource | None = None, launcher: Launcher | None = None) -> None:
    """Run a node until SIGTERM or SIGINT. Raise UserError, with a remedy, if it cannot start.

    `abis` supplies contract ABIs to the block explorer. `launcher` spawns the initial executor processes.
    """
    with ExitStack() as stack:
        try:
            log = stack.enter_context(
                logging_to(config.log_level, config.log_format, config.log_file, config.log_file_bytes_max, config.log_files_max)
            )
        except OSError as error:
            if is_disk_full(error):
                raise
            raise StartupRefused(f"the log file {config.log_file} cannot be written: {error.strerror}; choose another log_file") from error
        try:
            trio.run(_main, config, log, abis, launcher)
        except BaseExceptionGroup as group:
            refused, rest = group.split(UserError)
            if refused is not None and rest is None:
                reason = _first(refused)
                _LOG.critical(LogEvent("ended", "ended {reason}", reason=reason))
                raise reason from None
            raise


def _first(group: BaseExceptionGroup[UserError]) -> UserError:
    error: BaseException = group
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    assert isinstance(error, UserError)
    return error


async def _main(config: NodeConfig, log: QueuedLines, abis: AbiSource | None, launcher: Launcher | None) -> None:
    with trio.open_signal_receiver(signal.SIGTERM, signal.SIGINT) as signals:
        async with trio.open_nursery() as nursery:
            serving = trio.CancelScope()
            nursery.start_soon(_stop_on_signal, signals, serving)
            await _run_node(config, log, abis, launcher, serving)
            nursery.cancel_scope.cancel()


async def _stop_on_signal(signals: object, scope: trio.CancelScope) -> None:
    async for number in signals:  # type: ignore[attr-defined]
        _LOG.info(LogEvent("stopping", signal=signal.Signals(number).name))
        scope.cancel()
        return


async def _run_node(
    config: NodeConfig, log: QueuedLines, abis: AbiSource | None, launcher: Launcher | None, serving: trio.CancelScope
) -> None:
    """Open the stores, start the executors and the core, and run the node until `serving` is cancelled."""
    identity = wiring.load_identity(config)
    genesis = identity.genesis
    persona_type = wiring.persona_type(config, identity)
    snapshots = wiring.recover_snapshots(config, identity)
    store = wiring.open_store(config, identity)
    links = Links({shard: wiring.make_link(config, genesis, shard) for shard in sorted(wiring.shards_at_start(config, identity, store))})
    cores: list[Core] = []  # The node may be stopped before the core exists.
    try:
        # The executors outlive all their callers and shut down cleanly.
        async with trio.open_nursery() as executors, _stopping(links), _nursery_within(serving) as nursery:
            heads = await _start_all(links, launcher, executors)
            clock = Clock(store.read(CLOCK_KEY))
            core = wiring.make_core(config, identity, heads, store, clock())
            cores.append(core)
            await _start_components(config, identity, persona_type, snapshots, store, links, core, clock, log, abis, nursery, executors)
        await trio.to_thread.run_sync(_save_pools, config, genesis, cores)
    finally:
        store.close()
    _LOG.info(LogEvent("stopped"))


async def _start_components(
    config: NodeConfig,
    identity: wiring.Identity,
    persona_type: type[Persona] | None,
    snapshots: Snapshots,
    store: NodeStore,
    links: Links,
    core: Core,
    clock: Clock,
    log: QueuedLines,
    abis: AbiSource | None,
    nursery: trio.Nursery,
    executors: trio.Nursery,
) -> None:
    """Build the node's components and start their background tasks."""
    genesis = identity.genesis
    persona = None if persona_type is None else persona_type(core, Random())
    metrics = NodeMetrics(core)
    log.on_drop = metrics.limit_hit

    async def answer(peer: PeerId, payload: bytes) -> bytes:
        honest = await server.answer(peer, payload)
        return honest if persona is None else persona.answer(payload, honest)

    network = Network(
        config.node_key,
        config.listen_host,
        config.p2p_port,
        answer,
        metrics.observe,
        _network_settings(),
        report=lambda peer, reason: loop.penalize(peer, reason),
    )
    subscriptions = _ChainSubscriptions(network, genesis, links, metrics)
    book = _make_book(config, network)
    core.context.expected_peers = frozenset(peer.peer_id for peer in config.peers) - {network.peer_id}
    metrics.peers = lambda: len(network.peers())
    feed = Feed(core, identity.shards)
    gate = BundleGate(genesis.parameters.receipt_form, metrics.observe) if genesis.parameters.devnet else None
    loop = CoreLoop(
        core,
        store,
        network,
        links,
        wiring.topic_names(genesis),
        metrics.observe,
        lambda admit: admission.enqueue(admit),
        after_turn=lambda: _after_turn(admission, backend, host, storage_sync, *rotations),
        persona=persona,
        gate=gate,
        now=clock,
        bring_storage=lambda shard, parent, seconds_max: storage_sync.bring(shard, parent, seconds_max),
    )
    impersonated = Impersonated(genesis.parameters.rules)
    admission = Admission(core, links, clock, loop.perform_soon, metrics.observe, loop.penalize, feed.pooled, impersonated)
    journal = Journal(config.data_dir, core, admission, loop.perform_soon)
    peer_client = PeerClient(lambda shard: core.context.fetcher.followers(shard), network.request, metrics.observe, loop.penalize)
    state_sync = StateSync(core, peer_client, metrics.observe, loop.penalize, admission.enqueue)
    snapshot_service, calls = _make_snapshot_service(snapshots, store, links, loop, core, clock, metrics, feed, journal, lambda: backend)
    tell = journal.with_drops(loop.tell)
    controls = Controls(core, clock, feed, tell, loop.perform_soon, lambda shard: backend.shard(shard), snapshot_service, impersonated)
    backend = NodeBackend(
        core=core,
        links=links,
        store=store,
        submit=controls.with_automine(journal.submit),
        peers=lambda: len(network.peers()),
        feed=feed,
        now=clock,
        controls=controls,
        kept=frozenset(identity.shards),
        state_sync=state_sync,
        perform=loop.perform_soon,
        gates=admission.gates,
    )
    operator = OperatorMethods(operator_secret(config.node_key), core, journal.flush_drops, config.pool_limits().transactions_max)
    host = _make_host(config, identity, core, links, loop, clock, (subscriptions, operator, admission, journal, backend), executors)
    rotations = [] if core.context.is_dev_node else [ShardRotation(core, host, state_sync, nursery.start_soon, frozenset(identity.shards))]
    forwarder = Forwarder(network, core, metrics.observe, loop.penalize)
    storage_sync = StorageSync(core, links, peer_client, metrics.observe, loop.penalize, functools.partial(fetch_leaving, forwarder))
    app = RpcRouter(
        backend,
        version=f"shardnet/v{version('shardnet')}",
        allowed_hosts=config.allowed_hosts,
        observe=metrics,
        remote=forwarder,
        call_gate=calls,
        more_health=lambda: metrics.disk.health_fields() | public_health_fields(core, config.keep),
        adapt=operator.adapt,
    )
    server = Server(core, store, links, book, PeerRpc(app, metrics.observe).answer, loop.hear, gate)
    await nursery.start(network.run)
    active_chaos = await _start_chaos(nursery, config, network, loop, gate)
    more = functools.partial(health_fields, core, gate, active_chaos, state_sync.progress, config.keep)
    await _start_servers(nursery, config, genesis, app, backend, metrics, more, abis)
    nursery.start_soon(journal.run, restart.take(config.data_dir, genesis.root))
    _LOG.info(LogEvent("started", peer_id=network.peer_id, validators=list(identity.local), rpc_port=config.rpc_port))
    _freeze_heap()
    if identity.retention is not None:
        on_step = functools.partial(count_rounds, metrics.observe)
        pruning = Pruning(genesis.parameters, store, links, identity.retention, on_step, lambda shard: core.joiners.fetched(shard))
        nursery.start_soon(pruning.run)
    for part in (loop, admission, storage_sync, snapshot_service, Discovery(network, book, store, metrics.observe, loop.penalize)):
        nursery.start_soon(part.run)


def _save_pools(config: NodeConfig, genesis: Genesis, cores: Sequence[Core]) -> None:
    for core in cores:
        restart.save(config.data_dir, genesis.root, core.pools)


def _make_book(config: NodeConfig, network: Network) -> AddressBook:
    kept = [PeerAddress(peer.host, peer.port, PeerId(peer.peer_id)) for peer in config.peers]
    network.keep(kept)
    return AddressBook(network, kept, check_peer_id)


async def _start_chaos(
    nursery: trio.Nursery, config: NodeConfig, network: Network, loop: CoreLoop, gate: BundleGate | None
) -> chaos.ActiveChaos:
    """Start listening for fault injection commands. Call this before the node reports ready, so that no command is missed."""
    active_chaos = chaos.ActiveChaos()
    if gate is not None:
        await nursery.start(functools.partial(chaos.serve_commands, config.data_dir, network, loop, gate, active_chaos))
    return active_chaos


def _freeze_heap() -> None:
    """Exclude the long-lived startup objects from garbage collection. Scanning them adds 0.1 s to every full collection."""
    gc.collect()
    gc.freeze()


def _after_turn(*parts: Admission | NodeBackend | ProcessHost | ShardRotation | StorageSync) -> None:
    for part in parts:
        part.after_turn()


def _make_host(
    config: NodeConfig,
    identity: wiring.Identity,
    core: Core,
    links: Links,
    loop: CoreLoop,
    clock: Clock,
    listeners: tuple[ShardListener, ...],
    executors: trio.Nursery,
) -> ProcessHost:
    return ProcessHost(
        core,
        links,
        loop,
        clock,
        listeners,
        executors,
        make_link=lambda shard: wiring.make_link(config, identity.genesis, shard),
        make_pool=lambda: Pool(config.pool_limits()),
        folder_of=lambda shard: config.data_dir / wiring.store_of(shard),
        prunes=identity.retention is not None,
    )


def _make_snapshot_service(
    snapshots: Snapshots,
    store: NodeStore,
    links: Mapping[int, Executor],
    loop: CoreLoop,
    core: Core,
    clock: Clock,
    metrics: NodeMetrics,
    feed: Feed,
    journal: Journal,
    backend: Callable[[], NodeBackend],
) -> tuple[SnapshotService, CallGate]:
    """Create the snapshot service, and the lock that blocks JSON-RPC calls during a snapshot or revert."""

    def on_restore(heads: Mapping[int, HeadInfo]) -> None:
        clock.restore(store.read(CLOCK_KEY))
        core.reset(heads, {shard: pool.emptied(DropReason.REVERTED) for shard, pool in core.pools.items()}, clock())
        journal.on_revert()
        backend().on_revert()
        metrics.pending_receipts = PendingReceipts()
        metrics.observe("went_back", {}, 1)
        feed.on_revert()

    call_gate = CallGate()
    return SnapshotService(snapshots, store, links, loop, call_gate, on_restore, lambda: core.context.incarnation), call_gate


class _ChainSubscriptions:
    """Updates the gossip subscriptions and the executor metrics when the node starts or stops hosting a shard."""

    def __init__(self, network: Network, genesis: Genesis, links: Mapping[int, Executor], metrics: NodeMetrics) -> None:
        self._network = network
        self._genesis = genesis
        self._links = links
        self._metrics = metrics
        for chain in (*links, genesis.parameters.beacon):
            self.host(chain)

    def host(self, chain: int) -> None:
        for name, topic in wiring.topics_of_chains(self._genesis, (chain,)).items():
            self._network.subscribe(name, GOSSIP_LIMITS[topic.kind], functools.partial(decode_gossip, topic.kind))
        self._measure()

    async def release(self, shard: int) -> None:
        for name in wiring.topics_of_chains(self._genesis, (shard,)):
            self._network.unsubscribe(name)
        self._measure()

    def _measure(self) -> None:
        self._metrics.usage.executors = {shard: link for shard, link in self._links.items() if isinstance(link, ExecutorLink)}


def _network_settings() -> NetworkSettings:
    """Return the p2p settings. The maximum number of peers is lowered if the process may not open enough files."""
    connections = scale_connections(CONNECTIONS_MAX)
    if connections < CONNECTIONS_MAX:
        _LOG.warning(LogEvent("open_files_low", peers_max=connections, remedy="raise the hard limit to 1024 (ulimit -Hn)"))
    return NetworkSettings(connections_max=connections)


async def _start_servers(
    nursery: trio.Nursery,
    config: NodeConfig,
    genesis: Genesis,
    app: RpcRouter,
    backend: NodeBackend,
    metrics: NodeMetrics,
    more: Callable[[], dict[str, Any]],
    abis: AbiSource | None,
) -> None:
    """Start JSON-RPC on one port per shard, then the server for metrics, health and the explorer."""
    ports = {shard: config.rpc_port + shard for shard in range(genesis.parameters.shard_count)}
    listeners = [(config.listen_host, port, f"/shard/{shard}") for shard, port in ports.items()]
    await nursery.start(serve_router, app, listeners, metrics)
    nursery.start_soon(log_problems, backend.health)
    nursery.start_soon(metrics.disk.run, config.data_dir)
    site = Site(genesis, ports, version("shardnet"), config.allowed_hosts, abis=abis)
    await nursery.start(functools.partial(serve_metrics, backend, metrics, site, config.listen_host, config.metrics_port, more))


@asynccontextmanager
async def _nursery_within(scope: trio.CancelScope) -> AsyncIterator[trio.Nursery]:
    with scope:
        async with trio.open_nursery() as nursery:
            yield nursery


async def _start_all(links: Mapping[int, Executor], launcher: Launcher | None, executors: trio.Nursery) -> dict[int, HeadInfo]:
    """Start all executors concurrently, and return their heads by shard."""
    heads: dict[int, HeadInfo] = {}
    if launcher is not None:
        processes = [link for link in links.values() if isinstance(link, ExecutorLink)]
        for link, child in zip(processes, await launcher.fork(len(processes)), strict=False):
            link.forked = child

    async def start(shard: int) -> None:
        heads[shard] = await links[shard].start(executors)

    async with trio.open_nursery() as nursery:
        for shard in links:
            nursery.start_soon(start, shard)
    return {shard: heads[shard] for shard in links}


@asynccontextmanager
async def _stopping(links: Mapping[int, Executor]) -> AsyncIterator[None]:
    """Stop all executors concurrently when the context exits."""
    try:
        yield
    finally:
        with trio.CancelScope(shield=True, deadline=trio.current_time() + SHUTDOWN_TIMEOUT_SECONDS):
            async with trio.open_nursery() as nursery:
                for link in links.values():
                    nursery.start_soon(link.stop)
