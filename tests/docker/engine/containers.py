"""Access to the running services of the compose file."""

from __future__ import annotations

import json
import re
import sys
import urllib.parse
import urllib.request
from typing import Any

from shardnet.cluster.status import NodeStatus, fetch_status_at
from tests.docker.dockerfile import ROOT
from tests.docker.engine import images
from tests.docker.engine.engine import Engine
from tests.e2e.harness import wait_for
from tests.network.namespaces import Namespace
from tests.waiting import HANG_TIMEOUT_SECONDS

NODES = ("node-0", "node-1", "node-2", "node-3")
SERVICES = ("genesis", *NODES, "prometheus")
"""All but Grafana, which Debian does not package. The tests send its queries to Prometheus."""
RPC = "http://127.0.0.1:8545"
READY_SECONDS_MAX = 240.0
PRELUDE = f"""
docker() {{
    shift
    case $* in
        exec*) shift; docker-compose exec -T "$@" ;;
        up* | start) docker-compose "$@" {" ".join(SERVICES)} ;;
        *) docker-compose "$@" ;;
    esac
}}
"""
"""Runs `docker compose` as `docker-compose`, without a terminal and without Grafana."""


def examples(guide: str, heading: str) -> list[str]:
    """Return the code blocks in a section of a guide."""
    return _code_blocks(f"docs/guide/{guide}.md", heading)


def reference_examples(heading: str) -> list[str]:
    """Return the code blocks in a section of the reference page on Compose."""
    return _code_blocks("docs/reference/compose-settings.md", heading)


def _code_blocks(page: str, heading: str) -> list[str]:
    section = (ROOT / page).read_text().partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    return re.findall(r"^```\w+\n(.*?)^```", section, re.MULTILINE | re.DOTALL)


FIRST_START = (ROOT / "docs/guide/compose.md").read_text().partition("```sh\n")[2].partition("```")[0]
"""The commands with which the guide to Compose builds the image and creates a network."""


class Containers:
    """The compose services, reached from the network in which they publish their ports."""

    def __init__(self, engine: Engine, namespace: Namespace) -> None:
        self.engine, self._namespace = engine, namespace

    def status(self, node: int = 0) -> NodeStatus | None:
        with self._namespace.inside():
            return fetch_status_at(f"http://127.0.0.1:{8545 + 100 * node}", "--rpc")

    def heights(self, node: int = 0) -> list[int]:
        """Final heights of the shards and the beacon chain."""
        status = wait_for(f"answer of node {node}", lambda: self.status(node))
        return [chain.finalized.number for chain in status.chains]

    def shardnet(self, *words: str) -> str:
        with self._namespace.inside():
            return images.run(sys.executable, "-m", "shardnet", *words)

    def fetch(self, address: str, body: bytes | None = None) -> bytes:
        request = urllib.request.Request(address, body, {"Content-Type": "application/json"})
        with self._namespace.inside(), urllib.request.urlopen(request, timeout=HANG_TIMEOUT_SECONDS) as response:
            return bytes(response.read())

    def ask_too_much(self) -> None:
        """Send a failing call and one that hits a limit, so that the dashboard has data for both."""
        unknown = {"jsonrpc": "2.0", "id": 1, "method": "eth_unknown"}
        for body in (unknown, [unknown] * 10_000):
            assert b"error" in self.fetch(RPC, json.dumps(body).encode())

    def prometheus(self, query: str) -> list[Any]:
        """Run a Prometheus query and return its series."""
        address = f"http://127.0.0.1:9090/api/v1/query?{urllib.parse.urlencode({'query': query})}"
        with self._namespace.inside(), urllib.request.urlopen(address, timeout=HANG_TIMEOUT_SECONDS) as answer:
            found = json.load(answer)
        assert found["status"] == "success", query
        return list(found["data"]["result"])

    def container(self, service: str) -> str:
        return self.engine.compose("ps", "-q", service).split()[-1]

    def process(self, service: str) -> int:
        """Return the host's id of the service's main process, or 0 if it is not running."""
        return int(self.engine.docker("inspect", "--format", "{{.State.Pid}}", self.container(service)))

    def shell(self, commands: str) -> str:
        """Run shell commands in the clone and return their output."""
        return self.engine.in_clone("bash", "-ec", PRELUDE + commands)

    def await_ready(self) -> None:
        """Wait until every node is ready, and every chain has a final block."""
        for node in range(len(NODES)):
            wait_for(f"readiness of node {node}", lambda node=node: (status := self.status(node)) and status.is_ready, READY_SECONDS_MAX)
        wait_for("final block on every chain", lambda: min(self.heights()) > 0, READY_SECONDS_MAX)
