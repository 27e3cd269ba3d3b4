"""Runs and monitors the node processes of a folder. A detached supervisor is `python -m shardnet.cluster.supervisor FOLDER`."""

from __future__ import annotations

import errno
import fcntl
import json
import math
import os
import select
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from types import FrameType
from typing import Any, Protocol

from primitives.errors import StartupRefused, StorageFailed, UserError
from primitives.support.disks import describe_full_disk
from primitives.support.json_files import read_json
from primitives.support.texts import printable
from shard.database.locks import take_lock
from shardnet.client.hints import own_command, start_command, stop_command
from shardnet.cluster.catching_up import CatchUpWatch
from shardnet.cluster.fleet import LOG_LINES_SHOWN, Fleet, NetworkFailed
from shardnet.cluster.generation.configs import edit_config, without_temporary
from shardnet.cluster.health import fetch_health
from shardnet.cluster.layout import Layout, Options, replace_file, require_options
from shardnet.cluster.processes import last_lines
from shardnet.cluster.status import NodeStatus, StatusPoller

STARTING_POLL_SECONDS = 0.1
"""Interval between readiness checks. Each check costs the nodes some processor time."""
STATE_POLL_SECONDS = 0.02
"""Interval at which `shardnet up --detach` reads the supervisor's state file."""
RUNNING_POLL_SECONDS = 1.0
"""Interval between checks of the node processes once the network is ready, or a node is catching up."""
READY_TIMEOUT_SECONDS = 180.0
"""Time after which `shardnet up --detach` fails if the network is not ready. It restarts whenever a node that catches up advances."""
EXPLAIN_SECONDS = 45.0
"""If the network is not ready after this time, the nodes' health problems are shown. Earlier in startup, problems are normal."""
_PRUNE_MARK = "prune "
"""Prefix of the process id that `shardnet prune` writes to the lock file. It distinguishes that process from a supervisor."""
_UNWRITABLE = (errno.EROFS, errno.EACCES, errno.EPERM, errno.ENOSPC, errno.EDQUOT, errno.EIO)

Statuses = Sequence[NodeStatus | None]
FREE_BYTES_MIN = 1024 * 1024
"""With less free space than this, a disk counts as full: a node would fail within its first blocks."""


class SupervisorObserver(Protocol):
    """Receives the supervisor's events in order to display them."""

    @property
    def poll_seconds(self) -> float | None:
        """Interval between status updates once the network is ready, or None to stop polling the nodes."""
        ...

    def polled(self, statuses: Statuses) -> None:
        """Receive the status of every node. The entry of a node that does not respond is None."""
        ...

    def ready(self, seconds: float) -> None:
        """Handle the network becoming ready, `seconds` after its start."""
        ...

    def note(self, sentence: str) -> None:
        """Show an informational message to the user."""
        ...


@contextmanager
def lock_folder(layout: Layout, is_prune: bool = False) -> Iterator[None]:
    """Lock a network's folder for a supervisor or for `shardnet prune`. Raise `StartupRefused` if the folder is already locked."""
    is_new = not layout.folder.exists()
    layout.folder.mkdir(parents=True, exist_ok=True)
    with open(layout.lock, "a+", opener=_open_lock, encoding="utf-8") as lock, _remove_on_failure(layout, is_new):
        if not take_lock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB, layout.folder):
            raise _refusal(layout)
        lock.truncate(0)
        lock.write(f"{_PRUNE_MARK if is_prune else ''}{os.getpid()}")
        lock.flush()
        yield


@contextmanager
def lock_for_reading(layout: Layout) -> Iterator[None]:
    """Lock a folder as `lock_folder` does, but also if it cannot be written. Then take a shared lock, provided that it has a lock file.

    A read-only mount may show a folder that is in use elsewhere, so the lock still matters.
    """
    with ExitStack() as stack:
        try:
            stack.enter_context(lock_folder(layout))
        except OSError as error:
            if error.errno not in _UNWRITABLE:
                raise
            with suppress(FileNotFoundError):
                lock = stack.enter_context(layout.lock.open(encoding="utf-8"))
                if not take_lock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB, layout.folder):
                    raise _refusal(layout) from None
        yield


def _refusal(layout: Layout) -> StartupRefused:
    """Return the error for a folder that another process has locked. Raise that of `require_no_prune` if it applies."""
    require_no_prune(layout)
    if not (holder := _read_holder(layout)):
        return StartupRefused(f"{layout.folder} is being read by another command, such as backup: try again when it has ended")
    down = stop_command(layout.folder)
    return StartupRefused(
        f"a network is already running in {layout.folder} (process {holder}): stop it with {down}, or name another --data-dir"
    )


def _open_lock(path: str, flags: int) -> int:
    """Open a folder's lock file. In another user's folder, root follows no link, and gives a new file to that user, who needs it too."""
    owner = os.stat(os.path.dirname(path) or ".")
    if os.geteuid() != 0 or owner.st_uid == 0:
        return os.open(path, flags, 0o666)
    try:
        descriptor = os.open(path, flags | os.O_EXCL, 0o666)
    except FileExistsError:
        return os.open(path, flags | os.O_NOFOLLOW, 0o666)
    with suppress(OSError):  # some file systems have no owners
        os.fchown(descriptor, owner.st_uid, owner.st_gid)
    return descriptor


@contextmanager
def _remove_on_failure(layout: Layout, is_new: bool) -> Iterator[None]:
    """If the `with` block raises, delete the network's folder, provided that it is new and contains only the lock file."""
    try:
        yield
    except BaseException:
        if is_new and list(layout.folder.iterdir()) == [layout.lock]:
            layout.lock.unlink()
            layout.folder.rmdir()
        raise


def _read_holder(layout: Layout) -> str:
    """Return the contents of the folder's lock file, which identify the lock's holder, or "" if the folder is not locked."""
    try:
        with layout.lock.open(encoding="utf-8") as lock:
            return "" if take_lock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB, layout.folder) else lock.read()
    except FileNotFoundError:
        return ""


def find_supervisor(layout: Layout) -> int | None:
    """Return the process id of the folder's supervisor, or None if none is running."""
    holder = _read_holder(layout)
    return int(holder) if holder.isdecimal() else None


def require_no_prune(layout: Layout) -> None:
    """Raise `StartupRefused` if `shardnet prune` is working on the folder."""
    holder = _read_holder(layout)
    if holder.startswith(_PRUNE_MARK):
        pid = holder.removeprefix(_PRUNE_MARK)
        raise StartupRefused(f"{layout.folder} is being pruned (process {pid}): wait for that to finish, or interrupt it, which is safe")


def read_state(layout: Layout) -> dict[str, Any]:
    """Return the state that the last supervisor recorded, or an empty dictionary if there is none."""
    try:
        state = read_json(layout.state)
    except (OSError, ValueError):
        return {}
    return state if isinstance(state, dict) else {}


class Supervisor:
    """Starts, monitors and stops the node processes of one network."""

    def __init__(self, layout: Layout, options: Options, observer: SupervisorObserver, ready_timeout_seconds: float | None = None) -> None:
        self._layout = layout
        self._observer = observer
        self._options = options
        self._ready_timeout_seconds = ready_timeout_seconds
        self._fleet = Fleet(layout, options, observer.note)
        self._is_stopping = False
        self._wake, self._waker = os.pipe()
        self._started = 0.0
        self._is_ready = False
        self._is_explained = False
        self._has_named_late_nodes = False

    def run(self) -> None:
        """Start all nodes and monitor them until SIGINT, SIGTERM or SIGHUP, then stop them.

        Raises `NetworkFailed`, after stopping the remaining nodes, if the start fails or no node is left.
        """
        self._started = time.monotonic()
        with _signals(self._stop_on_signal):
            self._run()
        # Close the pipe only after removing the handlers: a second Ctrl-C during shutdown still writes to it.
        os.close(self._wake)
        os.close(self._waker)

    def _run(self) -> None:
        poller = StatusPoller(self._options)
        try:
            self._write_state("starting")
            self._fleet.start()
            self._watch(poller)
            self._write_state("stopping")
        except NetworkFailed as error:
            require_room(self._layout.folder)
            self._write_state("failed", str(error))
            raise
        finally:
            poller.close()
            if forced := self._fleet.stop():
                self._observer.note(f"{forced} node(s) did not stop in time and were killed")
            for node in self._options.here:
                with suppress(UserError, OSError):  # The next start removes them too.
                    edit_config(self._layout.config(node), without_temporary)
        self._write_state("stopped")

    def _stop_on_signal(self, number: int, frame: FrameType | None) -> None:
        self._is_stopping = True
        # Use a pipe, because a signal handler must not take a lock that the interrupted code may hold.
        os.write(self._waker, b".")

    def _watch(self, poller: StatusPoller) -> None:
        due = 0.0
        catch_up = CatchUpWatch(self._options, self._note_wait, self._started)
        while not self._is_stopping:
            self._fleet.check_nodes(is_starting=not self._is_ready)
            if not self._is_ready or time.monotonic() >= due:
                statuses = poller.poll_all()
                self._observer.polled(statuses)
                if not self._is_ready:
                    self._check_readiness(statuses, catch_up)
                seconds = self._observer.poll_seconds
                due = math.inf if seconds is None else time.monotonic() + seconds
            is_starting = not self._is_ready and catch_up.advanced_at is None
            select.select([self._wake], [], [], STARTING_POLL_SECONDS if is_starting else RUNNING_POLL_SECONDS)

    def _check_readiness(self, statuses: Statuses, catch_up: CatchUpWatch) -> None:
        now = time.monotonic()
        # If other machines run nodes too, they may start later, so do not wait for finality.
        late = [
            node
            for node, status in zip(self._options.here, statuses, strict=True)
            if status is None or not (status.is_ready or self._options.only is not None)
        ]
        if not late:
            self._is_ready = True
            warnings = self._warnings()
            self._write_state("ready", "\n".join(warnings))
            self._observer.ready(now - self._started)
            for warning in warnings:
                self._observer.note(warning)
            return
        catch_up.update(late, statuses, now)
        idle_seconds = now - (catch_up.advanced_at or self._started)
        names = ", ".join(map(str, late))
        if self._ready_timeout_seconds is not None and idle_seconds > self._ready_timeout_seconds:
            waited = f"{self._ready_timeout_seconds:g} s{'' if catch_up.advanced_at is None else ' without progress'}"
            raise NetworkFailed(f"the network is not ready after {waited} (node {names}): see {own_command('logs', self._layout.folder)}")
        if not self._is_explained and idle_seconds > EXPLAIN_SECONDS:
            self._explain(names)

    def _warnings(self) -> list[str]:
        """Return a line for each distinct warning in the nodes' health reports."""
        healths = [fetch_health(self._options, node) or {} for node in self._options.here]
        return sorted({printable(f"warning: {warning}") for health in healths for warning in health.get("warnings", ())})

    def _explain(self, late: str) -> None:
        """Report the first health problem found on any node, to explain a slow start. Until there is one, name the `late` nodes once."""
        for node in self._options.here:
            if problems := (fetch_health(self._options, node) or {}).get("problems"):
                self._is_explained = True
                self._note_wait(f"still waiting; node {node} reports: {problems[0]}")
                return
        if not self._has_named_late_nodes:
            self._has_named_late_nodes = True
            self._note_wait(f"still waiting for node {late}")

    def _note_wait(self, sentence: str) -> None:
        self._write_state("starting", sentence)
        self._observer.note(sentence)

    def _write_state(self, state: str, reason: str = "") -> None:
        content = {"pid": os.getpid(), "state": state, "reason": reason, "nodes": self._fleet.children}
        try:
            replace_file(self._layout.state, json.dumps(content) + "\n")
        except OSError:
            if state in ("starting", "ready"):  # nobody waits for the other states, and a full disk must not fail a stop
                raise


@contextmanager
def _signals(handler: Callable[[int, FrameType | None], None]) -> Iterator[None]:
    """Temporarily install `handler` for SIGINT, SIGTERM and SIGHUP. Under `nohup`, SIGHUP stays ignored."""
    handled = [signal.SIGINT, signal.SIGTERM]
    if signal.getsignal(signal.SIGHUP) is not signal.SIG_IGN:
        handled.append(signal.SIGHUP)
    before = {number: signal.signal(number, handler) for number in handled}
    try:
        yield
    finally:
        for number, old in before.items():
            signal.signal(number, old)


def start_detached(layout: Layout, note: Callable[[str], None]) -> float:
    """Start a background supervisor and wait until the network is ready. Return the seconds waited.

    `note` is called with the progress of a slow startup, and with the nodes' warnings. Ctrl-C during the wait stops the network. If
    startup fails, stop all nodes and raise `NetworkFailed`.
    """
    started = time.monotonic()
    with layout.supervisor_log.open("wb") as log:
        process = subprocess.Popen(
            [sys.executable, "-P", "-m", "shardnet.cluster.supervisor", str(layout.folder.absolute())],
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )
    try:
        with _signals(signal.default_int_handler):
            _await_ready(layout, process, note)
    except KeyboardInterrupt:
        process.terminate()
        process.wait()
        raise
    return time.monotonic() - started


def _await_ready(layout: Layout, process: subprocess.Popen[bytes], note: Callable[[str], None]) -> None:
    noted = ""
    while True:
        code = process.poll()
        state = read_state(layout)
        is_its_own = state.get("pid") == process.pid
        reason = state.get("reason") if is_its_own else ""
        if code == 0:
            raise NetworkFailed(f"the network was stopped before it was ready: start it again with {start_command(layout.folder)}")
        if code is not None:
            require_room(layout.folder)
            raise NetworkFailed(reason or "\n".join(last_lines(layout.supervisor_log, LOG_LINES_SHOWN)) or f"it exited with code {code}")
        if is_its_own and state.get("state") == "ready":
            if reason:
                note(reason)
            return
        if reason and reason != noted and state.get("state") == "starting":
            note(noted := reason)
        time.sleep(STATE_POLL_SECONDS)


class _LogObserver:
    """Writes the events of a detached supervisor to its log."""

    poll_seconds = None

    def polled(self, statuses: Statuses) -> None:
        """Ignore a periodic status report from the nodes. These reports are not logged."""

    def ready(self, seconds: float) -> None:
        self.note(f"ready after {seconds:.1f} s")

    def note(self, sentence: str) -> None:
        with suppress(OSError):  # on a full disk, the remaining nodes still need their supervisor
            print(sentence, flush=True)


def main(arguments: Sequence[str]) -> int:
    """Supervise the network in the folder given as first argument, and return the exit code."""
    layout = Layout(Path(arguments[0]))
    try:
        with lock_folder(layout):
            Supervisor(layout, require_options(layout), _LogObserver(), READY_TIMEOUT_SECONDS).run()
    except UserError as error:
        print(error, flush=True)
        return error.exit_code
    return 0


def require_room(folder: Path) -> None:
    """Raise `StorageFailed` if `folder` is on a full disk. The supervisor checks this, because nodes cannot log errors to a full disk."""
    try:
        disk = os.statvfs(folder)
    except OSError:
        return
    free_blocks = disk.f_bfree if os.geteuid() == 0 else disk.f_bavail  # root may use the reserved blocks
    if disk.f_blocks and free_blocks * disk.f_frsize < FREE_BYTES_MIN:
        raise StorageFailed(describe_full_disk(folder))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
