"""Sends reads to a server, measures its CPU time, and checks the results."""

from __future__ import annotations

import json
import time
from collections.abc import Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass

from benchmarks.connection import ConnectionFailed, RawConnection
from benchmarks.load.target import process_cpu_seconds
from benchmarks.reads.cases import Read
from primitives.errors import UserError
from shardnet.client.sender import poll

FETCH_HEADERS = ("connection: keep-alive", "accept: */*", "accept-language: *", "sec-fetch-mode: cors", "user-agent: node")
"""Further headers that Node.js sends. Parsing them is part of a server's cost."""
OPENING = b'{"jsonrpc":"2.0","id":0,"method":"eth_chainId","params":[]}'
"""The first request of each connection. It keeps the cost of accepting the connection out of the measurement."""
IDLE_SECONDS = 0.1
IDLE_CORES_MAX = 0.05
IDLE_TIMEOUT_SECONDS = 60.0
TICK_SECONDS = 0.01
"""The longest time for which the CPU clock of another process lags, while that process is running."""
QUOTED_BYTES_MAX = 200


@dataclass(frozen=True, slots=True)
class Server:
    """A running server with the ids of all its processes."""

    name: str
    url: str
    process_ids: Sequence[int]

    def measure(self, reads: Sequence[Read], clients: int) -> float:
        """Send the reads over `clients` connections, and return the server's CPU time per read in µs.

        Raise `UserError` if a result is wrong or missing.
        """
        bodies = [_encode(number, read) for number, read in enumerate(reads)]
        try:
            with ExitStack() as stack:
                connections = [stack.enter_context(closing(RawConnection(self.url, FETCH_HEADERS))) for _ in bodies[:clients]]
                _exchange(connections, [OPENING] * len(connections))
                self._wait_until_idle()
                before = self._cpu_seconds()
                responses = _exchange(connections, bodies)
                time.sleep(TICK_SECONDS)
                seconds = self._cpu_seconds() - before
        except (ConnectionFailed, OSError) as error:
            raise UserError(f"{self.name} did not respond to {reads[0].method} ({error}): use a machine with less load") from error
        for read, body, response in zip(reads, bodies, responses, strict=True):
            if not _is_correct(read, response):
                quoted = response[:QUOTED_BYTES_MAX].decode(errors="replace")
                raise UserError(f"{self.name} gave a wrong response, so report this as a bug: {body.decode()} got {quoted}")
        return 1e6 * seconds / len(reads)

    def _cpu_seconds(self) -> float:
        return sum(map(process_cpu_seconds, self.process_ids))

    def _wait_until_idle(self) -> None:
        """Wait until the server has finished its background work, such as finalizing a block or compacting its database."""

        def is_idle() -> bool:
            before = self._cpu_seconds()
            time.sleep(IDLE_SECONDS)
            return self._cpu_seconds() - before < IDLE_CORES_MAX * IDLE_SECONDS

        late = UserError(f"{self.name} is still busy after {IDLE_TIMEOUT_SECONDS:g} s without requests: try a lower --scale")
        poll(lambda: is_idle() or None, time.monotonic() + IDLE_TIMEOUT_SECONDS, lambda: late, 0)


def _encode(number: int, read: Read) -> bytes:
    return json.dumps({"jsonrpc": "2.0", "id": number, "method": read.method, "params": read.params}).encode()


def _exchange(connections: Sequence[RawConnection], bodies: Sequence[bytes]) -> list[bytes]:
    """Send the requests over the connections in rotation, with one pending on each. Return the responses' bodies in order."""
    for connection, body in zip(connections, bodies, strict=False):
        connection.send(body)
    responses = []
    for number in range(len(bodies)):
        connection = connections[number % len(connections)]
        responses.append(connection.receive().body)
        if (following := number + len(connections)) < len(bodies):
            connection.send(bodies[following])
    return responses


def _is_correct(read: Read, response: bytes) -> bool:
    try:
        return read.extract(json.loads(response)["result"]) == read.expected
    except (KeyError, TypeError, ValueError):
        return False
