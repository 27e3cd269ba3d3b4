"""The default network takes a burst of messages while a node is killed and restarted. None fails, and each arrives once.

`BURST_TRANSFERS` and `BURST_CALLS` set the size. With `-s`, the test prints its progress, the refusals and each node's peak memory.
"""

import os
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import psutil
import pytest

from benchmarks.load.memory import PeakMemory
from primitives.economy import STAKING
from primitives.hashing import keccak256
from tests.e2e.faults.burst import RECEIVER, Burst, offer, prepare
from tests.e2e.harness import NODES, SHARDS, NodeCluster, balance, final_blocks, options_of_up, running, wait_for, with_reserved_ports
from tests.e2e.message_load import require_no_protocol_penalty

TRANSFERS = int(os.environ.get("BURST_TRANSFERS", "4000"))
CALLS = int(os.environ.get("BURST_CALLS", "400"))
RECEIPTS = 2 * TRANSFERS + 3 * CALLS
"""Each message is sent and delivered, and each call also has a callback."""
VICTIM = 2
TAKEN = 2
"""The state that `orders.vy` logs for a call that succeeded."""


class Ledger:
    """The receipts of all transactions and deliveries that node 0 has finalized since this object was created."""

    def __init__(self, cluster: NodeCluster) -> None:
        self.receipts: list[Any] = []
        self.heights = [chain.head.number for chain in cluster.chains()[:SHARDS]]
        self._cluster = cluster
        self._began = time.monotonic()

    def wait_for_count(self, count: int) -> None:
        """Wait for `count` receipts, for as long as new ones appear."""
        while len(self.receipts) < count:
            wait_for(f"progress after {len(self.receipts)} of {RECEIPTS} receipts", self.read)

    def read(self) -> bool:
        """Read the new blocks, and assert that nothing in them failed. Return whether they had receipts."""
        before = len(self.receipts)
        for shard, chain in enumerate(self._cluster.chains()[:SHARDS]):
            for height in range(self.heights[shard] + 1, chain.finalized.number + 1):
                receipts = self._cluster.client(0, shard).call("eth_getBlockReceipts", hex(height))
                failed = [each["transactionHash"] for each in receipts if each["status"] != "0x1"]
                assert not failed, f"{len(failed)} of {len(receipts)} transactions failed in block {height} of shard {shard}"
                # After each epoch, the beacon chain sends every shard a settlement.
                self.receipts += [each for each in receipts if each["to"] != "0x" + STAKING.hex()]
                self.heights[shard] = height
        return len(self.receipts) > before

    def logs_of(self, address: str) -> list[Any]:
        return [log for receipt in self.receipts for log in receipt["logs"] if log["address"] == address]

    def report(self, event: str) -> None:
        print(f"{time.monotonic() - self._began:.0f} s, {len(self.receipts):,} of {RECEIPTS:,} receipts, heights {self.heights}: {event}")


@contextmanager
def reporting_memory(cluster: NodeCluster) -> Iterator[None]:
    """Print the most memory that each node used together with its child processes during a `with` block."""

    def process_ids(node: int) -> list[int]:
        main = cluster.processes.get(node)
        return [] if main is None else [main.pid, *(child.pid for child in psutil.Process(main.pid).children(recursive=True))]

    with ExitStack() as stack:
        peaks = [stack.enter_context(PeakMemory(partial(process_ids, node))) for node in range(NODES)]
        try:
            yield
        finally:
            print("peak memory by node, with children and without mapped files:", *(f"{peak.megabytes or 0:.0f} MB" for peak in peaks))


def require_each_once(cluster: NodeCluster, burst: Burst, ledger: Ledger) -> None:
    hashes = {receipt["transactionHash"] for receipt in ledger.receipts}
    assert len(hashes) == len(ledger.receipts) == RECEIPTS
    assert {"0x" + keccak256(raw).hex() for sender in burst.senders for raw in sender.transactions} <= hashes
    assert sum(receipt["to"] == "0x" + RECEIVER.hex() for receipt in ledger.receipts) == TRANSFERS
    for node in range(NODES):
        assert balance(cluster.client(node, 1), "0x" + RECEIVER.hex(), "finalized") == TRANSFERS * (TRANSFERS + 1) // 2
    calls = ledger.logs_of(burst.callee)
    assert sorted(int(log["data"], 16) for log in calls) == list(range(CALLS))
    # A delivery's hash is the id of its message.
    callbacks = [(log["topics"][1], int(log["data"][:66], 16)) for log in ledger.logs_of(burst.caller)]
    assert sorted(callbacks) == sorted((log["transactionHash"], TAKEN) for log in calls)


@pytest.mark.timeout(600 + RECEIPTS // 20)
def test_every_message_of_a_burst_arrives_once_although_a_node_is_killed(tmp_path: Path) -> None:
    with running(tmp_path / "network", with_reserved_ports(options_of_up())) as cluster, reporting_memory(cluster):
        burst = prepare(cluster, TRANSFERS, CALLS)
        ledger = Ledger(cluster)
        with ThreadPoolExecutor(len(burst.senders)) as threads:
            offers = [threads.submit(offer, cluster, sender, index) for index, sender in enumerate(burst.senders)]
            ledger.wait_for_count(RECEIPTS // 10)
            cluster.kill(VICTIM)
            ledger.report(f"killed node {VICTIM}")
            assert len(ledger.receipts) < RECEIPTS, "the burst was over before the kill: raise BURST_TRANSFERS"
            cluster.wait_growth(0, 2)
            cluster.start(VICTIM)
            ledger.read()
            ledger.report(f"restarted node {VICTIM}")
        print("refusals at admission, all sent again:", dict(sum((each.result() for each in offers), Counter())) or "none")
        ledger.wait_for_count(RECEIPTS)
        ledger.report("all arrived")

        cluster.wait_ready(VICTIM)
        cluster.wait_growth(0, 2)  # These blocks would show a late duplicate.
        ledger.read()
        cluster.wait_in_step()
        require_each_once(cluster, burst, ledger)
        for shard, height in enumerate(ledger.heights):
            assert len({tuple(final_blocks(cluster.client(node), height, height, shard)) for node in range(NODES)}) == 1
        for node in range(NODES):
            assert not any(count for (name, _), count in cluster.scrape(node).items() if name == "shardnet_executor_restarts_total")
        require_no_protocol_penalty(cluster)
        cluster.audit()
