"""A two-node network in which every node prunes, and the waits for its rounds of pruning."""

from __future__ import annotations

import json
import re
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from shardnet.cluster.generation.configs import edit_config
from shardnet.cluster.generation.toml_edits import add_setting
from tests.e2e.harness import SHARDS, NodeCluster, make_options, wait_for
from tests.e2e.watching import require_all_running
from tests.waiting import HANG_TIMEOUT_SECONDS

KEEP = "16s"
"""The shortest that the network allows: 64 blocks."""
BEACON = SHARDS
MAJOR, MINOR = 0, 1
"""Node 0 runs validators 0 to 4, so the chains continue without node 1. Node 0 has compact storage, and node 1 the full format."""
MINOR_VALIDATOR = 5
ROUND_POLL_SECONDS = 0.002
"""One chain's round of pruning takes only some tens of ms."""
_PRUNED = re.compile(rb" pruned chain=(\d+) begins=(\d+)\n")


class Rounds:
    """Follows the completed rounds of pruning in a node's log."""

    def __init__(self, log: Path) -> None:
        self._log, self._offset = log, 0
        self._begins = [0] * (BEACON + 1)

    def _read(self) -> list[int]:
        """Return the chains whose history has become shorter since the last call."""
        with self._log.open("rb") as log:
            log.seek(self._offset)
            text = log.read()
        self._offset += text.rfind(b"\n") + 1
        shortened = []
        for chain, begins in (map(int, found) for found in _PRUNED.findall(text)):
            if begins > self._begins[chain]:
                self._begins[chain] = begins
                shortened.append(chain)
        return shortened

    def begins(self) -> list[int]:
        """Return the height at which each chain's history begins: the shards, then the beacon chain."""
        self._read()
        return list(self._begins)

    def wait_past(self, heights: Sequence[int]) -> None:
        """Wait until the node has deleted these blocks and their states. Only a standstill fails, as speed varies by machine."""
        while (reached := self.begins()) and any(first <= height + 1 for first, height in zip(reached, heights, strict=True)):
            wait_for(f"pruning from {reached} towards {heights} in {self._log}", lambda reached=reached: self.begins() != reached)

    def wait_next(self, chain: int) -> None:
        """Return as soon as the node has pruned `chain` once more. It is then pruning the next chain."""
        self._read()
        deadline = time.monotonic() + HANG_TIMEOUT_SECONDS
        while chain not in self._read():
            require_all_running()
            assert time.monotonic() < deadline, f"no round of pruning of chain {chain} in {self._log}"
            time.sleep(ROUND_POLL_SECONDS)


def heights(cluster: NodeCluster, node: int = MAJOR) -> list[int]:
    """Return the height of each chain's newest block: the shards, then the beacon chain."""
    shards = [int(cluster.client(node, shard).call("eth_blockNumber"), 16) for shard in range(SHARDS)]
    return [*shards, int(cluster.client(node).call("beacon_getHead")["number"], 16)]


def wait_pruned(cluster: NodeCluster, last: Sequence[int]) -> None:
    """Wait until every running node has deleted each chain's blocks up to the heights in `last`."""
    for node in cluster.processes:
        Rounds(cluster.layout.log(node)).wait_past(last)
    cluster.require_alive()


@contextmanager
def pruning_network(folder: Path) -> Iterator[NodeCluster]:
    """Start the network and yield it once it is ready."""
    options = make_options(nodes=2, validators_per_node=3, epoch_length=4, block_time_ms=250, idle_block_time_ms=250, storage="full")
    cluster = NodeCluster(folder, options)
    files = [cluster.layout.validator_keys(node) for node in (MAJOR, MINOR)]
    keys = [key for file in files for key in json.loads(file.read_text())]
    for node, own in ((MAJOR, keys[:MINOR_VALIDATOR]), (MINOR, keys[MINOR_VALIDATOR:])):
        files[node].write_text(json.dumps(own))
        edit_config(cluster.layout.config(node), lambda text: add_setting(text, "keep", KEEP))
    edit_config(cluster.layout.config(MAJOR), lambda text: add_setting(text, "storage", "compact"))
    try:
        cluster.start()
        cluster.wait_ready()
        yield cluster
    finally:
        cluster.stop()
