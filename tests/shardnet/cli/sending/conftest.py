import time

import pytest

from tests.shardnet.apps.following.stage import Stage
from tests.shardnet.cli.sending.proxy import Proxy
from tests.shardnet.cli.sending.world import World
from tests.shardnet.dev.support import running


@pytest.fixture(scope="package")
def shared():
    with running() as dev:
        yield dev


@pytest.fixture
def world(shared, tmp_path, capsys, monkeypatch):
    """Yield a network at genesis behind a proxy. The proxy's outages move the clock, so that no test awaits a time limit."""
    monotonic = time.monotonic
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("shardnet.client.sent.guard.PAUSE_SECONDS_MAX", 0.001)
    with Proxy() as proxy:
        stage = Stage(shared, shared.client, None, tmp_path)
        stage.reset()
        proxy.callback(stage.kill)
        with monkeypatch.context() as patch:
            patch.setattr(time, "monotonic", lambda: monotonic() + proxy.skipped_seconds)
            yield World(shared, proxy, stage, capsys)
