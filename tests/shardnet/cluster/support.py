"""Networks of fake nodes on reserved ports."""

import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from node.hosting.genesis import load_genesis
from shardnet.cluster.layout import Layout, Options
from shardnet.cluster.status import StatusPoller
from tests.e2e.harness import with_reserved_ports
from tests.shardnet.dev.support import wait_until

FAKE = Path(__file__).parent / "fake_node.py"
Start = Callable[[Layout, int], subprocess.Popen[bytes]]


def reserved_options(nodes: int, **changes: Any) -> Options:
    """Return the default options with reserved ports."""
    return with_reserved_ports(Options(nodes=nodes, **changes))


def make_start(options: Options, behaviours: dict[int, str]) -> Start:
    def start(layout: Layout, index: int) -> subprocess.Popen[bytes]:
        layout.node(index).mkdir(parents=True, exist_ok=True)
        root = "0x" + load_genesis(layout.genesis).root.hex() if layout.genesis.exists() else ""
        command = [sys.executable, str(FAKE), str(options.rpc_port_of(index)), str(options.shards), behaviours.get(index, "serves"), root]
        with layout.log(index).open("ab") as log:
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    return start


@contextmanager
def running_node(layout: Layout, options: Options, index: int = 0, behaviour: str = "serves") -> Iterator[subprocess.Popen[bytes]]:
    """Start a fake node, and yield its process once it responds."""
    with make_start(options, {index: behaviour})(layout, index) as process, closing(StatusPoller(options)) as poller:
        try:
            wait_until(f"a response of node {index}", lambda: poller.poll(index), process)
            yield process
        finally:
            process.kill()
