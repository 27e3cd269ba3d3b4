"""A stand-in for Grafana's server.

It serves the page and the provisioned files. It also passes queries on to Prometheus, and returns each series as a data frame.
"""

from __future__ import annotations

import json
import math
import mimetypes
import re
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import requests
import yaml

from tests.docker.dashboard import PROVISIONING
from tests.waiting import HANG_TIMEOUT_SECONDS

PACKAGES = Path(__file__).with_name("grafana") / "node_modules"
(DATASOURCE,) = yaml.safe_load((PROVISIONING / "datasources/prometheus.yml").read_text())["datasources"]
RESOURCES = f"/api/datasources/uid/{DATASOURCE['uid']}/resources"
ICONS = "/public/build/img/icons/"
BLANK_ICON = b'<svg xmlns="http://www.w3.org/2000/svg"/>'
"""Replaces the icons that npm's package lacks, such as the one that a slow query shows."""
FONTS = {
    "/public/fonts/inter/Inter-Regular.woff2": PACKAGES / "@fontsource/inter/files/inter-latin-400-normal.woff2",
    "/public/fonts/inter/Inter-Medium.woff2": PACKAGES / "@fontsource/inter/files/inter-latin-500-normal.woff2",
}
PAGE = """<!doctype html>
<meta charset="utf-8">
<link rel="icon" href="data:,">
<link rel="stylesheet" href="main.css">
<main></main>
<script type="module" src="main.js"></script>
"""
JSON = "application/json"


def data_frame(query: dict[str, Any], series: dict[str, Any], step_seconds: int) -> dict[str, Any]:
    """Return a series of Prometheus in the form that Grafana's server sends. Values that are not finite become gaps."""
    labels = series["metric"]
    points = series.get("values") or [series["value"]]
    legend = re.sub(r"{{(\w+)}}", lambda match: labels.get(match[1], ""), query["legendFormat"])
    fields = [
        {"name": "Time", "type": "time", "config": {"interval": step_seconds * 1000}},
        {"name": "Value", "type": "number", "labels": labels, "config": {"displayNameFromDS": legend or query["expr"]}},
    ]
    times = [round(time * 1000) for time, _ in points]
    values = [float(value) if math.isfinite(float(value)) else None for _, value in points]
    return {"schema": {"refId": query["refId"], "fields": fields}, "data": {"values": [times, values]}}


class _Server(ThreadingHTTPServer):
    request_queue_size = 64

    def __init__(self, bundle: Path, dashboard: dict[str, Any], prometheus_url: str) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self._bundle = bundle
        self._dashboard = dashboard
        self._prometheus_url = prometheus_url

    def respond(self, path: str, body: bytes) -> tuple[int, str, bytes]:
        """Return the status, the content type and the body of the response to a request."""
        if path == "/":
            return 200, "text/html", PAGE.encode()
        if path == "/provisioned.json":
            return 200, JSON, json.dumps({"dashboard": self._dashboard, "datasource": DATASOURCE}).encode()
        if path.startswith(RESOURCES):
            response = self._ask_prometheus(path.removeprefix(RESOURCES), body)
            return response.status_code, JSON, response.content
        if path.startswith("/api/ds/query"):
            request = json.loads(body)
            results = {query["refId"]: self._run(query, int(request["from"]), int(request["to"])) for query in request["queries"]}
            return 200, JSON, json.dumps({"results": results}).encode()
        if path.startswith(ICONS):
            icon = PACKAGES.joinpath("@grafana/ui/dist/public/img/icons", *Path(path).parts[-2:])
            return 200, "image/svg+xml", icon.read_bytes() if icon.exists() else BLANK_ICON
        file = FONTS.get(path, self._bundle / Path(path).name)
        if not file.is_file():
            return 404, JSON, b"{}"
        return 200, mimetypes.guess_type(file)[0] or "application/octet-stream", file.read_bytes()

    def _ask_prometheus(self, path: str, form: bytes | dict[str, Any]) -> requests.Response:
        headers = {"Content-Type": "application/x-www-form-urlencoded"}
        method = "POST" if form else "GET"
        return requests.request(method, self._prometheus_url + path, data=form, headers=headers, timeout=HANG_TIMEOUT_SECONDS)

    def _run(self, query: dict[str, Any], start_ms: int, end_ms: int) -> dict[str, Any]:
        """Return the frames or the error of a panel's query. Like Grafana, align a range to the query's step."""
        step = max(query["intervalMs"] // 1000, int(DATASOURCE["jsonData"]["timeInterval"].removesuffix("s")))
        if query.get("instant"):
            response = self._ask_prometheus("/api/v1/query", {"query": query["expr"], "time": end_ms / 1000}).json()
        else:
            start, end = (ms // 1000 // step * step for ms in (start_ms, end_ms))
            response = self._ask_prometheus(
                "/api/v1/query_range", {"query": query["expr"], "start": start, "end": end, "step": step}
            ).json()
        if response["status"] != "success":
            return {"error": response["error"]}
        return {"frames": [data_frame(query, series, step) for series in response["data"]["result"]]}


class _Handler(BaseHTTPRequestHandler):
    server: _Server

    def _serve(self) -> None:
        status, content_type, body = self.server.respond(self.path, self.rfile.read(int(self.headers["Content-Length"] or 0)))
        with suppress(ConnectionError):  # The browser may have been closed.
            self.send_response(status)
            self.send_header("Content-Type", content_type)
            self.end_headers()
            self.wfile.write(body)

    do_GET = do_POST = _serve  # noqa: N815

    def log_message(self, *_: object) -> None:
        pass


@contextmanager
def serving(bundle: Path, dashboard: dict[str, Any], prometheus_url: str) -> Iterator[str]:
    """Serve the page whose scripts are in the folder `bundle`, and yield its URL."""
    with _Server(bundle, dashboard, prometheus_url) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/"
        finally:
            server.shutdown()
