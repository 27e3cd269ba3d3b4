"""Runs a compiler in an empty folder, without the node's environment, and kills it at a limit. These calls block."""

from __future__ import annotations

import contextlib
import os
import selectors
import subprocess
import tempfile
import time
from collections.abc import Callable, Sequence

from node.executors.process_table import PROCESS_ERRORS, family_of
from node.verification.limits import MIB, JobLimits
from node.verification.messages import VerificationError

SAMPLE_SECONDS = 0.1
"""Interval at which a compiler's time and memory are measured."""
_VARIABLES = ("PATH", "HOME", "NODE_PATH")
"""The variables that a compiler gets. A script needs them to find its interpreter. Others may hold secrets."""


class Runner:
    """Runs programs within one budget of time. `on_sample` is called regularly meanwhile, and may raise to kill the program."""

    def __init__(self, limits: JobLimits, on_sample: Callable[[], None] = lambda: None) -> None:
        self._limits = limits
        self._on_sample = on_sample
        self._deadline = time.monotonic() + limits.wall_seconds_max
        self._processor_seconds: dict[int, float] = {}

    def run(self, command: Sequence[str], given: bytes = b"", *, with_errors: bool = False) -> bytes:
        """Return the program's standard output, and optionally its errors. Raise `VerificationError` at a limit, or `OSError`."""
        environment = {name: os.environ[name] for name in _VARIABLES if name in os.environ}
        errors = subprocess.STDOUT if with_errors else subprocess.DEVNULL
        with tempfile.TemporaryDirectory(prefix="shardnet-solc-") as empty, tempfile.TemporaryFile() as stdin:
            stdin.write(given)
            stdin.seek(0)
            with subprocess.Popen(command, stdin=stdin, stdout=subprocess.PIPE, stderr=errors, cwd=empty, env=environment) as process:
                try:
                    return self._read(process)
                finally:
                    # A compiler may be a script that starts the real one.
                    for member in family_of(process.pid):
                        with contextlib.suppress(*PROCESS_ERRORS):
                            member.kill()

    def _read(self, process: subprocess.Popen[bytes]) -> bytes:
        assert process.stdout is not None
        output = bytearray()
        sampled_at = time.monotonic()
        with selectors.DefaultSelector() as selector:
            selector.register(process.stdout, selectors.EVENT_READ)
            while len(output) <= self._limits.output_bytes_max:
                if selector.select(SAMPLE_SECONDS):
                    chunk = os.read(process.stdout.fileno(), MIB)
                    if not chunk:
                        return bytes(output)
                    output += chunk
                if time.monotonic() >= sampled_at + SAMPLE_SECONDS:
                    self._sample(process.pid)
                    sampled_at = time.monotonic()
        raise _exceeded(f"{self._limits.output_bytes_max // MIB} MiB of output", "compiler_output_bytes_max")

    def _sample(self, pid: int) -> None:
        self._on_sample()
        limits = self._limits
        memory_bytes = 0
        for member in family_of(pid):
            with contextlib.suppress(*PROCESS_ERRORS):
                times = member.cpu_times()
                self._processor_seconds[member.pid] = times.user + times.system
                memory_bytes += member.memory_info().rss
        if memory_bytes > limits.memory_bytes_max:
            raise _exceeded(f"{limits.memory_bytes_max // MIB} MiB of memory", "compiler_memory_bytes_max")
        if sum(self._processor_seconds.values()) > limits.processor_seconds_max:
            raise _exceeded(f"{limits.processor_seconds_max:g} s of processor time", "compiler_processor_seconds_max")
        if time.monotonic() > self._deadline:
            message = f"the compiler did not finish within {limits.wall_seconds_max:g} s: try again when the server is less busy"
            raise VerificationError(message, "compiler_wall_seconds_max")


def _exceeded(amount: str, limit: str) -> VerificationError:
    return VerificationError(f"the compiler exceeded {amount}: submit only the sources that the contract imports", limit)
