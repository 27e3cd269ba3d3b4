"""Prometheus metrics (docs/reference/metrics.md). Each node has its own registry, so several nodes can share a process.

Components report events (observations), which update the counters and histograms. Gauges are read from the core at each scrape.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from importlib.metadata import version
from itertools import permutations
from typing import Any

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram, ProcessCollector, disable_created_metrics, generate_latest
from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from consensus.beacon.supply import imbalance
from node.backend.health import stall_timeout_ms
from node.core.core import Core
from node.driver.loop import clocks
from node.monitoring.advice import AdvisingLog
from node.monitoring.catching_up import oldest_blocks
from node.monitoring.clock_offsets import ClockOffsets
from node.monitoring.collectors import (
    UsageCollector,
    base_fee_family,
    code_gas_family,
    economy_families,
    incident_families,
    pool_families,
    size_limit_family,
    version_families,
)
from node.monitoring.conflicts import conflict_families
from node.monitoring.congestion import Congestion
from node.monitoring.disk import DiskMonitor
from node.monitoring.message_steps import MessageSteps
from node.monitoring.pending_receipts import PendingReceipts
from node.monitoring.quorum import quorum_families
from p2p.topics import topics_of
from primitives.errors import BlockReason

_SECONDS = (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.0, 4.0, 8.0, 16.0, 32.0)


@dataclass(frozen=True, slots=True)
class CounterField:
    """Defines a Prometheus counter. `observation` names the internal event that increments it."""

    observation: str
    name: str
    help: str
    labels: tuple[str, ...] = ()


COUNTERS = (
    CounterField("simplex_views_total", "shardnet_views", "Views that ended, by outcome.", ("chain", "outcome")),
    CounterField("simplex_nullify_votes_total", "shardnet_nullify_votes", "Nullify votes of this node, by cause.", ("chain", "cause")),
    CounterField("simplex_rejected_total", "shardnet_consensus_messages_rejected", "Consensus messages refused.", ("chain", "reason")),
    CounterField("simplex_resends_total", "shardnet_consensus_resends", "Times the node sent its votes again.", ("chain",)),
    CounterField("simplex_reproposals_total", "shardnet_reproposals", "Boundary blocks proposed again.", ("chain",)),
    CounterField("simplex_failed_builds_total", "shardnet_proposals_failed", "Turns as leader without a block.", ("chain",)),
    CounterField("simplex_evidence_total", "shardnet_evidence", "Pairs of contradicting votes found.", ("chain",)),
    CounterField("equivocations", "shardnet_equivocations", "Validators found to contradict themselves.", ("chain", "validator")),
    CounterField("blocks_rejected", "shardnet_blocks_rejected", "Invalid blocks.", ("chain", "reason")),
    CounterField("blocks_refused", "shardnet_blocks_refused", "Valid blocks that the node did not vote for.", ("chain", "reason")),
    CounterField(
        "blocks_waiting_for_reference",
        "shardnet_blocks_waiting_for_reference",
        "Blocks whose beacon block was not final at this node yet.",
        ("chain",),
    ),
    CounterField("instances_entered", "shardnet_instances_entered", "Times a chain continued with another committee.", ("chain",)),
    CounterField("blocks_undone", "shardnet_blocks_undone", "Confirmed shard blocks that became void.", ("chain",)),
    CounterField("crosslinks_refused", "shardnet_crosslinks_refused", "Crosslinks left out of a proposal.", ("chain", "reason")),
    CounterField(
        "programs_forgotten",
        "shardnet_programs_forgotten",
        "Contracts that the fast engine dropped from its code cache to save memory.",
        ("shard",),
    ),
    CounterField("ready_sent", "shardnet_ready_sent", "Times a validator of this node said that it can take a shard over.", ("shard",)),
    CounterField("chain_halted", "shardnet_chains_halted", "Chains that halted at this node.", ("chain",)),
    CounterField("forks_seen", "shardnet_forks_seen", "Finalizations of a shard that do not follow its confirmed head here.", ("chain",)),
    CounterField(
        "shards_lost", "shardnet_shards_lost", "Times a shard's crosslinked block could not be reached from its state here.", ("chain",)
    ),
    CounterField("shards_outdated", "shardnet_shards_outdated", "Times a shard skipped ahead to a downloaded state.", ("chain",)),
    CounterField(
        "ranges_without_finalization",
        "shardnet_ranges_without_finalization",
        "Empty responses to ranges, after which the node looked further on for a finalization.",
        ("chain",),
    ),
    CounterField("beacon_blocks_backfilled", "shardnet_beacon_blocks_backfilled", "Skipped beacon blocks that the node fetched later."),
    CounterField("checkpoints_adopted", "shardnet_checkpoints_adopted", "Times the node skipped beacon blocks, to a checkpoint."),
    CounterField("checkpoints_missed", "shardnet_checkpoints_missed", "Times that `checkpoint_start` made no progress for 20 s."),
    CounterField("trusted_root_skipped", "shardnet_trusted_roots_skipped", "Starts with a trusted root older than the node's checkpoint."),
    CounterField("untrusted_lineages", "shardnet_untrusted_lineages", "Times a peer's beacon committees missed the trusted root."),
    CounterField("pruned", "shardnet_prune_rounds", "Completed rounds of pruning.", ("chain",)),
    CounterField("builds_failed", "shardnet_builds_failed", "Blocks that an executor failed to build.", ("shard", "error")),
    CounterField(
        "executions_withdrawn",
        "shardnet_executions_withdrawn",
        "Block executions stopped because the view was over without a certificate.",
        ("shard",),
    ),
    CounterField(
        "blocks_waiting_for_storage",
        "shardnet_blocks_waiting_for_storage",
        "Times a block waited for the storage of a contract that it opens.",
        ("shard",),
    ),
    CounterField("penalties", "shardnet_peer_penalties", "Misbehaviour of peers, by reason.", ("reason", "fault")),
    CounterField("peers_dropped", "shardnet_peers_dropped", "Peers disconnected for misbehaviour, by last reason.", ("reason",)),
    CounterField("peers_banned", "shardnet_peers_banned", "Peers banned, by last reason.", ("reason",)),
    CounterField("requests_failed", "shardnet_requests_failed", "Requests to peers without an answer.", ("reason",)),
    CounterField("p2p_messages", "shardnet_messages", "Gossip messages.", ("topic", "result")),
    CounterField("p2p_requests", "shardnet_requests", "Requests to and from peers.", ("side", "result")),
    CounterField("p2p_dials", "shardnet_dials", "Connection attempts to peers.", ("result",)),
    CounterField("p2p_streams_lost", "shardnet_streams_lost", "Gossip streams that ended.", ()),
    CounterField("p2p_streams_failed", "shardnet_streams_failed", "Gossip streams that failed.", ()),
    CounterField("p2p_peers_silent", "shardnet_peers_silent", "Peers disconnected because they did not answer.", ()),
    CounterField(
        "p2p_peers_refused", "shardnet_peers_refused", "Connections refused: banned peer, invalid key, or too many from one address.", ()
    ),
    CounterField("peers_of_other_networks", "shardnet_peers_of_other_networks", "Connected peers with another genesis.", ()),
    CounterField("stale_peers_refused", "shardnet_stale_peers_refused", "Times a peer with data from before a restore was refused."),
    CounterField("rpc_forwarded", "shardnet_rpc_forwarded", "JSON-RPC requests passed on to peers.", ("result",)),
    CounterField(
        "supply_differs",
        "shardnet_supply_differences",
        "Times a shard's state came from peers with balances that differ from its recorded supply.",
        ("shard",),
    ),
    CounterField("unsound", "shardnet_unsound", "Times this node's own numbers were wrong. It stops voting at the first.", ()),
    CounterField(
        "bundles_altered", "shardnet_bundles_altered", "Bundles of messages changed by shardnet fault.", ("channel", "fault", "way")
    ),
    CounterField("went_back", "shardnet_reverts", "Times a snapshot was restored."),
    CounterField("state_nodes", "shardnet_state_nodes", "Nodes of states that came from peers.", ("shard",)),
    CounterField(
        "signature_recoveries",
        "shardnet_signature_recoveries",
        "Transaction senders recovered from signatures, by process (node or executor).",
        ("process",),
    ),
    CounterField(
        "receipts_taken_early",
        "shardnet_receipts_taken_early",
        "Messages that this node's blocks delivered beyond the required ones.",
        ("shard",),
    ),
    CounterField(
        "transactions_resent",
        "shardnet_transactions_resent",
        "Transactions of this node's clients that it gossiped again, after a restart or because blocks passed them over.",
        ("shard",),
    ),
    CounterField(
        "transactions_deferred",
        "shardnet_transactions_deferred",
        "Transactions that blocks made here left waiting for room in Outbox. Each counts once.",
        ("shard",),
    ),
    CounterField(
        "shard_gas",
        "shardnet_shard_gas",
        "Gas of confirmed blocks: of the shard's own users, of coins from other shards, and of their calls.",
        ("shard", "origin"),
    ),
    CounterField(
        "crossing_transactions",
        "shardnet_crossing_transactions",
        "Transactions that sent messages to other shards. split=yes: one of its contracts called a contract there.",
        ("shard", "split"),
    ),
    CounterField(
        "moves",
        "shardnet_moves",
        "Moves of contracts that ended: opened on the new shard, returned to the old one, or cancelled.",
        ("source", "destination", "outcome"),
    ),
    CounterField("delivery_failed", "shardnet_deliveries_failed", "Logged deliveries of messages that failed.", ("shard", "kind")),
    CounterField(
        "delivery_without_code", "shardnet_deliveries_without_code", "Logged deliveries to an address without code.", ("shard", "kind")
    ),
    CounterField("verifications", "shardnet_verifications", "Finished verifications: exact, partial, known or failed.", ("result",)),
    CounterField("limit_hits", "shardnet_limit_hits", "Times a limit was reached.", ("limit",)),
)
VIEW_OUTCOMES = ("notarized", "nullified", "finalized")
LIMIT_OBSERVATIONS = ("simplex_limit_hits_total", "p2p_limit_hits", "transaction_dropped")
"""Names of the reported events that increment `shardnet_limit_hits`. Each event's `limit` label says which limit was hit."""
STATES = frozenset({"simplex_view", "network_upgraded", "p2p_peers"})
"""Names of the internal events that need no metric update. A gauge already reads their values at each scrape."""


class NodeMetrics:
    """A node's Prometheus metrics. It updates them from the events that components report, and renders them for `/metrics`."""

    def __init__(self, core: Core) -> None:
        disable_created_metrics()  # type: ignore[no-untyped-call]
        self.registry = CollectorRegistry()
        self.peers: Callable[[], int] = lambda: 0
        """A function that counts the connected peers. Set once the network exists."""
        parameters = core.context.parameters
        topics = topics_of(parameters.shard_count, parameters.rules_version)
        self._topics = {topic.name(core.context.genesis.root): f"{topic.kind}/{topic.chain}" for topic in topics}
        self._counters = {
            field.observation: (field, Counter(field.name, field.help, field.labels, registry=self.registry)) for field in COUNTERS
        }
        self._finality = Histogram(
            "shardnet_finality_seconds",
            "Time from receiving a block until its committee confirms it. A shard block is finalized later.",
            ("chain",),
            buckets=_SECONDS,
            registry=self.registry,
        )
        self._steps = MessageSteps(_SECONDS)
        self.registry.register(self._steps)
        self._execution = Histogram(
            "shardnet_block_execution_seconds", "Time to build or execute a block.", ("shard",), buckets=_SECONDS, registry=self.registry
        )
        self._transactions = Counter("shardnet_transactions", "User transactions in confirmed blocks.", ("shard",), registry=self.registry)
        self._calls = Counter(
            "shardnet_rpc_requests",
            "JSON-RPC calls of clients and peers, by method and outcome (ok, error code or peer_error). Omits error 4444 sent to peers.",
            ("method", "outcome"),
            registry=self.registry,
        )
        release = Gauge("shardnet_build_info", "Always 1. The label gives the node's release.", ("version",), registry=self.registry)
        release.labels(version("shardnet")).set(1)
        self._series: Callable[..., Any] = cache(lambda metric, *values: metric.labels(*values))
        """Returns a metric's series for some label values. It is cached, because Prometheus's label lookup is slow."""
        self.open_connections = 0
        self._log = AdvisingLog()
        self.pruned_below: dict[str, int] = {}
        """By chain, the beginning of the history after the newest round of pruning."""
        self._core = core
        self.pending_receipts = PendingReceipts()
        self.usage = UsageCollector(core.context.parameters.shard_count)
        self.disk = DiskMonitor()
        self.clock_offsets = ClockOffsets(core, clocks)
        self._congestion = Congestion(core)
        for shard in core.shards:
            self._transactions.labels(str(shard))
            self._execution.labels(str(shard))
        # A rate misses the first burst unless its counter starts at 0. The node may host any shard later.
        for shard in range(core.context.parameters.shard_count):
            self._counters["transactions_deferred"][1].labels(str(shard))
            self._counters["transactions_resent"][1].labels(str(shard))
        for chain in core.chains:
            self._finality.labels(str(chain.number))
            self._counters["pruned"][1].labels(str(chain.number))
            self._counters["blocks_refused"][1].labels(str(chain.number), BlockReason.AHEAD_OF_CLOCK.code)
            for outcome in VIEW_OUTCOMES:
                self._counters["simplex_views_total"][1].labels(str(chain.number), outcome)
        self.registry.register(_CoreCollector(core, self))
        self.registry.register(self.usage)
        self.registry.register(self.disk)
        self.registry.register(self.clock_offsets)
        ProcessCollector(registry=self.registry)

    def observe(self, name: str, labels: Mapping[str, str], value: float) -> None:
        """Log an event that the core, the network or the driver reported, and update the metric for that event."""
        self._log.log(name, labels, time.monotonic_ns() / 10**9)
        if name == "pruned":
            self.pruned_below[labels["chain"]] = int(labels.get("begins", 0))
        elif name == "transactions_deferred":
            self._congestion.record_deferral(labels["shard"], time.monotonic())
        if name in self._counters:
            field, counter = self._counters[name]
            values = [self._topics.get(labels[label], labels[label]) for label in field.labels]
            (self._series(counter, *values) if values else counter).inc(value)
        elif name in LIMIT_OBSERVATIONS:
            self.limit_hit(labels["limit"])
        elif name == "finality_seconds":
            self._series(self._finality, labels["chain"]).observe(value)
            if labels["chain"] == str(self._core.beacon.number):
                self.update_pending_receipts()
        elif name == "message_step_seconds":
            self._steps.observe(labels["step"], value, int(labels["count"]))
        elif name == "block_execution_seconds":
            self._series(self._execution, labels["shard"]).observe(value)
        elif name == "proposal_offset_ms":
            self.clock_offsets.record(int(labels["validator"]), int(value))
        elif name == "block_final":
            self._series(self._transactions, labels["chain"]).inc(int(labels["transactions"]))
        else:
            assert name in STATES, f"observation {name} has no metric"

    def health_fields(self, *, is_public: bool) -> dict[str, Any]:
        """Return the `/health` fields `disk` and `warnings`. The JSON-RPC ports (`is_public`) omit the warnings of executors."""
        executors = [] if is_public else self.usage.health_fields()["warnings"]
        return self.disk.health_fields() | {
            "warnings": executors + self.clock_offsets.warnings() + self._congestion.warnings(time.monotonic())
        }

    def update_pending_receipts(self) -> None:
        """Update the ages of undelivered receipts from the latest final beacon state."""
        state = self._core.beacon.final_state
        self.pending_receipts.note(state)

    def request(self, method: str, outcome: str) -> None:
        self._series(self._calls, method, outcome).inc()

    def limit_hit(self, limit: str) -> None:
        self._counters["limit_hits"][1].labels(limit).inc()

    def connections(self, open_now: int) -> None:
        self.open_connections = open_now

    def render(self) -> bytes:
        """Return all metrics in the Prometheus text format."""
        return generate_latest(self.registry)


class _CoreCollector(Collector):
    """Collects gauges from the core's state at each scrape."""

    def __init__(self, core: Core, metrics: NodeMetrics) -> None:
        self._core = core
        self._metrics = metrics

    def collect(self) -> Iterator[Metric]:
        """Yield gauges for heads, pools, undelivered receipts, the economy and connections."""
        core = self._core
        state = self._core.beacon.final_state
        self._metrics.update_pending_receipts()
        heads = GaugeMetricFamily("shardnet_head_height", "Height of a chain's newest block, by tag.", labels=("chain", "tag"))
        views = GaugeMetricFamily("shardnet_view", "Current view of consensus.", labels=("chain",))
        pools = GaugeMetricFamily("shardnet_pool_transactions", "Transactions in the pool.", labels=("shard", "state"))
        for chain in core.chains:
            name = str(chain.number)
            height = chain.tree.head.info.height
            finalized = height if chain is core.beacon else min(height, state.shards[chain.number].height)
            for tag, value in (("latest", height), ("safe", height), ("finalized", finalized)):
                heads.add_metric((name, tag), value)
            views.add_metric((name,), chain.engine.view)
        for shard, followed in core.shards.items():
            for label, count in zip(("pending", "queued"), followed.pool.counts(), strict=True):
                pools.add_metric((str(shard), label), count)
        pending_receipts = GaugeMetricFamily(
            "shardnet_receipts_in_flight", "Messages sent and not delivered yet.", labels=("source", "destination")
        )
        oldest = GaugeMetricFamily(
            "shardnet_oldest_undelivered_receipt_seconds",
            "Age of the oldest undelivered message, since the beacon chain recorded it.",
            labels=("source", "destination"),
        )
        closed = GaugeMetricFamily(
            "shardnet_channel_closed", "1 while a full channel accepts no new messages, otherwise 0.", labels=("source", "destination")
        )
        now = time.time()
        missing = {(m.source, m.destination): m.for_ms for m in core.bundles.missing(time.monotonic_ns() // 1_000_000)}
        lacking = GaugeMetricFamily(
            "shardnet_bundle_missing_seconds",
            "How long recorded messages have been missing at this node; 0 if none are.",
            labels=("source", "destination"),
        )
        for destination, followed in core.shards.items():
            for source in followed.inbound.channels:
                lacking.add_metric((str(source), str(destination)), missing.get((source, destination), 0) / 1000)
        for source, destination in permutations(range(state.beacon + 1), 2):
            sent = state.recorded_out(source, destination).count
            taken = state.recorded_in(source, destination).count
            names = (str(source), str(destination))
            pending_receipts.add_metric(names, sent - taken)
            if state.beacon not in (source, destination):
                closed.add_metric(names, state.shards[source].closed[destination])
            oldest.add_metric(names, self._metrics.pending_receipts.oldest_seconds(source, destination, now))
        yield from (heads, views, pools, pending_receipts, oldest, closed, lacking)
        yield from _progress_families(core)
        yield _oldest_blocks(core, self._metrics.pruned_below)
        yield from quorum_families(core)
        yield from incident_families(core)
        yield from conflict_families(core)
        yield from economy_families(state)
        yield from pool_families(core)
        yield base_fee_family(state)
        yield code_gas_family(core)
        yield size_limit_family(core)
        yield from version_families(core)
        yield GaugeMetricFamily("shardnet_supply_imbalance_wei", "Existing minus expected supply, in wei.", value=imbalance(state))
        yield GaugeMetricFamily("shardnet_peers", "Connected peers.", value=self._metrics.peers())
        yield GaugeMetricFamily("shardnet_rpc_connections", "Open JSON-RPC connections.", value=self._metrics.open_connections)


def _oldest_blocks(core: Core, pruned_below: Mapping[str, int]) -> GaugeMetricFamily:
    oldest = GaugeMetricFamily("shardnet_oldest_block_height", "Height from which a chain's blocks are stored.", labels=("chain",))
    for chain, height in oldest_blocks(core, pruned_below).items():
        oldest.add_metric((str(chain),), height)
    return oldest


def _progress_families(core: Core) -> Iterator[GaugeMetricFamily]:
    """Yield the gauges that reveal stalled chains and lagging nodes, such as the timestamp of each chain's newest block."""
    state = core.beacon.final_state
    parameters = core.context.parameters
    times = GaugeMetricFamily("shardnet_head_timestamp_seconds", "Timestamp of a chain's newest block, by tag.", labels=("chain", "tag"))
    for tag in ("latest", "finalized"):
        times.add_metric((str(state.beacon), tag), state.timestamp)
    for shard, record in enumerate(state.shards):
        times.add_metric((str(shard), "finalized"), record.timestamp)
    for shard, chain in core.shards.items():
        if chain.tree.head.outcome is not None:
            times.add_metric((str(shard), "latest"), chain.tree.head.outcome.result.timestamp)
    yield times
    yield GaugeMetricFamily(
        "shardnet_stall_timeout_seconds",
        "Time without a block after which a chain is stalled; +Inf if a developer controls mining.",
        value=math.inf if _has_own_pace(core) else stall_timeout_ms(parameters) / 1000,
    )


def _has_own_pace(core: Core) -> bool:
    """Return whether a developer controls mining or has set the clock back. An old head block then does not mean that a chain stalled."""
    context = core.context
    real = clocks()
    set_back_ms = (real.wall_ms - real.monotonic_ms) - (context.now.wall_ms - context.now.monotonic_ms)
    return not core.production.keeps_block_time or (context.parameters.developer_controls and set_back_ms > 1000)
