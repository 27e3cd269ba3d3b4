"""Reads at `latest` succeed on a real node while forced handovers undo its newest blocks."""

import time
from concurrent.futures import ThreadPoolExecutor
from random import Random
from threading import Event

import pytest

from benchmarks.soak.network import create, running
from benchmarks.soak.restart import wait_for_new_blocks
from shardnet.client.rpc import Client
from shardnet.cluster.layout import Options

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
UNDONE_BLOCKS, TIMEOUT_SECONDS = 4, 240


def read_until(url, done):
    client = Client(url, TIMEOUT_SECONDS)
    while not done.is_set():
        for read in READS:
            assert client.call(*read) is not None, read
    client.close()


@pytest.mark.long
def test_reads_at_latest_succeed_while_forced_handovers_undo_blocks(tmp_path):
    cluster = create(tmp_path, Options(nodes=1, validators_per_node=8, shards=2, block_time_ms=30, epoch_length=4))
    done, random, deadline = Event(), Random(0), time.monotonic() + TIMEOUT_SECONDS
    with running(cluster) as network, ThreadPoolExecutor() as threads:
        wait_for_new_blocks(network)
        readers = [threads.submit(read_until, cluster.url(0, shard), done) for shard in (0, 1)]
        try:
            while cluster.metrics(0).get(("shardnet_blocks_undone_total", ""), 0) < UNDONE_BLOCKS:
                assert time.monotonic() < deadline, "too few handovers were forced"
                # A shard whose executor pauses for about ten beacon blocks confirms its last block too late.
                executor = random.choice(network.processes(0)[1:])
                executor.suspend()
                time.sleep(random.uniform(0.1, 0.5))
                executor.resume()
                time.sleep(random.uniform(0, 0.1))
        finally:
            done.set()
        for reader in readers:
            reader.result()
