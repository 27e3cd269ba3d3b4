"""Reads at `latest` succeed on a real node while forced handovers undo its newest blocks."""

import json
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from random import Random
from threading import Event

import psutil
import pytest

from node.rpc.errors import BUSY
from shardnet.client.rpc import CallRefused, Client
from tests.e2e.harness import NodeCluster, make_options, wait_for
from tests.waiting import HANG_TIMEOUT_SECONDS

ACCOUNT = "0x" + "11" * 20
READS = [
    ("eth_getTransactionCount", ACCOUNT, "latest"),
    ("eth_getBlockByNumber", "latest", False),
    ("eth_call", {"to": ACCOUNT}, "latest"),
    ("eth_estimateGas", {"to": ACCOUNT}),
    ("eth_getLogs", {}),
    ("eth_gasPrice",),
    ("eth_feeHistory", "0x2", "latest", []),
    ("eth_getStorageValues", {ACCOUNT: ["0x0", "0x1"]}),
    ("eth_simulateV1", {"blockStateCalls": [{}]}),
    ("shard_getBalances", ACCOUNT),
    ("beacon_getDelegations", ACCOUNT),
]
UNDONE_BLOCKS = 4
SLOW_ROLLBACKS = ("shardnet_limit_hits_total", (("limit", "rollback_wait_seconds_max"),))


def read_until(url, done):
    """Repeat all reads until `done` is set. Return the errors of those that were refused as busy."""
    refusals = []
    with closing(Client(url, HANG_TIMEOUT_SECONDS)) as client:
        while not done.is_set():
            for read in READS:
                try:
                    assert client.call(*read) is not None, read
                except CallRefused as error:
                    if error.code != BUSY:
                        raise
                    refusals.append(str(error))
    return refusals


@pytest.fixture
def hurried(tmp_path):
    """A node with sampled committees, short epochs and blocks of 30 ms. Its view timeouts stay those of 1 s blocks."""
    options = make_options(nodes=1, validators_per_node=8, committees="sampled", block_time_ms=1000, epoch_length=4)
    cluster = NodeCluster(tmp_path / "network", options)
    genesis = json.loads(cluster.layout.genesis.read_text())
    genesis["parameters"] |= {"block_time_ms": 30, "idle_block_time_ms": 30, "developer_controls": False}
    cluster.layout.genesis.write_text(json.dumps(genesis))
    try:
        cluster.start()
        cluster.wait_ready()
        yield cluster
    finally:
        cluster.stop()


@pytest.mark.release
def test_reads_at_latest_succeed_while_forced_handovers_undo_blocks(hurried):
    done = Event()
    random = Random(0)

    def force_handover():
        """Pause an executor, and return whether the test is over."""
        # A shard whose executor pauses for about ten beacon blocks confirms its last block too late.
        executor = random.choice(psutil.Process(hurried.processes[0].pid).children())
        executor.suspend()
        try:
            time.sleep(random.uniform(0.1, 0.5))
        finally:
            executor.resume()
        undone = sum(value for (name, _), value in hurried.scrape().items() if name == "shardnet_blocks_undone_total")
        return undone >= UNDONE_BLOCKS or any(reader.done() for reader in readers)

    with ThreadPoolExecutor() as threads:
        readers = [threads.submit(read_until, hurried.options.url(0, shard), done) for shard in (0, 1)]
        try:
            wait_for(f"{UNDONE_BLOCKS} undone blocks", force_handover)
        finally:
            done.set()
        refusals = [refusal for reader in readers for refusal in reader.result()]
    # A read may be refused only if the machine was so slow that a rollback outlasted the wait for it.
    assert refusals == [] or hurried.scrape().get(SLOW_ROLLBACKS)
