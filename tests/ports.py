"""TCP ports for the servers that tests start, reserved against other users of the machine.

A port is reserved by a socket that is bound to it but does not listen. The socket binds without SO_REUSEADDR, which fails if any other
socket has the port. So two test processes never reserve the same port. The socket then sets SO_REUSEADDR, which on Linux lets a server
with the same option listen there. Nodes set that option.

While a port is reserved, connections to it are refused unless a server listens. The kernel gives it to no other socket, and a plain `bind`
fails. This also holds while the test's server is stopped. Only a program that names the port and sets SO_REUSEADDR can take it. So the
ports come from a range that the project's other tools do not use.

On macOS, a server cannot share its port with such a socket. There a UDP socket with the same number holds the reservation. It keeps
other tests away, but not other programs.

A test that binds a port of this range without reserving it collides with another worker only now and then. `forbid_unreserved_ports`
makes it fail in every run. It sees the sockets of the test process, but not those of child processes.
"""

import atexit
import errno
import platform
import socket
import sys
from collections import deque
from collections.abc import Iterable
from contextlib import ExitStack
from typing import Any

PORTS = range(44_000, 49_152) if platform.system() == "Darwin" else range(61_000, 65_536)
"""Ports outside the system's ephemeral range. Benchmarks, examples and scripts choose lower ones."""
RESERVED_MAX = 160
"""Number of ports that one process holds. Later reservations release the oldest ones, whose tests have finished by then."""
CAN_SHARE_PORTS = sys.platform == "linux"

_holders: deque[socket.socket] = deque()
_unchecked_bind = socket.SocketType.bind


class UnreservedPort(BaseException):
    """A test bound a port that it had not reserved. This is no `Exception`, so the product's error handling cannot hide it."""


def forbid_unreserved_ports() -> None:
    """Make `bind` raise `UnreservedPort` in this process for each port of `PORTS` that the process does not hold."""

    def bind(self: socket.socket, address: Any) -> None:
        is_in_range = isinstance(address, tuple) and address[1] in PORTS
        if is_in_range and all(holder.getsockname()[1] != address[1] for holder in list(_holders)):
            raise UnreservedPort(f"port {address[1]} is not reserved: reserve the ports of every node and shard that the test starts")
        _unchecked_bind(self, address)

    socket.socket.bind = bind  # type: ignore[method-assign, assignment]


def reserve_port() -> int:
    """Reserve one port and return it."""
    return reserve_ports([0])


def reserve_ports(offsets: Iterable[int]) -> int:
    """Reserve the ports at `offsets` from a base port. Return the base port."""
    wanted = sorted(set(offsets))
    assert len(wanted) <= RESERVED_MAX, f"cannot reserve {len(wanted)} ports at once: raise RESERVED_MAX"
    for base in range(PORTS.start, PORTS.stop - wanted[-1]):
        try:
            _holders.extend(_hold(base + offset for offset in wanted))
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
            continue
        _release_oldest(RESERVED_MAX)
        return base
    raise AssertionError(f"no free ports from {PORTS.start} to {PORTS[-1]}: stop the programs that use them")


def is_free(port: int) -> bool:
    """Return whether a node could listen on `port`. A reserved port is free until a server listens on it."""
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            _unchecked_bind(probe, ("127.0.0.1", port))
        except OSError:
            return False
    return True


def _hold(ports: Iterable[int]) -> list[socket.socket]:
    """Return a bound socket for each port. Raise `OSError` and hold none if a port is taken."""
    holders = []
    with ExitStack() as cleanup:
        for port in ports:
            holder = cleanup.enter_context(socket.socket(type=socket.SOCK_STREAM if CAN_SHARE_PORTS else socket.SOCK_DGRAM))
            _unchecked_bind(holder, ("", port))
            if CAN_SHARE_PORTS:
                holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            else:
                with socket.socket() as probe:
                    _unchecked_bind(probe, ("", port))
            holders.append(holder)
        cleanup.pop_all()
    return holders


def _release_oldest(remaining: int) -> None:
    while len(_holders) > remaining:
        _holders.popleft().close()


atexit.register(_release_oldest, 0)
