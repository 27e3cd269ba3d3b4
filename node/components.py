"""Creates the parts of a node around its core, connects them, and starts their tasks."""

from __future__ import annotations

import functools
import gc
import logging
from collections.abc import Callable, Mapping
from importlib.metadata import version
from random import Random
from typing import Any

import trio

from node import wiring
from node.admission import restart
from node.admission.impersonated import Impersonated
from node.admission.journal import Journal
from node.admission.submission import Admission
from node.backend.acceptance import Acceptance, configured_version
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
from node.driver.inbox import Inbox
from node.driver.loop import CoreLoop
from node.driver.peer_client import PeerClient
from node.driver.penalties import Penalties
from node.driver.pruning import Pruning, count_rounds
from node.driver.shard_host import ProcessHost
from node.driver.shard_rotation import ShardRotation
from node.driver.state_sync import StateSync
from node.driver.storage_sync import StorageSync
from node.driver.store import NodeStore
from node.executors.executor import Executor, Links
from node.executors.link import ExecutorLink
from node.explorer.site import AbiSource, Site
from node.faults import chaos
from node.faults.bundle_gate import BundleGate
from node.faults.personas.persona import Persona
from node.hosting.names import store_of
from node.monitoring.health import health_fields, log_problems, public_health_fields
from node.monitoring.http_metrics import serve_metrics
from node.monitoring.logs import QueuedLines
from node.monitoring.metrics import NodeMetrics
from node.monitoring.pending_receipts import PendingReceipts
from node.open_files import scale_connections
from node.peers.addresses import AddressBook
from node.peers.discovery import Discovery
from node.peers.forwarding import Forwarder, PeerRpc
from node.peers.greeter import Greeter
from node.peers.key_check import KeyCheck
from node.peers.serving import Server
from node.rpc.faucet import load_faucet_key
from node.rpc.operator import OperatorMethods, upgrade_methods
from node.rpc.remote_shards import fetch_leaving
from node.rpc.transport.app import RpcRouter
from node.rpc.transport.origins import OriginGuard
from node.rpc.transport.server import serve_router
from p2p.adapter.host import Network
from p2p.adapter.session import Handlers
from p2p.limits import GOSSIP_LIMITS
from p2p.messages import decode_gossip
from p2p.network import CONNECTIONS_MAX, NetworkSettings, PeerAddress, PeerId
from p2p.node_key import check_peer_id, operator_secret
from primitives.errors import OutdatedRelease
from primitives.genesis import Genesis
from primitives.support.log_events import LogEvent
from shard.pool import DropReason, Pool
from shard.results import HeadInfo

_LOG = logging.getLogger("shardnet.node")


class Components:
    """The parts of a node around its core. They refer to each other, so a callback may name a part that is created after it."""

    def __init__(
        self,
        *,
        config: NodeConfig,
        identity: wiring.Identity,
        persona_type: type[Persona] | None,
        snapshots: Snapshots,
        store: NodeStore,
        links: Links,
        core: Core,
        clock: Clock,
        log: QueuedLines,
        nursery: trio.Nursery,
        executors: trio.Nursery,
    ) -> None:
        """Create the parts. Their tasks run in `nursery`, and executors that start later run in `executors`."""
        self._config = config
        self._identity = identity
        self._store = store
        self._links = links
        self._core = core
        self._clock = clock
        self._nursery = nursery
        self._persona = None if persona_type is None else persona_type(core, Random())
        self._metrics = NodeMetrics(core)
        log.on_drop = self._metrics.limit_hit
        self._create_network()
        self._inbox = Inbox(self._metrics.observe)
        self._penalties = Penalties(self._network, self._metrics.observe)
        self._create_greeter()
        self._create_loop()
        self._create_admission()
        self._create_state_sync()
        self._create_backend(snapshots)
        self._create_host(executors)
        self._create_request_handlers()

    def _create_network(self) -> None:
        config = self._config
        self._network = Network(config.node_key, config.listen_host, config.p2p_port, self._metrics.observe, _network_settings())
        self._connected = trio.CancelScope()
        """Cancelling it closes the network, while the rest of the node goes on."""
        self._subscriptions = _ChainSubscriptions(self._network, self._identity.genesis, self._links, self._metrics)
        self._book = _make_book(config, self._network)
        self._core.context.expected_peers = frozenset(peer.peer_id for peer in config.peers) - {self._network.peer_id}
        self._metrics.peers = lambda: len(self._network.peers())

    def _create_greeter(self) -> None:
        keys = KeyCheck(self._core, self._network, self._inbox.tell, self._connected.cancel)
        self._greeter: Greeter = Greeter(self._core, self._network, self._store, keys, self._inbox.tell, self._metrics.observe)

    def _create_loop(self) -> None:
        genesis = self._identity.genesis
        self._feed = Feed(self._core, self._identity.shards)
        self._gate = BundleGate(genesis.parameters.receipt_form, self._metrics.observe) if genesis.parameters.devnet else None
        self._loop: CoreLoop = CoreLoop(
            core=self._core,
            store=self._store,
            network=self._network,
            links=self._links,
            topics=wiring.topic_names(genesis),
            observe=self._metrics.observe,
            admit=lambda admit: self._admission.enqueue(admit),
            inbox=self._inbox,
            penalties=self._penalties,
            persona=self._persona,
            gate=self._gate,
            now=self._clock,
            bring_storage=lambda shard, parent, seconds_max: self._storage_sync.bring(shard, parent, seconds_max),
            greeter=self._greeter,
        )

    def _create_admission(self) -> None:
        self._impersonated = Impersonated(self._identity.genesis.parameters.rules)
        self._admission: Admission = Admission(
            core=self._core,
            links=self._links,
            now=self._clock,
            perform=self._inbox.perform_soon,
            observe=self._metrics.observe,
            penalize=self._penalties.penalize,
            pooled=self._feed.pooled,
            impersonated=self._impersonated,
        )
        self._journal = Journal(self._config.data_dir, self._core, self._admission, self._inbox.perform_soon)

    def _create_state_sync(self) -> None:
        core = self._core
        observe = self._metrics.observe
        penalize = self._penalties.penalize
        self._peer_client = PeerClient(lambda shard: core.context.fetcher.followers(shard), self._network.request, observe, penalize)
        self._state_sync = StateSync(core, self._peer_client, observe, penalize, self._admission.enqueue)

    def _create_backend(self, snapshots: Snapshots) -> None:
        """Create the backend of JSON-RPC, with the developer controls and their snapshots."""
        self._call_gate = CallGate()
        """Blocks JSON-RPC calls during a snapshot or revert."""
        self._snapshot_service = SnapshotService(
            snapshots=snapshots,
            store=self._store,
            links=self._links,
            loop=self._loop,
            call_gate=self._call_gate,
            on_restore=self._on_restore,
            incarnation=lambda: self._core.context.incarnation,
        )
        controls = Controls(
            core=self._core,
            clock=self._clock,
            feed=self._feed,
            tell=self._journal.with_drops(self._inbox.tell),
            perform=self._inbox.perform_soon,
            shard=lambda shard: self._backend.shard(shard),
            snapshots=self._snapshot_service,
            impersonated=self._impersonated,
        )
        self._backend: NodeBackend = NodeBackend(
            core=self._core,
            links=self._links,
            store=self._store,
            submit=controls.with_automine(self._journal.submit),
            peers=lambda: len(self._network.peers()),
            feed=self._feed,
            now=self._clock,
            controls=controls,
            kept=frozenset(self._identity.shards),
            state_sync=self._state_sync,
            perform=self._inbox.perform_soon,
            gates=self._admission.gates,
            more_problems=self._greeter.problems,
        )

    def _create_host(self, executors: trio.Nursery) -> None:
        """Create the parts that start and stop hosting shards, and the operator's methods, which follow the hosted shards."""
        config = self._config
        core = self._core
        secret = operator_secret(config.node_key)
        self._operator = OperatorMethods(secret, core, self._journal.flush_drops, config.pool_limits().transactions_max)
        configured = configured_version(config.upgrade_to, self._identity.genesis)
        self._acceptance = Acceptance(core, self._store, configured, self._inbox.tell)
        self._acceptance.load()
        listeners = (self._subscriptions, self._operator, self._admission, self._journal, self._backend)
        self._host = ProcessHost(
            core,
            self._links,
            self._inbox,
            self._clock,
            listeners,
            executors,
            make_link=functools.partial(wiring.make_link, config, self._identity),
            make_pool=lambda: Pool(config.pool_limits()),
            folder_of=lambda shard: config.data_dir / store_of(shard),
            prunes=self._identity.retention is not None,
            subscribe=self._subscriptions.set,
        )
        self._rotation: ShardRotation | None = None
        if not core.production.is_sole_producer:
            self._rotation = ShardRotation(core, self._host, self._state_sync, self._nursery.start_soon, frozenset(self._identity.shards))

    def _create_request_handlers(self) -> None:
        """Create the handlers of requests from clients and peers, and the storage sync, which shares their forwarder."""
        core = self._core
        metrics = self._metrics
        forwarder = Forwarder(self._network, core, metrics.observe, self._penalties.penalize)
        self._storage_sync: StorageSync = StorageSync(
            core, self._links, self._peer_client, metrics.observe, self._penalties.penalize, functools.partial(fetch_leaving, forwarder)
        )
        upgrades = upgrade_methods(self._operator.authorize, self._acceptance.refusal, self._acceptance.set)
        self._router = RpcRouter(
            self._backend,
            version=f"shardnet/v{version('shardnet')}",
            allowed_hosts=self._config.allowed_hosts,
            origins=OriginGuard(self._config.allow_origin, self._config.metrics_port),
            faucet_key=load_faucet_key(self._config.faucet, self._config.faucet_key),
            observe=metrics,
            remote=forwarder,
            call_gate=self._call_gate,
            more_health=lambda: metrics.health_fields(is_public=True) | public_health_fields(core, self._config.keep),
            adapt=lambda methods: self._operator.adapt(methods) | upgrades,
        )
        self._server = Server(
            core=core,
            store=self._store,
            links=self._links,
            book=self._book,
            answer_rpc=PeerRpc(self._router, metrics.observe).answer,
            hear=self._inbox.hear,
            gate=self._gate,
        )

    async def start(self, abis: AbiSource | None) -> None:
        """Open the node's ports and start its background tasks."""
        config = self._config
        identity = self._identity
        nursery = self._nursery
        observe = self._metrics.observe
        await nursery.start(self._run_network)
        await nursery.start(self._greeter.run)
        active_chaos = await _start_chaos(nursery, config, self._network, self._loop, self._gate)
        more = functools.partial(health_fields, self._core, self._gate, active_chaos, self._state_sync.progress, config.keep)
        await self._start_servers(more, abis)
        nursery.start_soon(self._journal.run, restart.take(config.data_dir, identity.genesis.root))
        validators = list(identity.local)
        _LOG.info(LogEvent("started", peer_id=self._network.peer_id, validators=validators, rpc_port=config.rpc_port, engine=config.engine))
        _freeze_heap()
        if identity.retention is not None:
            on_step = functools.partial(count_rounds, observe)
            pruning = Pruning(
                identity.genesis.parameters,
                self._store,
                self._links,
                identity.retention,
                on_step,
                lambda shard: self._core.joiners.fetched(shard),
            )
            nursery.start_soon(pruning.run)
        discovery = Discovery(self._network, self._book, self._store, observe, self._penalties.penalize)
        nursery.start_soon(self._loop.run, self._after_turn)
        for part in (self._admission, self._storage_sync, self._snapshot_service, discovery):
            nursery.start_soon(part.run)

    async def _start_servers(self, more: Callable[[], dict[str, Any]], abis: AbiSource | None) -> None:
        """Start JSON-RPC on one port per shard, then the server for metrics, health and the explorer."""
        config = self._config
        genesis = self._identity.genesis
        ports = {shard: config.rpc_port + shard for shard in range(genesis.parameters.shard_count)}
        listeners = [(config.listen_host, port, f"/shard/{shard}") for shard, port in ports.items()]
        await self._nursery.start(serve_router, self._router, listeners, self._metrics)
        self._nursery.start_soon(log_problems, self._backend.health)
        self._nursery.start_soon(self._metrics.disk.run, config.data_dir)
        site = Site(genesis, ports, version("shardnet"), config.allowed_hosts, abis=abis)
        serve = functools.partial(
            serve_metrics, self._backend, self._metrics, site, host=config.listen_host, port=config.metrics_port, more=more
        )
        await self._nursery.start(serve)

    async def _run_network(self, *, task_status: Any) -> None:
        with self._connected:
            handlers = Handlers(self._answer_peer, self._penalties.penalize, greeting=self._greeter.answer, screen=self._greeter.screen)
            await self._network.run(handlers, task_status=task_status)

    async def _answer_peer(self, peer: PeerId, payload: bytes) -> bytes:
        if not self._greeter.may_serve(peer, payload):
            return b""
        honest = await self._server.answer(peer, payload)
        return honest if self._persona is None else self._persona.answer(payload, honest)

    def _after_turn(self) -> None:
        if why := self._core.beacon.upgrades.stop_reason:
            raise OutdatedRelease(why)
        for part in (self._admission, self._backend, self._host, self._storage_sync):
            part.after_turn()
        if self._rotation is not None:
            self._rotation.after_turn()

    def _on_restore(self, heads: Mapping[int, HeadInfo]) -> None:
        """Reset the parts after a revert has replaced the databases."""
        core = self._core
        self._clock.restore(self._store.read(CLOCK_KEY))
        core.reset(heads, {shard: pool.emptied(DropReason.REVERTED) for shard, pool in core.pools.items()}, self._clock())
        self._acceptance.load(with_setting=False)
        self._journal.on_revert()
        self._backend.on_revert()
        self._metrics.pending_receipts = PendingReceipts()
        self._metrics.observe("went_back", {}, 1)
        self._feed.on_revert()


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


class _ChainSubscriptions:
    """Updates the gossip subscriptions and the executor metrics when the node starts or stops hosting a shard."""

    def __init__(self, network: Network, genesis: Genesis, links: Mapping[int, Executor], metrics: NodeMetrics) -> None:
        self._network = network
        self._genesis = genesis
        self._links = links
        self._metrics = metrics
        self._subscribed: frozenset[int] = frozenset()
        for chain in (*links, genesis.parameters.beacon):
            self.host(chain)

    def set(self, chain: int, is_on: bool) -> None:
        """Subscribe to a chain's topics, or unsubscribe. Do nothing if that is already done."""
        if is_on == (chain in self._subscribed):
            return
        self._subscribed ^= {chain}
        for name, topic in wiring.topics_of_chains(self._genesis, (chain,)).items():
            if is_on:
                self._network.subscribe(name, GOSSIP_LIMITS[topic.kind], functools.partial(decode_gossip, topic.kind))
            else:
                self._network.unsubscribe(name)

    def host(self, chain: int) -> None:
        self.set(chain, True)
        self._measure()

    async def release(self, shard: int) -> None:
        self.set(shard, False)
        self._measure()

    def _measure(self) -> None:
        self._metrics.usage.executors = {shard: link for shard, link in self._links.items() if isinstance(link, ExecutorLink)}
        self._metrics.usage.hosted = dict(self._links)


def _network_settings() -> NetworkSettings:
    """Return the p2p settings. The maximum number of peers is lowered if the process may not open enough files."""
    connections = scale_connections(CONNECTIONS_MAX)
    if connections < CONNECTIONS_MAX:
        _LOG.warning(LogEvent("open_files_low", peers_max=connections, remedy="raise the hard limit to 1024 (ulimit -Hn)"))
    return NetworkSettings(connections_max=connections)
