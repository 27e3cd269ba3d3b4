"""A stand-in for a Docker engine on a new machine. It records which images Compose pulls and builds, and creates nothing else."""

from __future__ import annotations

import json
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingUnixStreamServer
from urllib.parse import parse_qsl, urlsplit

API_VERSION = "1.48"
IMAGE_ID = "sha256:" + "1" * 64
END_OF_RUN = "this engine only stores images"
"""The error for the first network or volume. Compose creates those once it has all images."""


def short_name(image: str) -> str:
    return image.removeprefix("docker.io/").removeprefix("library/")


class EmptyEngine(ThreadingUnixStreamServer):
    """An engine that starts without images. Its registries have every image except `shardnet:latest`."""

    request_queue_size = 128

    def __init__(self, path: str) -> None:
        super().__init__(path, _Handler)
        self.host = f"unix://{path}"
        self.images: set[str] = set()
        self.pulls: set[str] = set()
        """The images that Compose tried to pull."""

    def respond(self, method: str, path: str, query: dict[str, str]) -> tuple[int, object]:
        """Return the status and the body of the response to a request of Docker's API."""
        match method, path.removeprefix(f"/v{API_VERSION}").split("/")[1:]:
            case _, ["_ping" | "version" | "info"]:
                return 200, {"ApiVersion": API_VERSION, "OSType": "linux", "Os": "linux", "Arch": "amd64"}
            case "GET", ["containers", "json"] | ["networks"]:
                return 200, []
            case "GET", ["volumes"]:
                return 200, {"Volumes": []}
            case "GET", ["images", *name, "json"] if short_name("/".join(name)) in self.images:
                return 200, {"Id": IMAGE_ID, "Os": "linux", "Architecture": "amd64"}
            case "POST", ["images", "create"]:
                return self._pull(short_name(f"{query['fromImage']}:{query['tag']}"))
            case "POST", ["build"]:
                self.images.add(short_name(query["t"]))
                return 200, {"aux": {"ID": IMAGE_ID}}
            case "POST", ["networks" | "volumes", "create"]:
                return 500, {"message": END_OF_RUN}
            case _:
                return 404, {"message": "no such object"}

    def _pull(self, image: str) -> tuple[int, object]:
        self.pulls.add(image)
        if image == "shardnet:latest":
            return 404, {"message": "pull access denied"}
        self.images.add(image)
        return 200, {"status": "Download complete"}


class _Handler(BaseHTTPRequestHandler):
    server: EmptyEngine

    def _serve(self) -> None:
        self._skip_body()
        url = urlsplit(self.path)
        status, body = self.server.respond(self.command, url.path, dict(parse_qsl(url.query)))
        with suppress(ConnectionError):  # Compose cancels its other requests when one fails.
            self.send_response(status)
            self.send_header("Api-Version", API_VERSION)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            if self.command != "HEAD":
                self.wfile.write(json.dumps(body).encode())

    do_GET = do_HEAD = do_POST = _serve  # noqa: N815

    def _skip_body(self) -> None:
        if self.headers["Transfer-Encoding"] != "chunked":
            self.rfile.read(int(self.headers["Content-Length"] or 0))
            return
        while size := int(self.rfile.readline(), 16):
            self.rfile.read(size + len(b"\r\n"))
        self.rfile.readline()

    def log_message(self, *_: object) -> None:
        pass


@contextmanager
def empty_engine() -> Iterator[EmptyEngine]:
    # The folders of pytest can be too long for the path of a socket.
    with tempfile.TemporaryDirectory() as folder, EmptyEngine(f"{folder}/socket") as engine:
        threading.Thread(target=engine.serve_forever).start()
        try:
            yield engine
        finally:
            engine.shutdown()
