"""However a search ends, `dev` then serves the state from before it."""

import json
import signal
import subprocess
import sys
import urllib.request
from contextlib import contextmanager
from functools import partial
from itertools import count

import pytest
from websockets.sync.client import connect

from primitives.errors import UserError
from shardnet.client.rpc import CallRefused, Client
from shardnet.testing import OrderFailed
from shardnet.testing import connect as connect_network
from shardnet.testing.explore import session
from shardnet.testing.process import DevProcess
from tests.e2e.clients import PACKAGES, require_installed
from tests.shardnet.states.support import KIT, users
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.long, pytest.mark.e2e]
release = pytest.mark.release
PYTHON = """
import itertools, sys
from shardnet.testing import Step, connect
from shardnet.testing.explore import session
serve = session._serve
def serve_and_tell(shard, id, tasks):
    print(id, flush=True)
    return serve(shard, id, tasks)
session._serve = serve_and_tell
network = connect(sys.argv[1])
runs = itertools.count(1)
def hangs():
    network.shards[1].rpc("evm_mine")
    if next(runs) == int(sys.argv[2]):
        print("hanging", flush=True)
        sys.stdin.read()
network.explore({"alice": [Step("hangs", hangs)]}, lambda: True, search=sys.argv[3])
"""
JAVASCRIPT = """
import { readSync, writeSync } from "node:fs";
import { connect } from "./kit/src/index.js";
const send = fetch;
globalThis.fetch = (url, request) => {
  const { method, params } = JSON.parse(request.body);
  if (method === "dev_guardExploring") writeSync(1, `${params[0]}\\n`);
  return send(url, request);
};
const network = await connect(process.argv[2]);
let runs = 0;
async function hangs() {
  await network.shards[1].mine({ blocks: 1 });
  if (++runs !== Number(process.argv[3])) return;
  writeSync(1, "hanging\\n");
  readSync(0, Buffer.alloc(1)); // This blocks the event loop, as a breakpoint does.
}
await network.explore({ alice: [{ name: "hangs", run: hangs }] }, () => true, { search: process.argv[4] });
"""


@contextmanager
def hanging_test(language, folder, url, search, run):
    """Yield a test process and the id of its session, once its step hangs.

    The first run of the step is on the real chains. With "states", the second is in the model.
    """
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
    with subprocess.Popen([*command, url, str(run), search], cwd=folder, **pipes, **restore) as process:
        try:
            id = process.stdout.readline().strip()
            assert process.stdout.readline() == "hanging\n"
            yield process, id
        finally:
            process.kill()


def assert_ordinary(probes):
    """Check that blocks are real, and that no message is held."""
    start = probes.network.snapshot()
    assert probes.far_height() == probes.height
    assert [message.success for message in probes.network.wait_for_messages(probes.asks("noteRandom()")())] == [True]
    probes.network.revert(start)


@pytest.mark.parametrize("language", ["python", "javascript"])
@pytest.mark.parametrize(
    ("search", "run", "number"),
    [
        ("delays", 1, signal.SIGKILL),
        ("states", 2, signal.SIGKILL),
        ("states", 2, signal.SIGINT),
        pytest.param("states", 1, signal.SIGKILL, marks=release),
        pytest.param("states", 1, signal.SIGINT, marks=release),
        pytest.param("delays", 1, signal.SIGINT, marks=release),
        pytest.param("random", 1, signal.SIGKILL, marks=release),
        pytest.param("random", 1, signal.SIGINT, marks=release),
    ],
)
def test_a_test_that_dies_leaves_nothing_behind(probes, tmp_path, language, search, run, number):
    with hanging_test(language, tmp_path, probes.network.url, search, run) as (process, id):
        assert probes.far_height() == probes.height + 1
        process.send_signal(number)
        assert process.wait(HANG_TIMEOUT_SECONDS) != 0
    assert not probes.far.rpc("dev_guardExploring", id), "the session still lasts"
    assert_ordinary(probes)


@pytest.mark.parametrize(
    ("search", "run", "hangs"),
    [
        pytest.param("states", 50, False, id="busy model"),
        pytest.param("states", 50, True, id="waiting model", marks=release),
        pytest.param("delays", 5, False, id="busy chains", marks=release),
        pytest.param("delays", 5, True, id="waiting chains", marks=release),
    ],
)
def test_dev_stops_on_sigterm_during_a_search(tmp_path, capfd, search, run, hangs):
    runs = count(1)

    def acts(user):
        shard.rpc("anvil_setNonce", account, hex(int(shard.rpc("eth_getTransactionCount", account, "latest"), 16) * 4 + user))
        if next(runs) != run:
            return
        dev.process.terminate()
        if hangs:
            dev.process.wait(HANG_TIMEOUT_SECONDS)

    # No two orders have the same state, so only the signal can end the search in time.
    scenario = users(**{f"user {user}": [partial(acts, user)] * 6 for user in range(4)})
    with DevProcess(["--shards", "1", "--quiet"], tmp_path) as dev, connect_network(dev.ready["url"], tmp_path) as network:
        (shard,) = network.shards
        account = network.accounts[1]
        with pytest.raises(UserError, match=f"dev has stopped during the search|{dev.ready['url']}"):
            network.explore(scenario, lambda: True, search=search, orders_max=1 if search == "states" else 10**6)
        assert dev.process.wait(HANG_TIMEOUT_SECONDS) == 0
    assert "Traceback" not in capfd.readouterr().err


def test_a_browser_sees_the_real_chains_and_cannot_change_them(probes, tmp_path):
    browser = Client(probes.far.url)
    browser.headers["User-Agent"] = "Mozilla/5.0"
    with hanging_test("python", tmp_path, probes.network.url, "states", 2) as (process, _):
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
    monkeypatch.setattr(session, "progress_line", contextmanager(lambda: (yield shown.append)))
    monkeypatch.setattr(session, "_PROGRESS_SECONDS", 0)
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


@pytest.mark.parametrize("id", ["unknown", 99, [1]])
def test_a_request_without_a_session_is_rejected_or_has_no_effect(probes, id):
    with pytest.raises(CallRefused, match="this search has ended"):
        probes.far.rpc("dev_continueExploring", id)
    assert probes.far.rpc("dev_guardExploring", id) is False
    assert probes.far.rpc("dev_endExploring", id)["coverage"] is None
