"""Compares the response times of shardnet and anvil for estimating and tracing a swap. Starts one node of each."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from statistics import median

import coincurve

from benchmarks.cluster import CHAIN_ID_BASE
from benchmarks.load.anvil import find_anvil
from benchmarks.load.networks import Settings, fresh_anvil, fresh_shardnet
from benchmarks.load.pools import SMALL_GAS, Pool, find_pool, swap_call
from benchmarks.load.stage import Account
from benchmarks.statistics import Figure
from primitives.dev_accounts import TEST_ACCOUNTS
from shard.transactions.rlp import creation_address
from shardnet.client.rpc import Client

NAME = "swap-calls"
REQUESTS = 30
"""Number of times that each request is sent to each node."""
RATIOS_MAX = {"eth_estimateGas": 5.0, "callTracer": 10.0}
"""Target for each request: the highest acceptable multiple of anvil's time."""


def _prepare(client: Client, pool: Pool) -> dict[str, Callable[[], object]]:
    """Deploy a pool and mine one swap. Return functions that estimate the next swap and trace the mined one."""
    account = Account(client, CHAIN_ID_BASE, coincurve.PrivateKey.from_hex(TEST_ACCOUNTS[0].key.removeprefix("0x")))
    trader = creation_address(account.address, 0)
    account.finish([account.send(*transaction) for transaction in pool.setup(account.address, 0, CHAIN_ID_BASE)])
    mined = account.send(SMALL_GAS, trader, 0, swap_call(0, 0))
    account.finish([mined])
    swap = {"from": "0x" + account.address.hex(), "to": "0x" + trader.hex(), "data": "0x" + swap_call(0, 1).hex()}
    return {
        "eth_estimateGas": lambda: client.call("eth_estimateGas", swap),
        "callTracer": lambda: client.call("debug_traceTransaction", mined, {"tracer": "callTracer"}),
    }


def _milliseconds(request: Callable[[], object]) -> float:
    started = time.perf_counter()
    request()
    return 1000 * (time.perf_counter() - started)


def measure_swap_calls() -> list[Figure]:
    """Send each request to both nodes in turn, and compare the median times. Raise `UserError` if anvil is not installed."""
    program, pool = find_anvil(Path.cwd()), find_pool(None, Path.cwd())
    settings = Settings(nodes=1, shards=1, block_seconds=1.0, gas_limit=150_000_000, chain_id=CHAIN_ID_BASE)
    figures = []
    with (
        fresh_shardnet(settings) as shardnet,
        fresh_anvil(settings, program) as anvil,
        closing(Client(shardnet.url(0))) as our_client,
        closing(Client(anvil.url(0))) as their_client,
    ):
        ours, theirs = _prepare(our_client, pool), _prepare(their_client, pool)
        for name, ratio_max in RATIOS_MAX.items():
            pairs = [(_milliseconds(ours[name]), _milliseconds(theirs[name])) for _ in range(REQUESTS)]
            our_ms, their_ms = (median(times) for times in zip(*pairs, strict=True))
            figures.append(Figure(NAME, f"{name} of a swap in {pool.description}", our_ms, "ms"))
            figures.append(Figure(NAME, f"{name}, relative to anvil", our_ms / their_ms, "x", ratio_max))
    return figures
