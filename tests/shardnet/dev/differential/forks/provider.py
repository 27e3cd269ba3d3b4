"""A provider that fails at random, in the ways of hosted endpoints, but only for a moment."""

import json
import threading
from collections import Counter
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from random import Random
from typing import Any
from urllib.parse import urlsplit

FAULT_SHARE = 0.3
FAULTS_IN_A_ROW_MAX = 2
_ERRORS = {
    "rate limit": (-32005, "request rate exceeded, try again later"),
    "compute units": (429, "too many compute units per second"),
    "lagging node": (-32000, "header not found"),
    "unknown block": (-32001, "unknown block"),
    "internal error": (-32603, "internal error"),
    "upstream timeout": (-32002, "request timed out"),
    "unknown error": (-31999, "something went wrong"),
}
_STATUSES = {"status 429": 429, "status 500": 500, "status 502": 502, "status 503": 503, "status 504": 504}
_OF_CALLS = (*_ERRORS, "missing response", "null block")
FAULTS = (*_OF_CALLS, *_STATUSES, "web page", "empty body", "cut body", "closed connection")


class FailingProvider(ThreadingHTTPServer):
    """Passes requests on to a chain, and spoils some responses. It always shuffles a batch's responses, as JSON-RPC allows."""

    request_queue_size = 64

    def __init__(self, target: str) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.random = Random(0)
        self.counts = Counter[str]()
        """How often each fault was drawn."""
        self._target = urlsplit(target).netloc
        self._in_a_row = Counter[str]()
        self._lock = threading.Lock()

    def draw_fault(self, calls: list[dict[str, Any]]) -> str | None:
        """Return the fault of a request, or None. No call fails more than `FAULTS_IN_A_ROW_MAX` times in a row, in whatever batch."""
        keys = [json.dumps([call["method"], call.get("params")]) for call in calls]
        with self._lock:
            if self.random.random() >= FAULT_SHARE or any(self._in_a_row[key] >= FAULTS_IN_A_ROW_MAX for key in keys):
                for key in keys:
                    del self._in_a_row[key]
                return None
            self._in_a_row.update(keys)
            fault = self.random.choice(FAULTS)
            self.counts[fault] += 1
            return fault

    def respond(self, calls: list[dict[str, Any]], fault: str | None) -> list[dict[str, Any]]:
        """Return the chain's responses. A fault of calls hits a random part of them."""
        with closing(HTTPConnection(self._target)) as connection:
            connection.request("POST", "/", json.dumps(calls), {"content-type": "application/json"})
            responses = {response["id"]: response for response in json.load(connection.getresponse())}
        for call in self.random.sample(calls, self.random.randint(1, len(calls))):
            envelope = {"jsonrpc": "2.0", "id": call["id"]}
            if fault in _ERRORS:
                responses[call["id"]] = envelope | {"error": dict(zip(("code", "message"), _ERRORS[fault], strict=True))}
            elif fault == "missing response":
                del responses[call["id"]]
            elif fault == "null block" and call["method"] == "eth_getBlockByNumber":  # Null for a hash could be the truth.
                responses[call["id"]] = envelope | {"result": None}
        return self.random.sample(list(responses.values()), len(responses))

    def handle_error(self, request: object, client_address: object) -> None:
        """Do nothing: a fork's process is killed at the end of each sequence."""


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: FailingProvider

    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        calls = request if isinstance(request, list) else [request]
        fault = self.server.draw_fault(calls)
        self.close_connection = fault in ("cut body", "closed connection")
        if fault == "closed connection":
            return
        responses = self.server.respond(calls, fault)
        body = json.dumps(responses if isinstance(request, list) or not responses else responses[0]).encode()
        if fault in (*_STATUSES, "web page", "empty body"):
            body = b"" if fault == "empty body" else b"<html><h1>Please try again</h1></html>"
        self.send_response(_STATUSES.get(fault or "", 200))
        if fault in _STATUSES and self.server.random.random() < 0.5:
            self.send_header("Retry-After", "0")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body[: len(body) // 2] if fault == "cut body" else body)

    def log_message(self, format: str, *arguments: object) -> None:
        """Print nothing."""


@contextmanager
def failing_provider(target: str) -> Iterator[FailingProvider]:
    """Run a failing provider in front of the chain at the URL `target`."""
    with FailingProvider(target) as provider:
        threading.Thread(target=provider.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield provider
        finally:
            provider.shutdown()
