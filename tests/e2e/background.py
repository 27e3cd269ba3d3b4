"""Commands that run beside a test. Every wait fails if one of them exits unexpectedly."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from tests.e2e.watching import Watched, unwatch, wait_for, watch
from tests.waiting import HANG_TIMEOUT_SECONDS


class Background:
    """A process in a session of its own. Its output goes to files, so that it never blocks on a full pipe."""

    def __init__(self, name: str, command: Sequence[str], folder: Path, **options: Any) -> None:
        """Start `command`. `options` are passed to `subprocess.Popen`."""
        self._name = name
        self.stdout = folder / "stdout"
        self.stderr = folder / "stderr"
        self._lines_read = 0
        with self.stdout.open("wb") as stdout, self.stderr.open("wb") as stderr:
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr, start_new_session=True, **options
            )
        watch(self._watched)

    def _watched(self) -> list[Watched]:
        return [Watched(self._name, self.process, (self.stdout, self.stderr))]

    def log_tail(self) -> str:
        return self._watched()[0].log_tail()

    def unread_events(self) -> list[Any]:
        """Return the complete JSON lines of standard output that `next_event` has not returned."""
        lines = self.stdout.read_bytes().split(b"\n")[:-1]
        return [json.loads(line) for line in lines[self._lines_read :]]

    def next_event(self, seconds: float = HANG_TIMEOUT_SECONDS) -> Any:
        """Wait for the next JSON line of standard output, and return it."""
        events = wait_for(f"output of {self._name}", lambda: self.unread_events() or None, seconds)
        self._lines_read += 1
        return events[0]

    def events(self, seconds: float = HANG_TIMEOUT_SECONDS) -> Iterator[Any]:
        """Yield the JSON lines of standard output as they appear. Wait at most `seconds` for each."""
        while True:
            yield self.next_event(seconds)

    def expect_exit(self) -> None:
        """Allow the process to exit without failing a wait."""
        unwatch(self._watched)

    def wait(self, seconds: float = HANG_TIMEOUT_SECONDS) -> int:
        """Wait for the process to exit, and return its exit code."""
        self.expect_exit()
        return wait_for(f"exit of {self._name}", self.process.poll, seconds)

    def stop(self, number: signal.Signals = signal.SIGTERM) -> int:
        """Send a signal, wait for the process to exit, and return its exit code. Kill its process group if it hangs."""
        self.expect_exit()
        self.process.send_signal(number)
        try:
            return self.process.wait(HANG_TIMEOUT_SECONDS)
        finally:
            if self.process.poll() is None:
                with suppress(ProcessLookupError):
                    os.killpg(self.process.pid, signal.SIGKILL)
                self.process.wait()


@contextmanager
def background(name: str, command: Sequence[str], **options: Any) -> Iterator[Background]:
    """Run a command during a `with` block, and stop it afterwards. Print the end of its output if the block fails."""
    with tempfile.TemporaryDirectory() as folder:
        started = Background(name, command, Path(folder), **options)
        try:
            yield started
        except BaseException:
            print(f"--- {name}\n{started.log_tail()}")
            raise
        finally:
            started.stop()
