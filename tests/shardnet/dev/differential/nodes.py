"""Starts anvil, Hardhat's node and `dev` on free ports, and sends JSON-RPC requests to them."""

import json
import os
import re
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from tests.waiting import HANG_TIMEOUT_SECONDS

ROOT = Path(__file__).parents[4]
CHAIN_ID = 31337
REQUEST_TIMEOUT_SECONDS = 45
ANVIL, HARDHAT, OTHER = "anvil", "hardhat", "other"
"""The dialects: `shardnet-anvil`, `dev` with Hardhat as its client, and `dev` with any other client."""
_HARDHAT_MODULES = ROOT / "docs" / "wallets" / "hardhat3" / "node_modules"
_HARDHAT_CONFIG = 'export default { networks: { node: { type: "edr-simulated", accounts: { count: 10 } } } };'
_HARDHAT_2_MODULES = ROOT / "docs" / "wallets" / "hardhat" / "node_modules"
_HARDHAT_2_CONFIG = "module.exports = { networks: { hardhat: { accounts: { count: 10 }, gas: 16000000 } } };"
_DEV = [sys.executable, "-m", "shardnet", "dev", "--port", "0", "--json", "--quiet", "--shards", "1", "--chain-id-base", str(CHAIN_ID)]
DEV_AS_ANVIL = [sys.executable, "-c", "from shardnet.cli.main import anvil; anvil()", "--port", "0", "--silent"]
_ADDRESS = r"(?m)^(?!Endpoint).*?127\.0\.0\.1:(\d+)\D"
"""Finds a node's own port in its output. A forking anvil first prints its provider's."""


class Node:
    """A node's process and a connection to it."""

    def __init__(self, command: list[str], folder: Path) -> None:
        self._command, self._folder = command, folder
        self._start()

    def restart(self, *options: str) -> None:
        """Start the node again, with `options` added to its command."""
        self.close()
        self._start(*options)

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self._port()}"

    def _start(self, *options: str) -> None:
        self.base: str | None = None
        """Id of a snapshot of genesis."""
        self._log = self._folder / f"{id(self)}.log"
        with self._log.open("wb") as log:
            self._process = subprocess.Popen([*self._command, *options], cwd=self._folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self._connection: HTTPConnection | None = None

    def close(self) -> None:
        if self._connection is not None:
            self._connection.close()
        self._process.kill()
        self._process.wait()

    def request(self, method: str, params: list[Any], agent: str = "") -> dict[str, Any]:
        """Return the whole response to a request. `agent` is the client's `User-Agent`."""
        return self.post({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}, agent)

    def post(self, request: Any, agent: str = "") -> Any:
        """Send a request or a batch, and return the decoded response."""
        if self._connection is None:
            port = self._port()
            self._connection = HTTPConnection("127.0.0.1", port, timeout=REQUEST_TIMEOUT_SECONDS)  # expires: a peer can hang
        body = json.dumps(request)
        self._connection.request("POST", "/", body.encode(), {"content-type": "application/json", "user-agent": agent})
        return json.load(self._connection.getresponse())

    def disconnect(self) -> None:
        """Close the connection, which the node might otherwise close while it is idle. The next request opens it again."""
        if self._connection is not None:
            self._connection.close()

    def _port(self) -> int:
        deadline = time.monotonic() + HANG_TIMEOUT_SECONDS
        while not (found := re.search(_ADDRESS, text := self._log.read_text(errors="replace"))):
            assert self._process.poll() is None, f"{self._command[0]} has exited: {text}"
            assert time.monotonic() < deadline, f"{self._command[0]} does not start: {text}"
            time.sleep(0.01)
        return int(found[1])


def _anvil() -> Path | None:
    """Return the path of anvil's own executable. npm's wrapper would start Node for every sequence."""
    return next((ROOT / "node_modules" / "@foundry-rs").glob("anvil-*/bin/anvil"), None)


def anvil_command(folder: Path) -> list[str]:
    return [str(_anvil()), "--port", "0", "--hardfork", "osaka", "--steps-tracing", "--cache-path", str(folder)]


def missing() -> str | None:
    """Return the name of a peer that is not installed, or None."""
    return next((name for name, program in programs().items() if program is None), None)


def programs() -> dict[str, Path | None]:
    """Return the file that implements each peer's JSON-RPC methods, or None if the peer is not installed."""
    engine = "@nomicfoundation/edr*/edr.*.node"
    return {
        "anvil": _anvil(),
        "Hardhat 3": next(_HARDHAT_MODULES.glob(engine), None),
        "Hardhat 2": next(_HARDHAT_2_MODULES.glob(engine), None),
    }


def _hardhat_command(script: str) -> list[str]:
    node = shutil.which("node", path=f"{ROOT / '.venv' / 'node22' / 'bin'}{os.pathsep}{os.environ['PATH']}")
    return [str(node), f"node_modules/hardhat/{script}", "node", "--hostname", "127.0.0.1", "--port", "0"]


@contextmanager
def running_hardhat_2() -> Iterator[Node]:
    """Start Hardhat 2's node, and yield it."""
    with TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "node_modules").symlink_to(_HARDHAT_2_MODULES)
        (folder / "package.json").write_text("{}")
        (folder / "hardhat.config.js").write_text(_HARDHAT_2_CONFIG)
        with closing(Node(_hardhat_command("internal/cli/cli.js"), folder)) as node:
            yield node


@contextmanager
def running_nodes() -> Iterator[tuple[dict[str, Node], dict[str, Node]]]:
    """Start all nodes. Yield the peers and the `dev` nodes, each by dialect."""
    with TemporaryDirectory() as name, ExitStack() as stack:
        folder = Path(name)
        (folder / "node_modules").symlink_to(_HARDHAT_MODULES)
        (folder / "package.json").write_text('{"type": "module"}')
        (folder / "hardhat.config.js").write_text(_HARDHAT_CONFIG)
        hardhat = _hardhat_command("dist/src/cli.js")
        anvil = anvil_command(folder)
        nodes = [stack.enter_context(closing(Node(command, folder))) for command in (anvil, hardhat, DEV_AS_ANVIL, _DEV)]
        yield {ANVIL: nodes[0], HARDHAT: nodes[1]}, {ANVIL: nodes[2], HARDHAT: nodes[3], OTHER: nodes[3]}
