"""A node beside a test's network, with its own folder and ports: an observer, or a node with copied files."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from pathlib import Path

from shardnet.client.rpc import Client
from shardnet.cluster.environment import node_environment, shared_variables
from shardnet.cluster.health import fetch_health
from tests.e2e.background import Background, background
from tests.e2e.harness import NodeCluster, command_line, make_options, try_call, wait_for
from tests.waiting import HANG_TIMEOUT_SECONDS


class ExtraNode:
    """Runs `shardnet node` on `folder`, as an observer of node 0 unless the folder has a `node.toml`."""

    def __init__(self, cluster: NodeCluster, folder: Path, environment: Mapping[str, str] | None = None) -> None:
        self.folder = folder
        self.options = make_options(1, shards=cluster.options.shards)
        self._cluster = cluster
        self._environment = dict(environment or node_environment(os.environ) | shared_variables(os.environ))

    @contextmanager
    def running(self, **settings: object) -> Iterator[Background]:
        """Run the node during a `with` block. `settings` are those of `node.toml`."""
        cluster = self._cluster
        options = self.options
        arguments = ["--rpc-port", options.rpc_port, "--p2p-port", options.p2p_port, "--metrics-port", options.metrics_port]
        if (self.folder / "node.toml").exists():
            arguments += ["--config", self.folder / "node.toml"]
        else:
            peer = cluster.layout.peer_address(cluster.options, 0)
            arguments += ["--genesis", cluster.layout.genesis, "--peer", peer, "--data-dir", self.folder]
        environment = self._environment | {f"SHARDNET_{name.upper()}": str(value) for name, value in settings.items()}
        with background(self.folder.name, command_line("node", *map(str, arguments)), env=environment) as process:
            wait_for(f"answer of {self.folder.name}", lambda: fetch_health(options, 0))
            yield process

    def problems(self) -> str:
        """Return the problems in the node's `/health`, as one text."""
        return problems_of(self.options, 0)

    def beacon_head(self) -> int:
        with closing(Client(self.options.url(0) + "/beacon", HANG_TIMEOUT_SECONDS)) as client:
            return int((try_call(client, "beacon_getHead") or {}).get("number", "0x0"), 16)

    def wait_at_head(self) -> None:
        """Wait until the node has a beacon block that node 0 makes after this call."""
        height = self._cluster.chains(0)[-1].head.number
        wait_for(f"beacon block {height + 1} at {self.folder.name}", lambda: self.beacon_head() > height)


def problems_of(options, node: int) -> str:
    """Return the problems in a node's `/health`, as one text."""
    return "\n".join((fetch_health(options, node) or {}).get("problems", []))


def require_nobody_accused(cluster: NodeCluster) -> None:
    """Assert that no running node has seen a double vote or a slashed validator."""
    names = ("shardnet_evidence_total", "shardnet_equivocations_total", "shardnet_validator_slashed")
    for node in cluster.processes:
        samples = {key: value for key, value in cluster.scrape(node).items() if key[0] in names}
        assert samples
        assert not any(samples.values()), samples
