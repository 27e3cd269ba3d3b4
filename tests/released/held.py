"""A node's responses while an injected fault holds a cross-shard message."""

from __future__ import annotations

import contextlib
import json
import signal
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

from tests.e2e.harness import wait_for
from tests.released import steady
from tests.released.devnet import Network, Told
from tests.released.outputs import describe_one
from tests.released.shapes import shape_of
from tests.released.story import Story
from tests.waiting import HANG_TIMEOUT_SECONDS

HELD = ("fault", "hold", "--channel", "0:1", "--for", "10m", "--json")


def describe(story: Story) -> dict[str, Any]:
    """Return the fields of the responses that describe the message, the fault and the missing receipts."""
    network = story.network
    lines: list[Any] = []
    with _fault(network, lines) as process:
        wait_for("the fault", lambda: _has_fault(network, process))
        story.transfer("held", wait=False)
        wait_for("a message that is missed", lambda: _health(network)["waiting"] or None)
        calls = {
            "shard_getPendingReceipts": ("0x0", "0x1"),
            "shard_getSupply": (),
            "shard_getCrossShardTransaction": (story.hashes["held"],),
        }
        told = {name: shape_of([network.call("/shard/0", name, *params)]) for name, params in calls.items()}
        told["GET /health"] = shape_of([json.loads(steady.health(network, network.metrics_port).body)])
        told["status"] = describe_one(steady.status(network))
    return told | {"fault": describe_one(Told(0, lines))}


def _health(network: Network) -> Any:
    return json.loads(network.fetch(network.metrics_port, "GET", "/health").body)


def _has_fault(network: Network, process: subprocess.Popen[str]) -> bool:
    assert process.poll() is None, f"shardnet fault exited with {process.returncode}"
    return bool(_health(network)["faults"])


@contextlib.contextmanager
def _fault(network: Network, lines: list[Any]) -> Iterator[subprocess.Popen[str]]:
    """Run the command that holds messages, and stop it as Ctrl-C would. Append its output to `lines`."""
    command = [sys.executable, "-m", "shardnet", *HELD, "--data-dir", str(network.folder)]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    try:
        yield process
    finally:
        process.send_signal(signal.SIGINT)
        output, _ = process.communicate(timeout=HANG_TIMEOUT_SECONDS)
        lines += [json.loads(line) for line in output.splitlines()]
