"""The process of one job. It reads a `Task` from standard input, and writes an `Outcome`. It must have a session of its own."""

from __future__ import annotations

import contextlib
import math
import os
import resource
import signal
import sys
from pathlib import Path

import msgspec

from node.verification.building import verify
from node.verification.limits import MIB, RECORD_BYTES_MAX, JobLimits
from node.verification.messages import Outcome, Task, VerificationError
from node.verification.running import Runner

_SPARE_MEMORY_BYTES = 1024 * MIB
_SPARE_PROCESSOR_SECONDS = 30


def main() -> None:
    """Run one job. Kill its compiler and exit if the node stops or has died."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    task = msgspec.msgpack.decode(sys.stdin.buffer.read(), type=Task)
    _lower_priority(task.limits.niceness)
    _set_hard_limits(task.limits)

    def exit_if_orphaned() -> None:
        if os.getppid() != task.node_pid:
            sys.exit(1)

    try:
        record = msgspec.json.encode(verify(task.submission, Runner(task.limits, exit_if_orphaned)))
        if len(record) > RECORD_BYTES_MAX:
            raise VerificationError(f"the record is over {RECORD_BYTES_MAX} bytes: submit smaller sources", "verified_record_bytes_max")
        outcome = Outcome(record=record)
    except VerificationError as error:
        outcome = Outcome(error=str(error), limit=error.limit)
    sys.stdout.buffer.write(msgspec.msgpack.encode(outcome))


def _lower_priority(niceness: int) -> None:
    """Let other processes go first, and make Linux kill this one first when memory runs out. The compiler inherits both."""
    os.nice(niceness)
    # Linux may share processors among sessions, and then a session has its own niceness.
    for name, value in (("autogroup", niceness), ("oom_score_adj", 1000)):
        with contextlib.suppress(OSError):
            Path("/proc/self", name).write_text(str(value), encoding="utf-8")


def _set_hard_limits(limits: JobLimits) -> None:
    """Let the kernel stop a process that `Runner` does not stop in time. WebAssembly cannot run with a limited address space."""
    values = {
        resource.RLIMIT_CORE: 0,
        resource.RLIMIT_CPU: math.ceil(limits.processor_seconds_max) + _SPARE_PROCESSOR_SECONDS,
        resource.RLIMIT_DATA: limits.memory_bytes_max + _SPARE_MEMORY_BYTES,
    }
    for kind, value in values.items():
        with contextlib.suppress(ValueError, OSError):  # The limit is already lower, or macOS refuses it.
            resource.setrlimit(kind, (value, value))


if __name__ == "__main__":
    main()
