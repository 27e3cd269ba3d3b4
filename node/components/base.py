"""The parts of a node that nearly all others use."""

from __future__ import annotations

from dataclasses import dataclass

from node.config import NodeConfig
from node.core.core import Core
from node.driver.clock import Clock
from node.driver.inbox import Inbox
from node.driver.store import NodeStore
from node.executors.executor import Links
from node.monitoring.metrics import NodeMetrics
from node.wiring import Identity


@dataclass(frozen=True, slots=True)
class Base:
    """A node's settings, its open stores, and its core with the inbox and the metrics."""

    config: NodeConfig
    identity: Identity
    store: NodeStore
    links: Links
    core: Core
    clock: Clock
    metrics: NodeMetrics
    inbox: Inbox


def create_base(config: NodeConfig, identity: Identity, store: NodeStore, links: Links, core: Core, clock: Clock) -> Base:
    """Create the metrics and the inbox of a core, and return them with the arguments."""
    metrics = NodeMetrics(core)
    for link in links.values():
        link.on_limit = metrics.limit_hit
    return Base(config, identity, store, links, core, clock, metrics, Inbox(metrics.observe))
