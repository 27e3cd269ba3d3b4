"""Formats and writes records in a thread, so that the chains never wait for ABI files or for the terminal."""

from __future__ import annotations

import logging
import os
import select
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import closing
from functools import cache
from typing import Any

from node.monitoring.logs import TextFormatter
from primitives.errors import UserError
from primitives.evm.proxies import may_be_proxy
from shardnet.client.abis import Abis
from shardnet.client.abis.proxies import ContractFinder
from shardnet.client.abis.sources import source_map
from shardnet.client.calls import CALL_TRACER, REVERTED
from shardnet.client.format import counted
from shardnet.client.rpc import Client, ShardClient
from shardnet.client.traces.places import add_lines, revert_path
from shardnet.dev.output.lines import format_record
from shardnet.dev.output.records import RECORD_BYTES, Record

QUEUE_BYTES_MAX = 16 * 1024 * 1024
"""Maximum size of the records that wait to be written. Further ones are dropped (`output_queue_bytes_max`)."""
BATCH_SECONDS = 0.05
"""Time for which records are collected before a write. The thread would otherwise compete with every response for the interpreter."""
CLOSE_TIMEOUT_SECONDS = 1.0
"""Time that a shutdown waits for the terminal to take the last records."""
REQUEST_TIMEOUT_SECONDS = 5.0
BATCH_SECONDS_MAX = 2.0
"""Time after which a batch of records gets no further source lines, so that a flood of reverts does not hold up the output."""
CALLS_CACHED_MAX = 1024
"""Number of recent cross-shard calls that are cached to decode their callbacks. Return values of older ones appear in hex."""


class Printer:
    """Writes records to a file descriptor. After a failed write, as to a closed pipe, it discards all further records."""

    def __init__(self, descriptor: int, current_abis: Callable[[], Abis], encoding: str = "utf-8", *, is_paused: bool = False) -> None:
        """Start the thread. With `is_paused`, records stay in the queue until `resume` or `close`."""
        self.on_drop: Callable[[str], None] = lambda limit: None
        """Called with the limit's name for each dropped record, on any thread."""
        self.url: str | None = None
        """The URL of the network, once it serves requests. Traces from there give the source lines of reverts."""
        self._descriptor = descriptor
        self._current_abis = current_abis
        self._encoding = encoding
        self._lock = threading.Lock()
        self._has_work = threading.Event()
        self._closing = threading.Event()
        self._may_write = threading.Event()
        if not is_paused:
            self.resume()
        self._queue: list[Record | str] = []
        self._queued_bytes = 0
        self._dropped = 0
        self._calls: dict[bytes, Record] = {}
        self._problems: tuple[str, ...] = ()
        self._new_problems: list[str] = []
        self._thread = threading.Thread(target=self._run, name="output", daemon=True)
        self._thread.start()

    def add(self, records: Sequence[Record | str]) -> None:
        """Queue execution records or ready-made text lines for printing, without blocking. Thread-safe."""
        if self._closing.is_set():
            return
        with self._lock:
            for record in records:
                if self._queued_bytes < QUEUE_BYTES_MAX:
                    self._queue.append(record)
                    self._queued_bytes += RECORD_BYTES + len(record) if isinstance(record, str) else record.size_bytes
                else:
                    self._dropped += 1
                    self.on_drop("output_queue_bytes_max")
        if not self._has_work.is_set():
            self._has_work.set()

    def resume(self) -> None:
        """Let a paused printer write."""
        self._may_write.set()

    def close(self) -> None:
        """Write the queued records and stop. Give up after `CLOSE_TIMEOUT_SECONDS`."""
        self._closing.set()
        self._has_work.set()
        self.resume()
        self._thread.join(CLOSE_TIMEOUT_SECONDS)

    def _run(self) -> None:
        self._may_write.wait()
        is_last = False
        while not is_last:
            self._has_work.wait()
            self._closing.wait(BATCH_SECONDS)
            self._has_work.clear()
            is_last = self._closing.is_set()
            with self._lock:
                records = self._queue
                dropped = self._dropped
                self._queue = []
                self._queued_bytes = 0
                self._dropped = 0
            try:
                self._write(self._format(records, dropped))
            except OSError:
                self._closing.set()
                return

    def _format(self, records: Sequence[Record | str], dropped: int) -> str:
        abis = cache(self._abis)
        failed = [record for record in records if isinstance(record, Record) and record.error]
        if failed and self.url is not None and not self._closing.is_set():
            add_revert_lines(failed, abis(), self.url)
        parts = [record if isinstance(record, str) else self._format_record(record, abis) for record in records]
        if dropped:
            parts.append(f"warning: the output was read too slowly, so it lacks {counted(dropped, 'records')} here\n")
        problems = self._new_problems
        self._new_problems = []
        return "".join([*(f"warning: {problem}\n" for problem in problems), *parts])

    def _format_record(self, record: Record, abis: Callable[[], Abis]) -> str:
        if record.has_callback:
            self._calls.pop(record.hash, None)  # An id is used again after a revert to a snapshot.
            self._calls[record.hash] = Record(
                to=record.to, data=record.data, code=record.code, implementation_code=record.implementation_code
            )
            if len(self._calls) > CALLS_CACHED_MAX:
                del self._calls[next(iter(self._calls))]
        return format_record(record, abis, self._calls)

    def _abis(self) -> Abis:
        """Return the project's current ABIs, and report any new problem with the ABI files."""
        abis = self._current_abis()
        if abis.problems != self._problems:
            self._new_problems += [problem for problem in abis.problems if problem not in self._problems]
            self._problems = abis.problems
        return abis

    def _write(self, text: str) -> None:
        # Python's own stream has a lock. A write that blocks while holding it would block the log, and the exit.
        data = memoryview(text.encode(self._encoding, "replace"))
        while data:
            try:
                data = data[os.write(self._descriptor, data) :]
            except BlockingIOError:  # Node.js makes the pipes that it shares non-blocking.
                select.select((), (self._descriptor,), ())


class PrintedLog(logging.Handler):
    """Passes warnings and errors to a `Printer`. Python's default handler would block the event loop on a full pipe."""

    def __init__(self, printer: Printer) -> None:
        super().__init__(logging.WARNING)
        self.setFormatter(TextFormatter())
        self._printer = printer

    def emit(self, record: logging.LogRecord) -> None:
        self._printer.add((self.format(record) + "\n",))


def add_revert_lines(records: list[Record], abis: Abis, url: str) -> None:
    """Set `revert_lines` in each reverted record that has a source map. `url` is the node to trace with."""
    deadline = time.monotonic() + BATCH_SECONDS_MAX
    for record in records:
        if record.error == REVERTED and time.monotonic() < deadline and _may_have_source(record, abis):
            try:
                with closing(Client(url, REQUEST_TIMEOUT_SECONDS)) as client:
                    record.revert_lines = _lines(record, abis, ShardClient(client, record.shard))
            except UserError:  # A revert to a snapshot has removed the block, or the network is stopping.
                continue


def _may_have_source(record: Record, abis: Abis) -> bool:
    contracts = (abis.identify(b"", code) for code in (record.code, record.implementation_code))
    if any(each and source_map(each) for each in contracts):
        return True
    # A record lacks the implementation of a beacon proxy or a Safe, because only a call finds it. The trace has it.
    return bool(abis.contracts) and may_be_proxy(record.implementation_code or record.code)


def _lines(record: Record, abis: Abis, rpc: ShardClient) -> list[str]:
    def trace(options: dict[str, Any]) -> Any:
        if record.block is not None:
            return rpc.call("debug_traceTransaction", "0x" + record.hash.hex(), options)
        call = {"from": record.sender, "to": record.to or b"", "data": record.data}
        fields = {name: "0x" + value.hex() for name, value in call.items()} | {"value": hex(record.value)}
        if record.gas_limit is not None:
            fields["gas"] = hex(record.gas_limit)
        return rpc.call("debug_traceCall", fields, "latest", options)

    frame = trace(CALL_TRACER)
    # The state may have changed since a client's call, which may then fail differently.
    if frame.get("error") != REVERTED or (frame.get("output") or "0x") != "0x" + record.revert_data.hex():
        return []
    add_lines(frame, ContractFinder(rpc, abis, "latest" if record.block is None else hex(record.block)).contract, trace)
    return [line for each in reversed(revert_path(frame)) for line in each.get("lines", ())]
