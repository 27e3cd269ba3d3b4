"""Measures one node's JSON-RPC throughput, its effect on finality, and how fast new heads reach many subscribers."""

from __future__ import annotations

import json
import multiprocessing
import random
import time
from collections.abc import Callable
from functools import partial
from multiprocessing.synchronize import Event
from typing import Any

import trio

from benchmarks.cluster import AccountSigner, BenchmarkNetwork
from benchmarks.connection import RawConnection, subscription
from benchmarks.statistics import PAIRS, Figure, percentile
from shardnet.client.rpc import ShardClient

RATE_SECONDS = 5.0
BATCH_CALLS = 1000
ADDRESSES = 1000
PAIR_TRANSFERS = 8
SUBSCRIBERS = 200
HEADS = 20
LOADED_SHARD = 0


def _call(identity: int, method: str, *params: object) -> dict[str, object]:
    return {"jsonrpc": "2.0", "id": identity, "method": method, "params": params}


def _requests() -> dict[str, tuple[bytes, int]]:
    """Return the encoded request and its number of calls for each kind of load."""
    rng = random.Random(4)
    balances = [_call(i, "eth_getBalance", "0x" + rng.randbytes(20).hex(), "latest") for i in range(ADDRESSES)]
    return {
        "eth_chainId, one by one": (json.dumps(_call(1, "eth_chainId")).encode(), 1),
        "eth_blockNumber, batches of 1000": (json.dumps([_call(i, "eth_blockNumber") for i in range(BATCH_CALLS)]).encode(), BATCH_CALLS),
        "eth_getBalance, batches of 1000": (json.dumps(balances).encode(), ADDRESSES),
    }


_TARGETS = (1500.0, 20_000.0, 5000.0)


def measure_rpc(cluster: BenchmarkNetwork) -> list[Figure]:
    """Measure calls per second on one connection to node 0, and finality on node 1 with and without that load."""
    url = cluster.url(0, LOADED_SHARD)
    figures = []
    for (name, (request, calls)), target in zip(_requests().items(), _TARGETS, strict=True):
        figures.append(Figure("rpc", name, _rate(url, request, calls), "1/s", target, at_least=True))
    return figures + _finality(cluster, url)


def _rate(url: str, request: bytes, calls: int) -> float:
    connection = RawConnection(url)
    response = connection.exchange(request).body
    assert b'"error"' not in response, response[:200]
    started = time.monotonic()
    count = 0
    while (took := time.monotonic() - started) < RATE_SECONDS:
        connection.exchange(request)
        count += calls
    return count / took


def _load(url: str, request: bytes, stop: Event) -> None:
    connection = RawConnection(url)
    while not stop.is_set():
        connection.exchange(request)


def _finality(cluster: BenchmarkNetwork, url: str) -> list[Figure]:
    """Compare time to finality with and without JSON-RPC load, in back-to-back pairs of alternating order."""
    rng = random.Random(5)
    sender = AccountSigner(cluster.rpc(LOADED_SHARD, 1), LOADED_SHARD, 3)
    idle: list[float] = []
    loaded: list[float] = []
    ratios = []
    for pair in range(PAIRS):
        found: dict[bool, list[float]] = {}
        for is_loaded in (False, True) if pair % 2 == 0 else (True, False):
            found[is_loaded] = _under_load(url, partial(_transfers, rng, sender)) if is_loaded else _transfers(rng, sender)
        idle += found[False]
        loaded += found[True]
        ratios.append(percentile(found[True], 0.5) / percentile(found[False], 0.5))
    return [
        Figure("rpc", "transfer until finalized, idle, p50", percentile(idle, 0.5), "s"),
        Figure("rpc", "transfer until finalized, full RPC load, p50", percentile(loaded, 0.5), "s"),
        Figure.of_pairs("rpc", "loaded / idle, median of pairs", ratios, "", 1.2),
    ]


def _under_load(url: str, measure: Callable[[], list[float]]) -> list[float]:
    context = multiprocessing.get_context("spawn")
    stop = context.Event()
    clients = [context.Process(target=_load, args=(url, request, stop)) for request, _ in _requests().values()]
    for client in clients:
        client.start()
    time.sleep(2)  # Let the clients reach full speed.
    try:
        return measure()
    finally:
        stop.set()
        for client in clients:
            client.join()


def _transfers(rng: random.Random, sender: AccountSigner) -> list[float]:
    times = []
    for _ in range(PAIR_TRANSFERS):
        time.sleep(rng.uniform(0.2, 1.2))
        times.append(sum(sender.time_transfer(rng.randbytes(20))))
    return times


def measure_subscribers(cluster: BenchmarkNetwork) -> list[Figure]:
    """Measure the time between the first and the last of many `newHeads` subscribers receiving the same head."""
    rpc = cluster.rpc(LOADED_SHARD)
    sender = AccountSigner(rpc, LOADED_SHARD, 4)
    signed = [sender.sign(bytes(20), 1) for _ in range(2 * HEADS)]
    spreads = trio.run(_spreads, cluster.url(0, LOADED_SHARD), rpc, signed)
    return [
        Figure("subscribers", f"head at all {SUBSCRIBERS}, p50", percentile(spreads, 0.5) * 1000, "ms"),
        Figure("subscribers", f"head at all {SUBSCRIBERS}, worst of {HEADS}", max(spreads) * 1000, "ms", 100.0),
    ]


async def _spreads(url: str, rpc: ShardClient, signed: list[str]) -> list[float]:
    arrivals: dict[str, list[float]] = {}
    complete = trio.Event()

    async def listen(task_status: Any) -> None:
        async with subscription(url, "newHeads") as connection:
            task_status.started()
            while True:
                head = json.loads(await connection.get_message())["params"]["result"]
                arrivals.setdefault(head["number"], []).append(time.monotonic())
                if sum(len(seen) == SUBSCRIBERS for seen in arrivals.values()) == HEADS:
                    complete.set()

    async with trio.open_nursery() as nursery:
        for _ in range(SUBSCRIBERS):
            await nursery.start(listen)
        for raw in signed:
            await trio.to_thread.run_sync(rpc.call, "eth_sendRawTransaction", raw)
            with trio.move_on_after(1.1):
                await complete.wait()
                break
        nursery.cancel_scope.cancel()
    assert complete.is_set(), f"not {HEADS} heads with {2 * HEADS} transfers"
    return [times[-1] - times[0] for times in arrivals.values() if len(times) == SUBSCRIBERS]
