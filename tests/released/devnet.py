"""A network that is started and queried as a user would: through the command line and over HTTP."""

from __future__ import annotations

import contextlib
import http.client
import io
import json
import os
import warnings
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import node
from shardnet.cli.main import main
from tests.e2e.harness import make_options
from tests.waiting import HANG_TIMEOUT_SECONDS


class Told(NamedTuple):
    """A command's exit code and output."""

    code: int
    lines: list[Any]
    """The lines of its output, parsed as JSON."""


class Answered(NamedTuple):
    """An HTTP response."""

    status: int
    headers: dict[str, str]
    """Keyed by lower-case name."""
    body: bytes


def command(*arguments: str) -> Told:
    """Run `shardnet` with `--json` in this process."""
    output = io.StringIO()
    code: Any = None
    with contextlib.redirect_stdout(output), contextlib.redirect_stderr(io.StringIO()), warnings.catch_warnings():
        # A command relies on process exit to close its resources, but here the process continues.
        warnings.simplefilter("ignore", ResourceWarning)
        try:
            main([*arguments, "--json"])
        except SystemExit as ended:
            code = ended.code
    return Told(int(code or 0), [json.loads(line) for line in output.getvalue().splitlines()])


class Refused(Exception):
    """The error response to a call."""

    def __init__(self, method: str, error: dict[str, Any]) -> None:
        super().__init__(f"{method}: {error}")
        self.error = error


class Network:
    """The addresses of the first node."""

    def __init__(self, folder: Path, started: dict[str, Any], rpc_port: int, metrics_port: int) -> None:
        self.folder = folder
        self.started = started
        self.rpc_port = rpc_port
        self.metrics_port = metrics_port

    def fetch(self, port: int, method: str, path: str, body: bytes | None = None, headers: dict[str, str] | None = None) -> Answered:
        """Send one HTTP request and return the response. Each has its own connection, because the node closes idle ones."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=HANG_TIMEOUT_SECONDS)) as connection:
            connection.request(method, path, body, headers or {})
            response = connection.getresponse()
            return Answered(response.status, {name.lower(): value for name, value in response.getheaders()}, response.read())

    def call(self, path: str, method: str, *params: Any) -> Any:
        """Return the result of a JSON-RPC call. Raise `Refused` if the response is an error."""
        body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).encode()
        answer = json.loads(self.fetch(self.rpc_port, "POST", path, body, {"content-type": "application/json"}).body)
        if "error" in answer:
            raise Refused(method, answer["error"])
        return answer["result"]

    def command(self, *arguments: str) -> Told:
        """Run a command on this network."""
        return command(*arguments, "--data-dir", str(self.folder))


@contextlib.contextmanager
def running(folder: Path, nodes: int = 1, *flags: str, shardnet: Callable[..., Told] = command) -> Iterator[Network]:
    """Run a network with `shardnet`, by default the release that this process imports. A single node has developer controls."""
    options = make_options(nodes=nodes)
    before = os.environ.get("PYTHONPATH")
    os.environ["PYTHONPATH"] = str(Path(node.__file__).parents[1])
    ports = (("rpc", options.rpc_port), ("p2p", options.p2p_port), ("metrics", options.metrics_port))
    # Explicit values keep the story independent of the defaults.
    fixed = ["--gas-limit", "30000000", "--idle-block-time", "1"]
    fixed += [word for name, port in ports for word in (f"--{name}-port", str(port))]
    try:
        up = shardnet("up", "--nodes", str(nodes), "--detach", "--data-dir", str(folder), *fixed, *flags)
        assert up.code == 0, (up.lines, shardnet("logs", "--data-dir", str(folder)).lines)
        yield Network(folder, up.lines[-1], options.rpc_port, options.metrics_port)
    finally:
        shardnet("down", "--data-dir", str(folder))
        os.environ.pop("PYTHONPATH")
        if before is not None:
            os.environ["PYTHONPATH"] = before
