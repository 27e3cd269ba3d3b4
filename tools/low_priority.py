"""Runs a command on the processor time that nothing else wants: `python -m tools.low_priority COMMAND...`.

The command's output is printed when it ends, so that it does not mix with the output of commands in the foreground.
"""

import os
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

NICE = 19


def lower_priority() -> None:
    """Give this process, and the session that it leads, the lowest priority."""
    os.nice(NICE)
    if sys.platform == "linux":
        # Linux first shares processors among sessions. A process's own priority counts only inside its session.
        with suppress(OSError):
            Path("/proc/self/autogroup").write_text(str(NICE))
        with suppress(OSError):
            os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))


def main(command: list[str]) -> int:
    """Run `command` and return its exit code."""
    process = subprocess.Popen(
        command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True,
        preexec_fn=lower_priority,
    )  # fmt: skip

    def forward(number: int, frame: object) -> None:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, number)

    # The terminal's signals do not reach another session.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, forward)
    sys.stdout.buffer.write(process.communicate()[0])
    return process.returncode if process.returncode >= 0 else 128 - process.returncode


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
