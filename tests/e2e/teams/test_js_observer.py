"""Runs the js-libp2p observer of docs/reference/protocol/wire.md against real nodes."""

import os
import re
import subprocess
from collections.abc import Iterator

import pytest

from tests.e2e.background import background
from tests.e2e.harness import ROOT, NodeCluster, make_options, running
from tests.e2e.watching import wait_for
from tests.waiting import HANG_TIMEOUT_SECONDS

FOLDER = ROOT / "docs/examples/observer"
OPTIONS = {"cwd": FOLDER, "env": os.environ | {"PATH": f"{ROOT / '.venv/node22/bin'}{os.pathsep}{os.environ['PATH']}"}}
RECEIVER = "0x" + "12" * 20

pytestmark = [
    pytest.mark.e2e,
    pytest.mark.release,
    pytest.mark.skipif(not (FOLDER / "node_modules").exists(), reason="js-libp2p is not installed: run make clients with Node 22"),
]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeCluster]:
    with running(tmp_path_factory.mktemp("observed") / "network", make_options(2, idle_block_time_ms=3000)) as cluster:
        yield cluster


def address_of(cluster: NodeCluster) -> str:
    return cluster.layout.peer_address(cluster.options, 0)


def failure_of(address: str, old: str = "", new: str = "") -> str:
    """Run the observer, with a change to its source, until it fails. Return its last line."""
    source = (FOLDER / "observer.js").read_text()
    assert old in source
    command = ["node", "--input-type=module", "--eval", source.replace(old, new), "observer.js", address]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=HANG_TIMEOUT_SECONDS, **OPTIONS)
    assert done.returncode == 1, done.stderr
    return done.stderr.splitlines()[-1]


def wait_for_line(cluster: NodeCluster, pattern: str) -> None:
    wait_for(f"the log line {pattern}", lambda: re.search(pattern, cluster.layout.log(0).read_text()))


def test_observer_outlasts_a_silent_peer_and_prints_messages_in_both_directions(cluster: NodeCluster) -> None:
    with background("observer", ["node", "observer.js", address_of(cluster)], **OPTIONS) as observer:
        wait_for("both subscriptions", lambda: observer.stderr.read_text().count("listening to") == 2)
        assert "its log says why" in failure_of(address_of(cluster), "/shardnet/sync/1", "/unused/1")
        wait_for_line(cluster, r"peer_dropped peer=16U\w+ address=127.0.0.1 reason=silent")
        for source, destination in ("01", "10"):
            sent = cluster.send("--from", "0", "--to", RECEIVER, "--value", "1.5", "--shard", source, "--to-shard", destination)
            assert sent.returncode == 0, sent.stderr
            printed = next(event for event in observer.events() if event["source"] == source)
            expected = {"destination": destination, "nonce": "0", "kind": "0", "to": RECEIVER, "amount": str(15 * 10**17), "data": "0x"}
            assert {name: printed[name] for name in expected} == expected
    assert [key for key, count in cluster.scrape().items() if key[0] == "shardnet_peer_penalties_total" and count] == []


def test_node_explains_why_it_refuses_the_default_key(cluster: NodeCluster) -> None:
    assert " log" in failure_of(address_of(cluster), '"secp256k1"', '"Ed25519"')
    (shown,) = re.findall(r"^peer_refused .*", (ROOT / "docs/reference/protocol/wire.md").read_text(), re.MULTILINE)
    wait_for_line(cluster, r"\w+".join(map(re.escape, shown.split("..."))))


def test_wrong_address_gets_a_sentence(cluster: NodeCluster) -> None:
    assert failure_of("nonsense").endswith("as HOST:PORT:PEERID")
    assert failure_of(address_of(cluster)[:-5]).startswith("cannot connect")
