"""However a search ends, `dev` then serves the state from before it."""

import json
import signal
import subprocess
import sys
import time
import urllib.request
from contextlib import contextmanager

import pytest
from websockets.sync.client import connect

from primitives.errors import UserError
from shardnet.client.rpc import CallRefused, Client
from shardnet.testing import OrderFailed
from shardnet.testing.orders import exploration
from tests.e2e.clients import PACKAGES, require_installed
from tests.shardnet.states.support import KIT, users
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.long, pytest.mark.e2e]
PYTHON = """
import itertools, sys
from shardnet.testing import Step, connect
network = connect(sys.argv[1])
runs = itertools.count(1)
def hangs():
    network.shards[1].rpc("evm_mine")
    if next(runs) == int(sys.argv[2]):
        print("hanging", flush=True)
        sys.stdin.read()
network.explore({"alice": [Step("hangs", hangs)]}, lambda: True, search="states", seconds_max=3600)
"""
JAVASCRIPT = """
import { readSync, writeSync } from "node:fs";
import { connect } from "./kit/src/index.js";
const network = await connect(process.argv[2]);
let runs = 0;
async function hangs() {
  await network.shards[1].mine({ blocks: 1 });
  if (++runs !== Number(process.argv[3])) return;
  writeSync(1, "hanging\\n");
  readSync(0, Buffer.alloc(1)); // This blocks the event loop, as a breakpoint does.
}
await network.explore({ alice: [{ name: "hangs", run: hangs }] }, () => true, { search: "states", secondsMax: 3600 });
"""


@contextmanager
def hanging_test(language, folder, url, run):
    """Yield a test process once its step hangs. The first run is on the real chains, and the second in the model."""
    if language == "python":
        command = [sys.executable, "-c", PYTHON]
    else:
        require_installed("viem", PACKAGES / "viem")
        (folder / "kit").symlink_to(KIT)
        (folder / "node_modules").symlink_to(PACKAGES)
        (folder / "test.mjs").write_text(JAVASCRIPT)
        command = ["node", "--preserve-symlinks", "test.mjs"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    # A test runner in the background ignores SIGINT, and its children would inherit that.
    restore = {"preexec_fn": lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)}
    with subprocess.Popen([*command, url, str(run)], cwd=folder, **pipes, **restore) as process:
        try:
            assert process.stdout.readline() == "hanging\n"
            yield process
        finally:
            process.kill()


def wait_until_restored(probes):
    deadline = time.monotonic() + HANG_TIMEOUT_SECONDS
    while probes.far_height() != probes.height:
        assert time.monotonic() < deadline


def assert_ordinary(probes):
    """Check that blocks are real, and that no message is held."""
    start = probes.network.snapshot()
    assert probes.far_height() == probes.height
    assert [message.success for message in probes.network.wait_for_messages(probes.asks("noteRandom()")())] == [True]
    probes.network.revert(start)


@pytest.mark.parametrize("language", ["python", "javascript"])
@pytest.mark.parametrize(("run", "number"), [(1, signal.SIGKILL), (2, signal.SIGKILL), (2, signal.SIGINT)])
def test_a_test_that_dies_leaves_nothing_behind(probes, tmp_path, language, run, number):
    with hanging_test(language, tmp_path, probes.network.url, run) as process:
        assert probes.far_height() == probes.height + 1
        process.send_signal(number)
        assert process.wait(HANG_TIMEOUT_SECONDS) != 0
    wait_until_restored(probes)
    assert_ordinary(probes)


def test_a_browser_sees_the_real_chains_and_cannot_change_them(probes, tmp_path):
    browser = Client(probes.far.url)
    browser.headers["User-Agent"] = "Mozilla/5.0"
    with hanging_test("python", tmp_path, probes.network.url, 2) as process:
        assert int(browser.call("eth_blockNumber"), 16) == probes.height
        assert browser.call("shard_getNetwork")["shardCount"] == "0x2"
        with pytest.raises(CallRefused, match="a test is searching over states"):
            browser.call("evm_mine")
        summary = process.communicate(timeout=HANG_TIMEOUT_SECONDS)[0]
    assert summary.startswith("Searched 2 states (every order)")
    assert "Assumption: no step or check uses a browser." in summary
    browser.close()


def test_the_time_limit_fails_the_test_and_is_counted(probes):
    scenario = users(**{name: [probes.asks("note(uint256)", at) for at in range(3)] for name in "abc"})
    with pytest.raises(UserError, match=r"\(stopped at the time limit\).*\n.*use fewer users.*raise seconds_max") as raised:
        probes.explore(scenario, orders_max=1, failures_max=3, seconds_max=0.1)
    assert not isinstance(raised.value, OrderFailed)
    assert_ordinary(probes)
    with urllib.request.urlopen(probes.network.explorer + "metrics") as metrics:
        assert 'shardnet_limit_hits_total{limit="search_seconds_max"} 1.0' in metrics.read().decode()


def test_a_failure_is_reported_although_the_search_reaches_a_limit(probes):
    scenario = users(**{name: [probes.asks("addIfClosed()")] * 3 for name in "abc"}, d=[probes.opens])
    with pytest.raises(OrderFailed, match=r"\(stopped at the memory limit\)(?s:.*)Shortest failing order found"):
        probes.explore(scenario, lambda: probes.there.read.count() == 9, orders_max=1, failures_max=3, megabytes_max=2, shrink=False)


def test_progress_is_shown(probes, monkeypatch):
    shown = []
    monkeypatch.setattr(exploration, "progress_line", contextmanager(lambda: (yield shown.append)))
    probes.explore(users(bob=[probes.opens]))
    assert "explore: states searched: 1, outcomes failed: 0" in shown


def test_a_subscription_to_logs_is_refused(probes):
    with connect(probes.far.url.replace("http", "ws")) as socket:
        socket.send(json.dumps({"jsonrpc": "2.0", "id": 1, "method": "eth_subscribe", "params": ["logs", {}]}))
        id = json.loads(socket.recv(HANG_TIMEOUT_SECONDS))["result"]
        with pytest.raises(UserError, match="because a client has subscribed to logs"):
            probes.explore(users(bob=[probes.opens]))
        socket.send(json.dumps({"jsonrpc": "2.0", "id": 2, "method": "eth_unsubscribe", "params": [id]}))
        assert json.loads(socket.recv(HANG_TIMEOUT_SECONDS))["result"]
    assert_ordinary(probes)


@pytest.mark.parametrize(
    "call",
    [("dev_searchStates", 99, {}), ("dev_continueSearch", 99), ("dev_continueSearch", [1]), ("dev_beginExploring", "first", "states")],
)
def test_a_request_without_a_session_is_rejected(probes, call):
    with pytest.raises(CallRefused, match=r"this search has ended|invalid argument 0"):
        probes.far.rpc(*call)
