"""Two nodes on a link with a bandwidth. The link drives the idle clock, so minutes pass in a moment.

The connection moves to Unix sockets after its handshake. Unlike TCP, they have no timers, which would run in real time.
"""

import socket
from contextlib import ExitStack, asynccontextmanager, suppress
from dataclasses import replace

import trio
import trio.testing

from p2p.network import SlowTransfer
from tests.idle_clock import stall
from tests.p2p.adapter.harness import PATIENT, connected_pair, connections_of

TICK_SECONDS = 0.05
SOCKET_BUFFER_BYTES = 8 * 1024
RATE = 20_000
"""Bytes per second: about one peer's share of 1 Mbit/s in a committee of seven."""


class Line:
    """One direction of a link. `buffer_bytes` models a proxy, which takes data long before it delivers it."""

    def __init__(self, source, target, rate, buffer_bytes):
        self._source = source
        self._target = target
        self._buffer_bytes = buffer_bytes
        self._held = bytearray()
        self.rate = rate
        self.carried_bytes = 0

    def tick(self):
        size = int(self.rate * TICK_SECONDS)
        with suppress(OSError):
            self._held += self._source.recv(max(0, self._buffer_bytes + size - len(self._held)))
        with suppress(OSError):
            sent = self._target.send(self._held[:size])
            del self._held[:sent]
            self.carried_bytes += sent


async def _carry(*lines):
    while True:
        await trio.testing.wait_all_tasks_blocked()
        stall(TICK_SECONDS)
        for line in lines:
            line.tick()


def _reroute(channel, stack):
    """Give a channel a Unix socket, and return the other end."""
    near, far = socket.socketpair()
    for end in (near, far):
        end.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, SOCKET_BUFFER_BYTES)
        end.setblocking(False)
    with socket.socket(fileno=socket.dup(channel._socket.fileno())) as old:
        old.send(b"!")  # The peer's reader wakes, and then waits for its new socket.
    channel._socket = stack.enter_context(trio.socket.from_stdlib_socket(near))
    return stack.enter_context(far)


def _has_read_all(reader, writer):
    return reader._noise.noise_protocol.cipher_state_decrypt.n == writer._noise.noise_protocol.cipher_state_encrypt.n


@asynccontextmanager
async def slow_pair(folder, *, rate=RATE, buffer_bytes=0, **options):
    """Yield two nodes with the default timeouts. Each one's `line` carries the data that it sends."""
    settings = replace(PATIENT, redial_seconds=0.01)
    async with connected_pair(folder, settings=settings, **options) as (node, peer, _), trio.open_nursery() as nursery:
        one, other = (connections_of(each)[0].muxed_conn._channel for each in (node, peer))
        while not (_has_read_all(one, other) and _has_read_all(other, one)):
            await trio.testing.wait_all_tasks_blocked()
        with ExitStack() as stack:
            left, right = (_reroute(channel, stack) for channel in (one, other))
            node.line = Line(left, right, rate, buffer_bytes)
            peer.line = Line(right, left, rate, buffer_bytes)
            nursery.start_soon(_carry, node.line, peer.line)
            yield node, peer
            nursery.cancel_scope.cancel()


def slow_events(node):
    return node.received.count(SlowTransfer())
