"""A real Prometheus with the configuration and alert rules of Compose, which scrapes a test's nodes."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import requests
import yaml

from tests.e2e.background import background
from tests.e2e.harness import ROOT, NodeCluster
from tests.needs import need_program
from tests.ports import reserve_port
from tests.waiting import HANG_TIMEOUT_SECONDS


class Prometheus:
    """A client of the server, and its list of targets."""

    def __init__(self, cluster: NodeCluster, folder: Path) -> None:
        self.address = f"127.0.0.1:{reserve_port()}"
        self.targets_file = folder / "targets.json"
        self._nodes = {f"node-{node}": cluster.options.metrics_port + node for node in cluster.options.here}
        self.scrape()

    def scrape(self, **guests: int) -> None:
        """Scrape the cluster's nodes, and the metrics ports of `guests`, whose names become their `instance`."""
        groups = [{"targets": [f"127.0.0.1:{port}"], "labels": {"instance": name}} for name, port in (self._nodes | guests).items()]
        draft = self.targets_file.with_suffix(".new")
        draft.write_text(json.dumps(groups))
        draft.replace(self.targets_file)

    def query(self, expression: str) -> list[dict[str, Any]]:
        """Return the series of an instant query, or none while the server starts."""
        try:
            response = requests.get(f"http://{self.address}/api/v1/query", params={"query": expression}, timeout=HANG_TIMEOUT_SECONDS)
        except requests.ConnectionError:
            return []
        assert response.status_code in (200, 503), (expression, response.text)
        return response.json()["data"]["result"] if response.ok else []


@contextmanager
def scraping(cluster: NodeCluster, folder: Path, delay: str | None = None, without: str = "") -> Iterator[Prometheus]:
    """Run Prometheus during a `with` block. `delay` replaces the `for` of every alert that has one. The alert `without` is left out."""
    program = need_program(("prometheus", str(ROOT / ".venv/bin/prometheus")), "prometheus", "brew install prometheus")
    server = Prometheus(cluster, folder)
    rules = yaml.safe_load((ROOT / "docker/alerts.yml").read_text())
    for group in rules["groups"]:
        group["rules"] = [rule for rule in group["rules"] if rule.get("alert") != without]
    for rule in (rule for group in rules["groups"] for rule in group["rules"] if "for" in rule):
        rule["for"] = delay or rule["for"]
    (folder / "alerts.yml").write_text(yaml.safe_dump(rules))
    config = yaml.safe_load((ROOT / "docker/prometheus.yml").read_text())
    config["global"] = {"scrape_interval": "2s", "evaluation_interval": "2s"}
    (job,) = config["scrape_configs"]
    del job["static_configs"]
    job["file_sd_configs"] = [{"files": [str(server.targets_file)], "refresh_interval": "2s"}]
    (folder / "config.yml").write_text(yaml.safe_dump(config))
    # Debian's build defaults to a system folder, which would carry samples from one run to the next.
    options = ["--config.file=config.yml", "--storage.tsdb.path=data", f"--web.listen-address={server.address}"]
    with background("Prometheus", [program, *options], cwd=folder):
        yield server
