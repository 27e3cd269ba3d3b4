import os
import shutil
import signal
import subprocess
from contextlib import ExitStack, closing
from itertools import count
from pathlib import Path

import pytest

from primitives.errors import StartupRefused
from shardnet.client.hints import node_command
from shardnet.cluster import fleet
from shardnet.cluster.fleet import restart_lock
from shardnet.cluster.layout import Layout, Options
from shardnet.cluster.logfiles import read_lines
from shardnet.cluster.status import Slashed, StatusPoller
from shardnet.cluster.supervisor import NetworkFailed, Statuses, Supervisor, find_supervisor, lock_folder, read_state
from tests.shardnet.cluster.support import make_start, reserved_options

pytestmark = pytest.mark.network


class Recorder:
    """Records the supervisor's reports, and can request a stop once the network is ready."""

    poll_seconds = 0.1

    def __init__(self, stop_when_ready: bool = True) -> None:
        self.statuses: Statuses = ()
        self.notes: list[str] = []
        self.is_ready = False
        self._stop_when_ready = stop_when_ready

    def polled(self, statuses: Statuses) -> None:
        self.statuses = statuses

    def ready(self, seconds: float) -> None:
        self.is_ready = True
        if self._stop_when_ready:
            os.kill(os.getpid(), signal.SIGTERM)

    def note(self, sentence: str) -> None:
        self.notes.append(sentence)


@pytest.fixture
def options() -> Options:
    return reserved_options(nodes=2, shards=2)


@pytest.fixture
def layout(tmp_path: Path) -> Layout:
    return Layout(tmp_path)


def start(monkeypatch: pytest.MonkeyPatch, options: Options, behaviours: dict[int, str]) -> list[int]:
    """Make the supervisor start fake nodes. Return the list of their process ids."""
    pids: list[int] = []
    make = make_start(options, behaviours)

    def remember(layout: Layout, index: int) -> subprocess.Popen[bytes]:
        layout.config(index).parent.mkdir(exist_ok=True)
        layout.config(index).touch()
        process = make(layout, index)
        pids.append(process.pid)
        return process

    monkeypatch.setattr(fleet, "start_node", remember)
    return pids


def is_alive(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    return True


def test_supervisor_reports_ready_and_stops_all_nodes_on_sigterm(monkeypatch: pytest.MonkeyPatch, layout: Layout, options: Options) -> None:
    pids, seen = start(monkeypatch, options, {}), Recorder()
    Supervisor(layout, options, seen).run()
    assert seen.is_ready
    assert [status.peers for status in seen.statuses if status] == [3, 3]
    assert [chain.name for chain in seen.statuses[0].chains] == ["shard 0", "shard 1", "beacon"]
    assert len(pids) == 2
    assert not any(is_alive(pid) for pid in pids)
    assert read_state(layout)["state"] == "stopped"


def test_node_that_fails_to_start_stops_the_network_with_its_error(
    monkeypatch: pytest.MonkeyPatch, layout: Layout, options: Options
) -> None:
    pids = start(monkeypatch, options, {1: "breaks"})
    with pytest.raises(NetworkFailed, match=r"(?s)node 1 ended with exit code 2.*genesis field 'seed'") as caught:
        Supervisor(layout, options, Recorder(stop_when_ready=False)).run()
    assert caught.value.exit_code == 1
    assert not any(is_alive(pid) for pid in pids)
    assert read_state(layout)["state"] == "failed"


def test_externally_killed_node_is_reported_and_the_supervisor_keeps_running(
    monkeypatch: pytest.MonkeyPatch, layout: Layout, options: Options
) -> None:
    start(monkeypatch, options, {1: "killed"})
    seen = Recorder()
    seen.polled = lambda statuses: os.kill(os.getpid(), signal.SIGTERM) if seen.notes and statuses[0] else None  # type: ignore[method-assign]
    Supervisor(layout, options, seen).run()
    assert [note for note in seen.notes if "node 1 was ended by SIGKILL" in note and str(layout.config(1)) in note]
    assert "with 1 of 2 nodes down, a third or more, the chains wait" in seen.notes[0]
    assert [line.text for line in read_lines(layout, [1], 9)][-1] == seen.notes[0]


def test_supervisor_reports_a_killed_node_and_that_the_others_keep_running(monkeypatch: pytest.MonkeyPatch, layout: Layout) -> None:
    options = reserved_options(nodes=4, shards=1)
    start(monkeypatch, options, {2: "killed"})
    seen = Recorder()
    seen.polled = lambda statuses: os.kill(os.getpid(), signal.SIGTERM) if seen.notes else None  # type: ignore[method-assign]
    Supervisor(layout, options, seen).run()
    assert "node 2 was ended by SIGKILL; the others keep running." in seen.notes[0]


def test_network_keeps_running_after_a_node_is_killed_and_its_folder_deleted(monkeypatch: pytest.MonkeyPatch, layout: Layout) -> None:
    options = reserved_options(nodes=4, shards=1)
    pids = start(monkeypatch, options, {})
    seen = Recorder(stop_when_ready=False)

    def ready(seconds: float) -> None:
        shutil.rmtree(layout.node(1))
        os.kill(pids[1], signal.SIGKILL)

    seen.ready = ready  # type: ignore[method-assign]
    seen.polled = lambda statuses: os.kill(os.getpid(), signal.SIGTERM) if seen.notes else None  # type: ignore[method-assign]
    Supervisor(layout, options, seen).run()
    assert seen.notes[0].startswith("node 1 was ended by SIGKILL; the others keep running. Its files were deleted; to write")


def test_supervisor_fails_when_no_node_is_left(monkeypatch: pytest.MonkeyPatch, layout: Layout, options: Options) -> None:
    start(monkeypatch, options, {0: "killed", 1: "killed"})
    with pytest.raises(NetworkFailed, match=r"node [01] was ended by SIGKILL; all nodes have exited: run .* start --data-dir"):
        Supervisor(layout, options, Recorder()).run()


@pytest.mark.parametrize(
    ("number", "told"),
    [
        (signal.SIGTERM, "node 1 was stopped; the others keep running."),
        (signal.SIGUSR1, "node 1 ended with exit code 1 (error: no room on the disk); the others keep running."),
    ],
)
def test_ready_network_keeps_running_when_one_node_exits(number: int, told: str, monkeypatch: pytest.MonkeyPatch, layout: Layout) -> None:
    options = reserved_options(nodes=4, shards=1)
    pids = start(monkeypatch, options, {})
    seen = Recorder(stop_when_ready=False)
    answering: list[list[bool]] = []

    def polled(statuses: Statuses) -> None:
        if seen.notes:
            answering.append([status is not None for status in statuses])
            os.kill(os.getpid(), signal.SIGTERM)

    seen.ready = lambda seconds: os.kill(pids[1], number)  # type: ignore[method-assign]
    seen.polled = polled  # type: ignore[method-assign]
    Supervisor(layout, options, seen).run()
    assert seen.notes[0].startswith(told)
    assert f"Start it again with: {node_command(layout.config(1))}" in seen.notes[0]
    assert answering[0] == [True, False, True, True]


def test_supervisor_waits_for_a_pending_restart_of_the_only_node(monkeypatch: pytest.MonkeyPatch, layout: Layout) -> None:
    options = reserved_options(nodes=1, shards=1)
    pids, running = start(monkeypatch, options, {}), dict[int, int]()
    monkeypatch.setattr(fleet, "find_nodes", lambda layout, options: dict(running))
    promise, again = ExitStack(), list[subprocess.Popen[bytes]]()

    def note(sentence: str) -> None:
        seen.notes.append(sentence)
        if len(seen.notes) == 1:
            again.append(make_start(options, {})(layout, 0))
            running[0] = again[0].pid
            promise.close()
        else:
            running.clear()
            again[0].kill()

    def ready(seconds: float) -> None:
        promise.enter_context(restart_lock(layout, 0))
        os.kill(pids[0], signal.SIGKILL)

    seen = Recorder()
    seen.note, seen.ready = note, ready  # type: ignore[method-assign]
    with pytest.raises(NetworkFailed, match="node 0 ended; all nodes have exited"):
        Supervisor(layout, options, seen).run()
    again[0].wait()
    assert seen.notes[0].startswith("node 0 was ended by SIGKILL; with 1 of 1 nodes down, a third or more, the chains wait.")
    assert seen.notes[0].endswith("It will be started again")
    assert seen.notes[1:] == [f"node 0 runs again (process {again[0].pid})"]


def test_supervisor_fails_if_the_network_is_not_ready_in_time(monkeypatch: pytest.MonkeyPatch, layout: Layout, options: Options) -> None:
    start(monkeypatch, options, {0: "never-final"})
    with pytest.raises(NetworkFailed, match="not ready after 0 s"):
        Supervisor(layout, options, Recorder(), ready_timeout_seconds=0.0).run()


def test_health_problem_during_startup_is_reported_only_once(monkeypatch: pytest.MonkeyPatch, layout: Layout, options: Options) -> None:
    start(monkeypatch, options, {0: "never-final"})
    monkeypatch.setattr("shardnet.cluster.supervisor.EXPLAIN_SECONDS", 0)
    monkeypatch.setattr("shardnet.cluster.supervisor.fetch_health", lambda _, node: {"problems": ["chain 0 stands still"] * node})
    recorder = Recorder()
    polls = count(1)
    recorder.polled = lambda statuses: os.kill(os.getpid(), signal.SIGTERM) if next(polls) == 4 else None  # type: ignore[method-assign]
    Supervisor(layout, options, recorder).run()
    assert recorder.notes == ["still waiting; node 1 reports: chain 0 stands still"]


def test_warning_of_several_nodes_is_shown_once(monkeypatch: pytest.MonkeyPatch, layout: Layout, options: Options) -> None:
    start(monkeypatch, options, {})
    monkeypatch.setattr("shardnet.cluster.supervisor.fetch_health", lambda *_: {"warnings": ["slow"]})
    recorder = Recorder()
    Supervisor(layout, options, recorder).run()
    assert recorder.notes == ["warning: slow"]


def test_node_is_not_ready_until_it_finalizes_its_first_block(monkeypatch: pytest.MonkeyPatch, layout: Layout, options: Options) -> None:
    start(monkeypatch, options, {0: "never-final"})
    seen = Recorder()

    def polled(statuses: Statuses) -> None:
        seen.statuses = statuses
        if all(statuses):
            os.kill(os.getpid(), signal.SIGTERM)

    seen.polled = polled  # type: ignore[method-assign]
    Supervisor(layout, options, seen).run()
    assert not seen.is_ready
    assert [status.is_ready for status in seen.statuses if status] == [False, True]


def test_status_poller_reads_epochs_views_and_slashed_validators(monkeypatch: pytest.MonkeyPatch, layout: Layout, options: Options) -> None:
    start(monkeypatch, options, {})
    seen, views, slashed = Recorder(stop_when_ready=False), [], []

    def ready(seconds: float) -> None:
        with closing(StatusPoller(options)) as watcher:
            status = watcher.poll(0, with_views=True)
        views.extend((chain.epoch, chain.view) for chain in status.chains)
        slashed.extend(status.slashed)
        os.kill(os.getpid(), signal.SIGTERM)

    seen.ready = ready  # type: ignore[method-assign]
    Supervisor(layout, options, seen).run()
    assert views == [(4, 9), (4, 9), (4, 5)]
    assert slashed == [Slashed(validator=1, beacon_height=7, stake=1)]


def test_second_supervisor_cannot_lock_the_same_folder(layout: Layout) -> None:
    assert find_supervisor(layout) is None
    with lock_folder(layout):
        assert find_supervisor(layout) == os.getpid()
        with pytest.raises(StartupRefused, match=f"process {os.getpid()}"), lock_folder(layout):
            pass
    assert find_supervisor(layout) is None
