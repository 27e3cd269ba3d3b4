"""A provider inside the test's process, whose responses a test scripts down to the bytes."""

import json
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from shardnet.dev.fork.provider import Provider
from shardnet.dev.settings import ForkOption, Settings
from tests.shardnet.dev.fork.support import calls_of

Fault = Callable[[Any], bytes]
"""Returns the bytes that are sent for a request, before the connection is closed."""


def http(status: int, body: object = b"", **headers: str) -> bytes:
    content = body if isinstance(body, bytes) else json.dumps(body).encode()
    fields = {"Content-Length": len(content), "Connection": "close"} | {name.replace("_", "-"): value for name, value in headers.items()}
    return (
        f"HTTP/1.1 {status} X\r\n{''.join(f'{name}: {value}{chr(13)}{chr(10)}' for name, value in fields.items())}\r\n".encode() + content
    )


def answers(request: Any, answer: Callable[[str, list], dict]) -> Any:
    """Return the JSON of the response to a request, with a batch in reverse order."""
    entries = [{"jsonrpc": "2.0", "id": call["id"], **answer(call["method"], call["params"])} for call in calls_of(request)]
    return entries[::-1] if isinstance(request, list) else entries[0]


def error(code: int, message: str, status: int = 200) -> Fault:
    return lambda request: http(status, answers(request, lambda method, params: {"error": {"code": code, "message": message}}))


def echo(method: str, params: list) -> dict:
    return {"result": params[0]}


class Stub(ThreadingHTTPServer):
    """Uses up `faults`, one for each request, and then responds with `answer`."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.answer = echo
        self.faults: list[Fault] = []
        self.requests: list[Any] = []
        self.heads: list[tuple[str, Any]] = []
        """The target and the headers of each request."""

    def handle_error(self, request: object, client_address: object) -> None:
        """Do nothing: clients may disconnect at any time."""


class _Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        stub = self.server
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        stub.requests.append(request)
        stub.heads.append((self.path, self.headers))
        self.wfile.write(stub.faults.pop(0)(request) if stub.faults else http(200, answers(request, stub.answer)))


@contextmanager
def serving(server: Any) -> Iterator[Any]:
    with server:
        threading.Thread(target=server.serve_forever, args=(0.005,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def provider_of(url: str, **settings: Any) -> Provider:
    """Return the provider of `--fork-url url`, which does not pause between retries."""
    return Provider(url, Settings(forks=(ForkOption(0, url),), **{"fork_backoff_ms": 0} | settings))
