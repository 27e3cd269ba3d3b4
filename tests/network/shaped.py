"""Slow, distant and lossy links: `tbf` limits each node's rate in both directions, `wirefilter` delays packets, and nftables drops some."""

from __future__ import annotations

import os
import re
import signal
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass

from tests.e2e.harness import wait_for
from tests.needs import need_program
from tests.network.harness import Reaper
from tests.network.namespaces import Namespace, address_of

QUEUE_MS = 200
"""A link drops the packets that would wait longer than this."""


@dataclass(frozen=True)
class Shaped:
    """One namespace per node, each with its own link to a common bridge."""

    nodes: list[Namespace]

    def lost_packets(self) -> int:
        """Return the number of packets that nftables has dropped."""
        return sum(int(count) for node in self.nodes for count in re.findall(r"packets (\d+)", node.run("nft list ruleset")))


@contextmanager
def shaped(nodes: int, bits_per_second: int, round_trip_ms: int, loss_percent: int) -> Iterator[Shaped]:
    """Yield a network in which each pair of nodes has this round trip, and this loss in each direction."""
    with ExitStack() as stack:
        switch = stack.enter_context(closing(Namespace()))
        for program, package in (("tc", "iproute2"), ("nft", "nftables"), ("wirefilter", "vde-wirefilter"), ("vde_plug", "vdeplug")):
            need_program((program,), package, "")
        switch.ip("link add bridge0 up type bridge forward_delay 0")
        fabric = Shaped([stack.enter_context(closing(Namespace())) for _ in range(nodes)])
        for node, namespace in enumerate(fabric.nodes):
            # A round trip crosses the wires of two nodes, twice each.
            stack.enter_context(_wire(switch, f"port{node}", f"end{node}", round_trip_ms / 4))
            switch.ip(f"link set port{node} master bridge0 up")
            switch.ip(f"link set end{node} netns {namespace.path}")
            namespace.ip(f"address add {address_of(node)}/24 dev end{node}")
            namespace.ip(f"link set end{node} up")
            for side, device in ((switch, f"port{node}"), (namespace, f"end{node}")):
                side.run(f"tc qdisc add dev {device} root tbf rate {bits_per_second}bit burst 4kb latency {QUEUE_MS}ms")
            # The receiver drops, because a sender's TCP would notice a local drop at once.
            namespace.run("nft add table ip loss")
            namespace.run("nft add chain ip loss arrivals { type filter hook input priority 0 ; }")
            namespace.run(f"nft add rule ip loss arrivals iifname end{node} numgen random mod 100 < {loss_percent} counter drop")
        yield fabric


@contextmanager
def _wire(namespace: Namespace, left: str, right: str, delay_ms: float) -> Iterator[None]:
    """Create two devices, and carry packets between them."""
    with namespace.inside():
        command = f"dpipe --nowrapproc vde_plug tap://{left} = wirefilter -d {delay_ms} = vde_plug tap://{right}"
        process = subprocess.Popen(command.split(), stdin=subprocess.DEVNULL, process_group=0)
    with closing(Reaper()) as reaper, process:
        try:
            reaper.on_crash("kill", process.pid)
            wait_for(f"devices of `{command}`", lambda: all(device in namespace.run("ip link") for device in (left, right)))
            yield
        finally:
            os.killpg(process.pid, signal.SIGKILL)
