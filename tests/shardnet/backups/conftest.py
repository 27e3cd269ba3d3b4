import time

import pytest

from shardnet.cluster.backups import actions
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.ignoring import hide_from_git
from shardnet.cluster.layout import Options
from tests.shardnet.backups.support import write


class SkippingClock:
    """A stand-in for the `time` module, whose `sleep` moves the clock forward instead of waiting."""

    def __init__(self):
        self._skipped = 0.0

    def time(self):
        return time.time() + self._skipped

    def sleep(self, seconds):
        self._skipped += seconds


@pytest.fixture(autouse=True)
def restore_clock(monkeypatch):
    """The clock of `restore`, which would otherwise wait for the next second each time."""
    clock = SkippingClock()
    monkeypatch.setattr(actions, "time", clock)
    return clock


@pytest.fixture
def network(tmp_path, monkeypatch):
    """Two nodes with small stores, in the default folder."""
    monkeypatch.chdir(tmp_path)
    write_network(tmp_path / ".shardnet", Options(nodes=2, shards=1), None)
    hide_from_git(tmp_path / ".shardnet")
    write(tmp_path / ".shardnet", b"!mark", b"backed up")
    return tmp_path / ".shardnet"
