"""Commands wait while a node catches up, and no longer. The nodes and the clock are simulated."""

import signal
from collections.abc import Callable
from types import SimpleNamespace

import pytest

from primitives.errors import UserError
from shardnet.cluster import catching_up, supervisor
from shardnet.cluster.faults import chaos
from shardnet.cluster.layout import Layout, Options
from shardnet.cluster.status import StatusPoller
from shardnet.cluster.supervisor import READY_TIMEOUT_SECONDS, NetworkFailed, Supervisor, read_state

OPTIONS = Options(nodes=4, shards=1)
HOUR = 3600
STEP_SECONDS = 10
Report = Callable[[int], dict | None]


def tip(seconds: int) -> int:
    return 10_000 + seconds // 5


def replay(height: int, target: int, name: str = "beacon") -> dict:
    return {"replaying": [{"name": name, "height": height, "target": target, "seconds_left": 600, "advice": None}]}


def download(height: int, percent: int, nodes: int) -> dict:
    return {"joining": [{"shard": 0, "height": height, "percent": percent, "nodes": nodes}]}


class Network:
    """Four nodes. Node 3 has the health `report(seconds)`, and is ready after `ready_at` seconds."""

    poll_seconds = None

    def __init__(self, monkeypatch, folder, report: Report, ready_at: int) -> None:
        self.layout = Layout(folder)
        self.seconds = 0
        self.notes: list[str] = []
        self.is_ready = False
        self._ready_at = ready_at

        def health(options, node, *_):
            return report(self.seconds) if node == 3 else {}

        def thread(target, args, **_):
            return SimpleNamespace(start=lambda: target(*args), is_alive=lambda: False)

        clock = SimpleNamespace(monotonic=lambda: self.seconds, sleep=self._step)
        fleet = SimpleNamespace(children=[], start=lambda: None, stop=lambda: 0, check_nodes=lambda is_starting: None)
        monkeypatch.setattr(supervisor, "Fleet", lambda *_: fleet)
        monkeypatch.setattr(supervisor, "select", SimpleNamespace(select=self._step))
        monkeypatch.setattr(supervisor, "time", clock)
        monkeypatch.setattr(supervisor, "fetch_health", health)
        monkeypatch.setattr(chaos, "time", clock)
        monkeypatch.setattr(catching_up, "fetch_health", health)
        monkeypatch.setattr(catching_up, "threading", SimpleNamespace(Thread=thread))
        monkeypatch.setattr(StatusPoller, "poll", lambda _, node, *__: self._status(node))
        # Saving the state syncs a file.
        monkeypatch.setattr(supervisor, "replace_file", lambda path, text: path.write_text(text))

    def _step(self, *_) -> None:
        self.seconds += STEP_SECONDS
        assert self.seconds < 3 * HOUR, "the wait does not end"

    def _status(self, node: int) -> SimpleNamespace:
        is_ready = node != 3 or self.seconds >= self._ready_at
        chain = SimpleNamespace(name="beacon", finalized=SimpleNamespace(number=tip(self.seconds) if is_ready else 0))
        return SimpleNamespace(is_ready=is_ready, chains=[chain])

    def up(self, timeout_seconds: float | None = READY_TIMEOUT_SECONDS) -> None:
        Supervisor(self.layout, OPTIONS, self, timeout_seconds).run()

    def recover(self) -> list[tuple[str, float]]:
        fault = SimpleNamespace(layout=self.layout, options=OPTIONS, absent=())
        return list(chaos.await_progress(fault, [tip(0)], self.notes.append))

    def polled(self, statuses) -> None:
        pass

    def ready(self, seconds: float) -> None:
        self.is_ready = True
        signal.raise_signal(signal.SIGTERM)

    def note(self, sentence: str) -> None:
        assert read_state(self.layout)["reason"] == sentence, "a detached start prints what the state file says"
        self.notes.append(sentence)


ADVANCING: dict[str, tuple[Report, str]] = {
    "replay": (lambda at: replay(2 * at, tip(at)), "is replaying beacon: block 20 of 10002, about 10 min left"),
    "many laps": (lambda at: replay(9800 + at // 4, tip(at)), "is replaying beacon"),
    "outdated target": (lambda at: replay(2 * at, 100 if at < 60 else tip(at)), "is replaying beacon"),
    "shard after beacon": (lambda at: replay(5 * at, tip(at)) if at < 2000 else replay(at, tip(at), "shard 0"), "is replaying beacon"),
    "rare responses": (lambda at: replay(2 * at, tip(at)) if at % 120 == 10 else None, "is replaying beacon"),
    "download within one percent": (lambda at: download(7, 40, at), "is downloading the state of shard 0: 40 %"),
    "download of ever newer states": (lambda at: download(at, at // 40, at), "is downloading the state of shard 0: 0 %"),
    "committees": (lambda at: {"verified_height": 2 * at}, "has verified the committees up to block 20"),
}
FUTILE: dict[str, Report] = {
    "replay that stops": lambda at: replay(min(at, 600), tip(at)),
    "replay that repeats": lambda at: replay(at % 300, tip(at)),
    "constant lag": lambda at: replay(tip(at) - 20, tip(at)),
    "varying lag": lambda at: replay(tip(at) - 20 - at // 50 % 5, tip(at)),
    "download that stops": lambda at: download(7, 40, min(at, 600)),
    "download that repeats": lambda at: download(7, at % 100, at % 100),
    "download that follows the chain": lambda at: download(tip(at), 100, at),
    "committees that follow the chain": lambda at: {"verified_height": tip(at) - 10},
}


@pytest.mark.parametrize("case", ADVANCING)
def test_detached_start_waits_for_a_node_that_catches_up_and_says_so(case, monkeypatch, tmp_path):
    report, task = ADVANCING[case]
    network = Network(monkeypatch, tmp_path, report, ready_at=HOUR)
    network.up()
    assert (network.is_ready, network.seconds) == (True, HOUR + STEP_SECONDS)
    assert network.notes[0].startswith(f"still waiting; node 3 {task}")
    assert HOUR / 120 <= len(network.notes) <= HOUR / catching_up.NOTE_SECONDS


@pytest.mark.parametrize("case", FUTILE)
def test_detached_start_fails_once_the_work_leads_nowhere(case, monkeypatch, tmp_path):
    network = Network(monkeypatch, tmp_path, FUTILE[case], ready_at=HOUR)
    with pytest.raises(NetworkFailed, match=r"not ready after 180 s without progress \(node 3\)"):
        network.up()


@pytest.mark.parametrize("health", [None, {"replaying": [], "joining": [], "verified_height": None}])
def test_growing_chains_of_other_nodes_do_not_delay_the_timeout(health, monkeypatch, tmp_path):
    network = Network(monkeypatch, tmp_path, lambda at: health, ready_at=HOUR)
    with pytest.raises(NetworkFailed, match=r"not ready after 180 s \(node 3\)"):
        network.up()
    assert network.seconds == READY_TIMEOUT_SECONDS + STEP_SECONDS


def test_foreground_start_has_no_timeout_and_names_the_late_node_once(monkeypatch, tmp_path):
    network = Network(monkeypatch, tmp_path, lambda at: None, ready_at=600)
    monkeypatch.setattr(supervisor, "EXPLAIN_SECONDS", 45)
    network.up(None)
    assert (network.is_ready, network.notes) == (True, ["still waiting for node 3"])


def test_recovery_from_a_fault_may_take_as_long_as_a_replay(monkeypatch, tmp_path):
    network = Network(monkeypatch, tmp_path, ADVANCING["replay"][0], ready_at=HOUR)
    assert network.recover() == [("beacon", HOUR)]
    assert network.notes[0].startswith("still waiting; node 3 is replaying beacon")


def test_recovery_from_a_fault_fails_once_the_replay_stops(monkeypatch, tmp_path):
    with pytest.raises(UserError, match="within 120 s of the last progress"):
        Network(monkeypatch, tmp_path, FUTILE["replay that stops"], ready_at=HOUR).recover()
