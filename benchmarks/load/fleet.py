"""Worker processes that sign and send. Signing uses every core, and sending does not share the GIL with the block watcher."""

from __future__ import annotations

import multiprocessing
import os
import signal
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from ctypes import c_bool, c_uint64
from dataclasses import dataclass
from functools import partial
from multiprocessing.connection import Connection
from multiprocessing.process import BaseProcess
from typing import Any

from benchmarks.load.sending import Pace, Sent, send_lane
from benchmarks.load.signing import Lane, Signed, sign_lane
from benchmarks.load.tenths import Part
from benchmarks.load.workload import Workload

PROCESSES_MAX = 8
HASH_BYTES = 32
STOP_TIMEOUT_SECONDS = 5.0


@dataclass(frozen=True, slots=True)
class SendCommand:
    """A command that tells a worker process to send its signed transactions, or a part of them, once."""

    urls: tuple[str, ...]
    """The JSON-RPC URL for each lane."""
    pace: Pace
    part: Part


@dataclass(frozen=True, slots=True)
class _Shared:
    """Counters in memory shared by all worker processes. Each has a single writer."""

    accepted: Any
    """Number of accepted transactions per lane."""
    mined: Any
    """Number of mined transactions per lane."""
    is_stopped: Any


def make_lanes(shards: int, connections: int) -> tuple[Lane, ...]:
    """Return the lanes of a load run, `connections` per shard. A lane is one connection that carries a fixed set of senders."""
    return tuple(Lane(shard, connection, connections) for shard in range(shards) for connection in range(connections))


class Fleet:
    """A pool of worker processes that signs a workload once and can send it repeatedly."""

    def __init__(self, workload: Workload, lanes: Sequence[Lane], batch_size: int) -> None:
        """Start the worker processes, which start signing at once. The caller must call `close`."""
        self.workload = workload
        self.lanes = tuple(lanes)
        self.batch_size = batch_size
        context = multiprocessing.get_context("spawn")
        self._shared = _Shared(context.RawArray(c_uint64, len(lanes)), context.RawArray(c_uint64, len(lanes)), context.RawValue(c_bool))
        self._workers: list[tuple[BaseProcess, Connection, tuple[int, ...]]] = []
        count = min(os.cpu_count() or 1, len(lanes), PROCESSES_MAX)
        for first in range(count):
            mine = tuple(range(first, len(lanes), count))
            ours, theirs = context.Pipe()
            arguments = (theirs, workload, {number: lanes[number] for number in mine}, batch_size, self._shared)
            process = context.Process(target=_work, args=arguments, daemon=True)
            with _without_interrupts():
                process.start()
            theirs.close()
            self._workers.append((process, ours, mine))

    def hashes(self, signed: Callable[[int], None]) -> list[list[str]]:
        """Wait until signing is done and return each lane's transaction hashes in sending order. `signed` receives progress counts."""
        found: dict[int, list[str]] = {}
        for _, pipe, mine in self._workers:
            for number in mine:
                joined = pipe.recv_bytes()
                found[number] = ["0x" + joined[at : at + HASH_BYTES].hex() for at in range(0, len(joined), HASH_BYTES)]
                signed(sum(map(len, found.values())))
        return [found[number] for number in range(len(self.lanes))]

    def start(self, urls: Sequence[str], pace: Pace, part: Part = Part.WHOLE) -> None:
        """Tell the workers to start sending, each lane to its entry in `urls`. A later part continues the counts of the earlier ones."""
        self._shared.is_stopped.value = False
        if part in (Part.WHOLE, Part.FIRST):
            for number in range(len(self.lanes)):
                self._shared.accepted[number] = 0
                self._shared.mined[number] = 0
        for _, pipe, _ in self._workers:
            pipe.send(SendCommand(tuple(urls), pace, part))

    def count_mined(self, lane: int, count: int) -> None:
        """Record that `count` more transactions of a lane were mined, which lets it send more."""
        self._shared.mined[lane] += count

    @property
    def accepted(self) -> int:
        """The number of transactions that the network has accepted so far."""
        return sum(self._shared.accepted)

    def is_done(self) -> bool:
        """Return whether all lanes have finished sending."""
        return all(pipe.poll() for _, pipe, _ in self._workers)

    def stop(self) -> tuple[list[Sent], float]:
        """Stop sending. Return each lane's result and the CPU seconds that the workers used."""
        self._shared.is_stopped.value = True
        found: dict[int, Sent] = {}
        cpu_seconds = 0.0
        for _, pipe, mine in self._workers:
            sent, seconds = pipe.recv()
            found |= dict(zip(mine, sent, strict=True))
            cpu_seconds += seconds
        return [found[number] for number in range(len(self.lanes))], cpu_seconds

    def close(self) -> None:
        """Stop the worker processes."""
        self._shared.is_stopped.value = True
        for _, pipe, _ in self._workers:
            pipe.close()
        deadline = time.monotonic() + STOP_TIMEOUT_SECONDS
        for process, _, _ in self._workers:
            process.join(max(0.0, deadline - time.monotonic()))
            process.kill()
            process.join()


@contextmanager
def _without_interrupts() -> Iterator[None]:
    """Make processes started in this block ignore Ctrl-C. They exit when their pipe is closed instead."""
    before = signal.signal(signal.SIGINT, signal.SIG_IGN)
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, before)


def _work(pipe: Connection, workload: Workload, lanes: dict[int, Lane], batch_size: int, shared: _Shared) -> None:
    """Run a worker process: sign its lanes, then send them on each command from the pipe."""
    signed = {}
    try:
        for number, lane in lanes.items():
            signed[number] = sign_lane(workload, lane, batch_size)
            pipe.send_bytes(b"".join(signed[number].hashes))
        while True:
            command: SendCommand = pipe.recv()
            cpu = time.process_time()
            with ThreadPoolExecutor(len(lanes)) as threads:
                sent = list(threads.map(partial(_send, signed, batch_size, command, shared), lanes))
            pipe.send((sent, time.process_time() - cpu))
    except (EOFError, BrokenPipeError, ConnectionResetError):
        return  # The parent has closed the pipe.


def _send(signed: dict[int, Signed], batch_size: int, command: SendCommand, shared: _Shared, lane: int) -> Sent:
    earlier = shared.accepted[lane]

    def progress(accepted: int) -> None:
        shared.accepted[lane] = earlier + accepted

    part = signed[lane].part(command.part, batch_size)
    return send_lane(
        command.urls[lane], part, command.pace, lambda: shared.mined[lane] - earlier, progress, lambda: shared.is_stopped.value
    )
