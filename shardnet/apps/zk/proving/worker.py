"""The prover process. It reads requests as JSON lines, and responds to each with progress reports and a result or error."""

from __future__ import annotations

import os
import queue
import resource
import sys
import threading
import time
from functools import cache
from pathlib import Path

import msgspec

from shardnet.apps.zk.proving import groth16
from shardnet.apps.zk.proving.key_file import UnusableKey, key_path, read_key, write_key
from shardnet.apps.zk.rules.batch import Batch
from shardnet.apps.zk.rules.circuit import shape_of, trace_of


class Request(msgspec.Struct):
    """A request to the prover process: to run the trusted setup, to prove a batch, or (if empty) to load the proving key."""

    is_setup: bool = False
    batch: Batch | None = None
    is_lie: bool = False


class Report(msgspec.Struct):
    """A progress update or result from the prover. A result holds a verifying key or a proof, plus CPU time and peak memory."""

    share: float = 1.0
    result: list[bytes] | None = None
    key_error: str = ""
    cpu_seconds: float = 0.0
    peak_bytes: int = 0


def _send(report: Report) -> None:
    try:
        sys.stdout.buffer.write(msgspec.json.encode(report) + b"\n")
        sys.stdout.buffer.flush()
    except BrokenPipeError:
        os._exit(0)


def _progress(share: float) -> None:
    _send(Report(share))


@cache
def _load(folder: Path, slots: int, version: int) -> groth16.LoadedKey:
    return groth16.LoadedKey(read_key(folder, slots, version))


def _serve(folder: Path, slots: int, version: int, request: Request) -> list[bytes]:
    if request.is_setup:
        if not os.path.exists(key_path(folder, slots, version)):
            _progress(0)
            write_key(folder, slots, groth16.setup(shape_of(slots, version), _progress), version)
            _progress(1)
        return []
    key = _load(folder, slots, version)
    if request.batch is None:
        return key.verifying
    _progress(0)
    trace = trace_of(request.batch)
    assert request.is_lie or not trace.broken(), f"the batch breaks constraints: {trace.broken()}"
    proof = key.prove(trace, _progress)
    assert request.is_lie or groth16.verify(key.verifying, request.batch.inputs(), proof), "the proof is invalid"
    _progress(1)
    return [proof]


def _read_requests(lines: queue.SimpleQueue[bytes]) -> None:
    """Queue the lines of standard input, and exit when the input closes. The worker thus ends with its parent, even during a proof."""
    with open(sys.stdin.fileno(), "rb", closefd=False) as requests:
        for line in requests:
            if line.endswith(b"\n"):
                lines.put(line)
    os._exit(0)


def main(folder: Path, slots: int, version: int) -> None:
    """Serve requests until the input closes."""
    lines: queue.SimpleQueue[bytes] = queue.SimpleQueue()
    threading.Thread(target=_read_requests, args=(lines,), daemon=True).start()
    while True:
        request = msgspec.json.decode(lines.get(), type=Request)
        start = time.process_time()
        try:
            result = _serve(folder, slots, version, request)
        except UnusableKey as error:
            _send(Report(key_error=str(error)))
        else:
            peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)
            _send(Report(result=result, cpu_seconds=time.process_time() - start, peak_bytes=peak))


if __name__ == "__main__":
    main(Path(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3]))
