"""Private networks for node processes: one namespace per node, connected by bridges in another namespace.

The namespaces are unnamed. Each lives only as long as a process or open file refers to it, so none outlasts a test.
"""

from __future__ import annotations

import ctypes
import os
import socket
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

import pytest

from tests.needs import need_linux, need_program

CLONE_NEWNET = 0x40000000
PREFIX = "10.88.0"
HEAR_SECONDS_MAX = 1.0
WITHOUT_PRIVILEGE = (
    "no network namespace can be made ({}): run these tests as root, or in a container with --cap-add NET_ADMIN --cap-add SYS_ADMIN"
)
_LIBC = ctypes.CDLL(None, use_errno=True)


def address_of(node: int) -> str:
    return f"{PREFIX}.{node + 1}"


def _mac_of(node: int) -> str:
    return f"02:88:00:00:00:{node + 1:02x}"


NOWHERE = "02:88:00:00:ff:ff"
"""A MAC address that is on no bridge."""


class Namespace:
    """An empty network with a loopback interface."""

    def __init__(self) -> None:
        need_linux("a network namespace")
        need_program(("ip",), "iproute2", "")
        before = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        try:
            if _LIBC.unshare(CLONE_NEWNET):
                pytest.skip(WITHOUT_PRIVILEGE.format(os.strerror(ctypes.get_errno())))
            self.file = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
            _enter(before)
        finally:
            os.close(before)
        self.ip("link set lo up")

    @contextmanager
    def inside(self) -> Iterator[None]:
        """Enter this network namespace for the sockets and processes that this thread creates."""
        before = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        try:
            _enter(self.file)
            yield
        finally:
            _enter(before)
            os.close(before)

    def ip(self, command: str) -> None:
        self.run(f"ip {command}")

    def run(self, command: str) -> str:
        """Run a command in this namespace, and return its output."""
        with self.inside():
            result = subprocess.run(command.split(), capture_output=True, text=True, check=False)
        assert result.returncode == 0, f"{command}: {result.stderr}"
        return result.stdout

    @property
    def path(self) -> str:
        """Return the path that identifies this namespace to the `ip` command."""
        return f"/proc/{os.getpid()}/fd/{self.file}"

    def close(self) -> None:
        os.close(self.file)


def _enter(file: int) -> None:
    if _LIBC.setns(file, CLONE_NEWNET):
        pytest.skip(WITHOUT_PRIVILEGE.format(os.strerror(ctypes.get_errno())))


class Bridged:
    """One namespace per node, each attached to a bridge in a separate namespace. Initially all share the first bridge."""

    def __init__(self, nodes: int) -> None:
        self.nodes = [Namespace() for _ in range(nodes)]
        self._switch = Namespace()
        for bridge in range(nodes):
            # no spanning tree and no learning delay: a port forwards at once
            self._switch.ip(f"link add bridge{bridge} type bridge forward_delay 0 ageing_time 0")
            self._switch.ip(f"link set bridge{bridge} up")
        for node, namespace in enumerate(self.nodes):
            self._switch.ip(f"link add port{node} type veth peer name eth0 address {_mac_of(node)} netns {namespace.path}")
            self._switch.ip(f"link set port{node} master bridge0 up")
            namespace.ip(f"address add {address_of(node)}/24 dev eth0")
            namespace.ip("link set eth0 up")

    def part(self, *groups: Sequence[int]) -> None:
        """Partition the network by moving each group to its own bridge. The nodes get no notification."""
        for bridge, group in enumerate(groups):
            for node in group:
                self._switch.ip(f"link set port{node} master bridge{bridge}")

    def heal(self) -> None:
        self.part(range(len(self.nodes)))

    def hears(self, listener: int, speaker: int) -> bool:
        """Return whether a packet from `speaker` reaches `listener`."""
        with self.nodes[listener].inside():
            ear = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        with self.nodes[speaker].inside():
            mouth = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        with ear, mouth:
            ear.bind((address_of(listener), 0))
            ear.settimeout(HEAR_SECONDS_MAX)  # expires: the packet may be dropped
            try:
                mouth.sendto(b"?", ear.getsockname())
                return ear.recv(1) == b"?"
            except OSError:
                return False

    def deafen(self, listener: int, speaker: int) -> None:
        """Drop packets from `speaker` to `listener`, but not in the other direction."""
        self.nodes[speaker].ip(f"neigh replace {address_of(listener)} lladdr {NOWHERE} dev eth0 nud permanent")

    def undeafen(self, listener: int, speaker: int) -> None:
        self.nodes[speaker].ip(f"neigh replace {address_of(listener)} lladdr {_mac_of(listener)} dev eth0 nud reachable")

    def close(self) -> None:
        for namespace in [*self.nodes, self._switch]:
            namespace.close()
