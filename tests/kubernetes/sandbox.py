"""Runs a command in its own mount, process and control group namespaces, and removes whatever it leaves there.

A separate process, the keeper, owns the sandbox. It cleans up when the command exits or when its own standard input closes. So it also
cleans up after a test run that was interrupted or killed.
"""

from __future__ import annotations

import errno
import os
import select
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import psutil

ROOT = Path(__file__).parents[2]
UNSHARE = ("unshare", "--mount", "--uts", "--ipc", "--cgroup", "--pid", "--fork", "--kill-child", "--mount-proc")
STOP_SECONDS_MAX = 120
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


@contextmanager
def sandboxed(*command: str, log: Path) -> Iterator[subprocess.Popen[bytes]]:
    """Run a command in a sandbox, in the calling thread's network. Yield the keeper, which exits with the command's exit code."""
    with log.open("ab") as output:
        # In its own session, the keeper survives the signals that end the caller's process group.
        keeper = subprocess.Popen(
            [sys.executable, "-m", "tests.kubernetes.sandbox", *command],
            cwd=ROOT,
            stdin=subprocess.PIPE,
            stdout=output,
            stderr=output,
            start_new_session=True,
        )
    try:
        yield keeper
    finally:
        keeper.communicate()


def control_groups(keeper: int) -> list[Path]:
    """Return the sandbox's control group in each hierarchy, given the keeper's process id."""
    own = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
    groups = []
    for mount in psutil.disk_partitions(all=True):
        if mount.mountpoint.startswith("/sys/fs/cgroup") and mount.fstype in {"cgroup", "cgroup2"}:
            # In version 1 the caller's limits stay in force. In version 2, a group with processes cannot pass its controllers on.
            parent = next((path for names, path in own.items() if names.split(",")[0] in mount.opts.split(",")), "/")
            groups.append(Path(mount.mountpoint + parent, f"shardnet-test-{keeper}"))
    return groups


def _create(group: Path) -> None:
    group.mkdir()
    for name in ("cpuset.cpus", "cpuset.mems"):
        if (group / name).exists() and (group.parent / name).exists():
            (group / name).write_text((group.parent / name).read_text())


def _join(groups: list[Path]) -> None:
    for group in groups:
        (group / "cgroup.procs").write_text("0")


def _remove(group: Path) -> None:
    """Kill the processes of a control group and of those below it, and remove the groups."""
    deadline = time.monotonic() + STOP_SECONDS_MAX
    while group.exists():
        assert time.monotonic() < deadline, f"{group} is still in use"
        for folder, _, _ in os.walk(group, topdown=False):
            try:
                for process in Path(folder, "cgroup.procs").read_text().split():
                    with suppress(ProcessLookupError):
                        os.kill(int(process), signal.SIGKILL)
                os.rmdir(folder)
            except OSError as error:
                if error.errno not in {errno.EBUSY, errno.ENOENT, errno.ENODEV}:
                    raise
                time.sleep(0.05)


def _keep(command: list[str]) -> int:
    """Run the sandbox until the command exits, standard input closes or a signal arrives. Return the command's exit code."""
    signalled, wakeup = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
    signal.set_wakeup_fd(wakeup)
    for number in STOP_SIGNALS:
        signal.signal(number, lambda *_: None)
    groups = control_groups(os.getpid())
    try:
        for group in groups:
            _create(group)
        first = subprocess.Popen(
            [*UNSHARE, Path(__file__).with_suffix(".sh"), *command], stdin=subprocess.DEVNULL, preexec_fn=lambda: _join(groups)
        )
        select.select([sys.stdin, signalled, os.pidfd_open(first.pid)], [], [])
        # The end of a namespace's first process ends all its others. The mounts disappear with the last one.
        first.kill()
        return first.wait()
    finally:
        for group in groups:
            _remove(group)


if __name__ == "__main__":
    sys.exit(_keep(sys.argv[1:]))
