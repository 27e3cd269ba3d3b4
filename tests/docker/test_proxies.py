"""Requests within a container or the Compose network bypass the proxies that Docker passes into containers."""

import json
import re
import subprocess
import sys
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import urlsplit

import pytest
import yaml

from tests.docker.dashboard import PROVISIONING
from tests.docker.dockerfile import ROOT, last, stages
from tests.waiting import HANG_TIMEOUT_SECONDS

SERVICES = yaml.safe_load((ROOT / "docker-compose.yml").read_text())["services"]
CHECKS = {name: service["healthcheck"]["test"][-1] for name, service in SERVICES.items() if "test" in service.get("healthcheck", ())}
CHECKS["image"] = json.loads(last(stages()[-1], "HEALTHCHECK").rest.partition("CMD")[2])[-1]


@contextmanager
def responding(status):
    """Run a server that responds with `status`. Yield its address, and a list that gets the targets of its requests."""
    targets = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            targets.append(self.path)
            self.send_response(status)
            self.end_headers()

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield f"127.0.0.1:{server.server_port}", targets
        finally:
            server.shutdown()


@pytest.mark.parametrize(("status", "code"), [(200, 0), (503, 1)])
@pytest.mark.parametrize("name", CHECKS)
def test_health_check_reports_the_nodes_status_and_ignores_a_proxy(name, status, code):
    with responding(status) as (node, at_node), responding(502) as (proxy, at_proxy):
        check, addresses = re.subn(r"127\.0\.0\.1:\d+", node, CHECKS[name])
        assert addresses == 1
        check = re.sub(r"timeout=\d+", f"timeout={HANG_TIMEOUT_SECONDS}", check)
        variables = {"HTTP_PROXY": f"http://{proxy}", "http_proxy": f"http://{proxy}", "NO_PROXY": "localhost,127.0.0.0/8"}
        done = subprocess.run([sys.executable, "-c", check], env=variables, capture_output=True, text=True)
    assert (done.returncode, at_node, at_proxy) == (code, ["/health"], []), done.stderr


def test_grafana_exempts_its_data_sources_from_proxies():
    sources = [source for file in PROVISIONING.glob("datasources/*") for source in yaml.safe_load(file.read_text())["datasources"]]
    assert sources
    for variable in ("NO_PROXY", "no_proxy"):
        assert {urlsplit(source["url"]).hostname for source in sources} <= set(SERVICES["grafana"]["environment"][variable].split(","))
