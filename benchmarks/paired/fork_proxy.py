"""A local HTTP proxy that simulates a remote RPC provider. It delays and records JSON-RPC requests."""

from __future__ import annotations

import http.client
import json
import re
import ssl
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import urlsplit

_IDENTIFYING_METHODS = re.compile('"(web3_clientVersion|hardhat_metadata)"')


class Proxy(ThreadingHTTPServer):
    """Passes requests for any path on to one URL."""

    request_queue_size = 64

    def __init__(self, target: str, delay_seconds: float, tls: ssl.SSLContext | None) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        if tls is not None:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"{'http' if tls is None else 'https'}://127.0.0.1:{self.server_port}"
        self.target = urlsplit(target)
        self.delay_seconds = delay_seconds
        self.requests: list[Any] = []
        """The decoded body of each request."""
        self.hides_development_chain = False
        """True if the target poses as a live chain, whose state a fork may cache."""
        self.intercept: Callable[[Any], tuple[int, bytes] | None] = lambda request: None
        """Returns the status and the body of a response that replaces the target's, or None."""

    def pass_on(self, request: object) -> bytes:
        """Return the target's response."""
        if self.hides_development_chain:
            request = json.loads(_IDENTIFYING_METHODS.sub('"unknown_method"', json.dumps(request)))
        with closing(http.client.HTTPConnection(self.target.netloc)) as connection:
            connection.request("POST", self.target.path or "/", json.dumps(request), {"Content-Type": "application/json"})
            return connection.getresponse().read()

    def handle_error(self, request: object, client_address: object) -> None:
        """Do nothing: clients may disconnect at any time."""


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    wbufsize = 1 << 20
    server: Proxy

    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.requests.append(request)
        time.sleep(self.server.delay_seconds)
        status, body = self.server.intercept(request) or (200, self.server.pass_on(request))
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *arguments: object) -> None:
        """Print nothing."""


@contextmanager
def running_proxy(target: str, delay_seconds: float = 0.0, tls: ssl.SSLContext | None = None) -> Iterator[Proxy]:
    """Run a proxy for the duration of the `with` block."""
    with Proxy(target, delay_seconds, tls) as proxy:
        threading.Thread(target=proxy.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield proxy
        finally:
            proxy.shutdown()
