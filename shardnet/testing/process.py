"""Runs `shardnet dev` as a child process on a free port."""

from __future__ import annotations

import json
import os
import selectors
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from primitives.errors import UserError

START_SECONDS_MAX = 120.0
STOP_SECONDS_MAX = 30.0
COMMAND = (sys.executable, "-P", "-m", "shardnet", "dev", "--port", "0")
"""Without -P, a package named `node` or `shard` in the user's project would replace ours."""


class DevProcess:
    """A running `shardnet dev`. It prints transactions to this process's stderr, where pytest captures them for the failing test."""

    def __init__(self, args: Sequence[str], folder: Path | None = None, command: Sequence[str] = COMMAND, **popen: Any) -> None:
        """Start the network in `folder` and wait until it is ready, or raise UserError. Extra keywords are passed to `Popen`."""
        __tracebackhide__ = True  # pytest would print the arguments, and a URL may contain a key.
        self.process = subprocess.Popen([*command, "--json", *args], cwd=folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, **popen)
        try:
            self.ready = self._read_ready_line()
            """The JSON line that `shardnet dev --json` prints."""
        except BaseException:
            self.stop()
            raise

    def __enter__(self) -> DevProcess:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def stop(self) -> None:
        """Stop the process and wait for its exit."""
        with self.process as process:
            process.terminate()
            try:
                process.wait(STOP_SECONDS_MAX)
            except subprocess.TimeoutExpired:
                process.kill()

    def _read_ready_line(self) -> dict[str, Any]:
        assert self.process.stdout is not None
        line = b""
        deadline = time.monotonic() + START_SECONDS_MAX
        pipe = self.process.stdout.fileno()
        with selectors.DefaultSelector() as selector:
            selector.register(pipe, selectors.EVENT_READ)
            while b"\n" not in line:
                if not selector.select(deadline - time.monotonic()):
                    raise UserError(f"shardnet dev is not ready after {START_SECONDS_MAX:g} s: run it in a terminal to see the cause")
                if not (part := os.read(pipe, 65_536)):
                    break
                line += part
        try:
            ready = dict(json.loads(line))
        except (ValueError, TypeError):
            raise UserError("shardnet dev did not start: see its output on stderr, or run it in a terminal") from None
        if "error" in ready:
            raise UserError(f"shardnet dev did not start: {ready['error']}")
        return ready
