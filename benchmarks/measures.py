"""The benchmarks that share one running local network."""

from __future__ import annotations

import random
import sys
import time
from collections.abc import Callable
from functools import partial

import psutil

from benchmarks.cluster import BLOCK_SECONDS, AccountSigner, BenchmarkNetwork, wait_until
from benchmarks.rpc import measure_rpc, measure_subscribers
from benchmarks.statistics import Figure, percentile
from shardnet.client.rpc import ShardClient

SAMPLES = 20
IDLE_SECONDS = 60.0
IDLE_BEFORE_SECONDS = 12.0
"""Pause before an idle measurement. It exceeds two idle block times, so earlier activity has ended."""
THROUGHPUT_TRANSACTIONS = 2000
"""Transactions in the throughput run. All have one sender, whose pool limit is 2,048."""
BATCH = 100
"""Transactions per request in the throughput run."""


def measure_startup(cluster: BenchmarkNetwork) -> list[Figure]:
    """Time a restart of the network, until every node has finalized at least block 1 on every chain."""
    cluster.down()
    return [Figure("startup", "second up until ready", cluster.up(), "s", 12.0)]


def measure_latency(cluster: BenchmarkNetwork) -> list[Figure]:
    """Measure how long single transfers, sent at random times, take to reach `latest` and then `finalized`."""
    rng = random.Random(1)
    sender = AccountSigner(cluster.rpc(0), 0, 0)
    times = []
    for _ in range(SAMPLES):
        time.sleep(rng.uniform(0.2, 1.2))
        times.append(sender.time_transfer(rng.randbytes(20)))
    included, finalized = zip(*times, strict=True)
    return [
        Figure("latency", "transfer until latest, p50", percentile(included, 0.5), "s", BLOCK_SECONDS + 0.6),
        Figure("latency", "transfer until latest, p95", percentile(included, 0.95), "s"),
        Figure("latency", "latest until finalized, p50", percentile(finalized, 0.5), "s", 2 * BLOCK_SECONDS),
        Figure("latency", "latest until finalized, p95", percentile(finalized, 0.95), "s"),
    ]


def _holds_something(rpc: ShardClient, address: bytes) -> bool:
    return int(rpc.call("eth_getBalance", "0x" + address.hex(), "latest"), 16) > 0


def _crossings(rng: random.Random, source: ShardClient, destination: ShardClient, samples: int, pause: Callable[[], float]) -> list[float]:
    """Send cross-shard transfers one by one, `pause()` seconds apart. Return the time from mining to credit of each, in block times."""
    sender = AccountSigner(source, 0, 1)
    times = []
    for _ in range(samples):
        time.sleep(pause())
        receiver = rng.randbytes(20)
        assert not _holds_something(destination, receiver), "a credit is seen only at an account that had nothing"
        sender.mine(sender.sign_cross_shard(1, receiver, 7))
        included_at = time.monotonic()
        credited_at = wait_until(partial(_holds_something, destination, receiver))
        times.append((credited_at - included_at) / BLOCK_SECONDS)
    return times


def measure_crossing(cluster: BenchmarkNetwork) -> list[Figure]:
    """Measure the latency from inclusion on shard 0 to credit on shard 1, under light load and on an idle network."""
    rng = random.Random(3)
    source = cluster.rpc(0)
    destination = cluster.rpc(1)
    busy = _crossings(rng, source, destination, SAMPLES, lambda: rng.uniform(0.1, 1.1))
    idle = _crossings(rng, source, destination, 5, lambda: IDLE_BEFORE_SECONDS + rng.uniform(0, 2))
    return [
        Figure("crossing", "inclusion to credit, p50", percentile(busy, 0.5), "block times", 3.0),
        Figure("crossing", "inclusion to credit, p95", percentile(busy, 0.95), "block times", 5.0),
        Figure("crossing", "the same from idle, p50", percentile(idle, 0.5), "block times", 3.0),
        Figure("crossing", "the same from idle, worst", max(idle), "block times", 5.0),
    ]


def measure_idle(cluster: BenchmarkNetwork) -> list[Figure]:
    """Measure the CPU and memory use of all processes of an idle network."""
    time.sleep(IDLE_BEFORE_SECONDS)
    processes = cluster.process_ids()
    before = sum(map(_cpu_seconds, processes))
    started = time.monotonic()
    time.sleep(IDLE_SECONDS)
    used = (sum(map(_cpu_seconds, processes)) - before) / (time.monotonic() - started)
    memory = sum(map(_pss_bytes, processes)) / 1e9
    return [
        Figure("idle", "processor, all processes, over 60 s", used * 100, "% of one core", 35.0),
        Figure("idle", f"memory, PSS of {len(processes)} processes", memory, "GB", 1.2),
    ]


def _cpu_seconds(process: int) -> float:
    return sum(psutil.Process(process).cpu_times()[:2])


def _pss_bytes(process: int) -> int:
    """Return a process's proportional set size, or its resident size on systems other than Linux."""
    if sys.platform == "linux":
        return psutil.Process(process).memory_full_info().pss
    return psutil.Process(process).memory_info().rss


def measure_throughput(cluster: BenchmarkNetwork) -> list[Figure]:
    """Measure how fast shard 0 accepts and mines one account's transfers, sent in batches over one connection."""
    rpc = cluster.rpc(0)
    sender = AccountSigner(rpc, 0, 2)
    signed = [sender.sign(b"\x99" * 20, 1) for _ in range(THROUGHPUT_TRANSACTIONS)]
    started = time.monotonic()
    last = None
    for first in range(0, len(signed), BATCH):
        last = rpc.batch([("eth_sendRawTransaction", [raw]) for raw in signed[first : first + BATCH]])[-1]
    accepted = time.monotonic() - started
    mined = wait_until(partial(rpc.call, "eth_getTransactionReceipt", last)) - started
    return [
        Figure("throughput", "transfers accepted", len(signed) / accepted, "1/s"),
        Figure("throughput", "transfers in blocks", len(signed) / mined, "1/s"),
    ]


MEASURES: dict[str, Callable[[BenchmarkNetwork], list[Figure]]] = {
    "startup": measure_startup,
    "latency": measure_latency,
    "crossing": measure_crossing,
    "idle": measure_idle,
    "throughput": measure_throughput,
    "rpc": measure_rpc,
    "subscribers": measure_subscribers,
}
