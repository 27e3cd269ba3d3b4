"""Measures how much endless calls and endless transactions slow down an honest user of a four-node network."""

from __future__ import annotations

import secrets
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from statistics import median

from benchmarks.cluster import AccountSigner, BenchmarkNetwork, running_cluster
from benchmarks.statistics import PAIRS, Figure
from primitives.dev_accounts import COIN
from shardnet.client.rpc import CallRefused
from shardnet.client.sender import TIP_WEI, Fees, TransactionSender, load_account
from shardnet.cluster.layout import Options

ENDLESS = "60015f5260026020525f196040525b5f5f60605f60075afa50600e56"
"""Code that calls the precompile ecMul forever. With a block's gas, it far outlasts the time limits of calls and transactions."""
HASHING = "5f355b60205f205f52600190038060025700"
"""Code that hashes as often as its call data says, for 74 gas each."""
CALLERS = 4
SENDERS = 60
SLOW_SECONDS = 0.5
FLOOD_SECONDS_MAX = 190.0
"""Time after which a flood is no longer watched. It has then missed its target."""
PAUSES_SECONDS = (0.0, 2.4, 4.8, 1.2, 3.6)
"""Pauses before slow transactions. They spread the transactions evenly over the period of long views."""


@contextmanager
def _network() -> Iterator[tuple[BenchmarkNetwork, AccountSigner, str, str]]:
    """Run a network. Yield it with a funded signer and the addresses of the endless and the hashing contract."""
    with running_cluster(Options()) as cluster:
        signer = AccountSigner(cluster.rpc(0), 0, 0)
        codes = (bytes.fromhex(f"60{len(code) // 2:02x}8060095f395ff3{code}") for code in (ENDLESS, HASHING))
        endless, hashing = (signer.mine(signer.sign(b"", 0, code, 200_000))["contractAddress"] for code in codes)
        yield cluster, signer, endless, hashing


def _time_call(signer: AccountSigner, hashing: str, count: int) -> float:
    began = time.monotonic()
    # The contract reads only the first word. The second keeps the node from using its cache.
    signer.rpc.call("eth_call", {"to": hashing, "data": f"0x{count:064x}{time.monotonic_ns():064x}"}, "latest")
    return time.monotonic() - began


def measure_endless_calls() -> list[Figure]:
    """Measure how much longer a quick `eth_call` takes while four clients repeat an endless one at the same node."""

    def quick_calls() -> float:
        seconds = []
        for _ in range(20):
            time.sleep(0.1)
            seconds.append(_time_call(signer, hashing, 10))
        return median(seconds)

    def repeat() -> None:
        rpc = cluster.rpc(0)
        while not stop.is_set():
            with suppress(CallRefused):
                rpc.call("eth_call", {"to": endless}, "latest")

    with _network() as (cluster, signer, endless, hashing), ThreadPoolExecutor(CALLERS) as callers:
        alone = [quick_calls() for _ in range(PAIRS)]
        stop = threading.Event()
        running = [callers.submit(repeat) for _ in range(CALLERS)]
        try:
            abused = [quick_calls() for _ in range(PAIRS)]
        finally:
            stop.set()
        for caller in running:
            caller.result()
    delays = [1000 * (during - before) for before, during in zip(alone, abused, strict=True)]
    return [
        Figure("endless-calls", "quick call without abuse", 1000 * median(alone), "ms"),
        Figure.of_pairs("endless-calls", "added delay", delays, "ms", 500),
    ]


def measure_endless_flood() -> list[Figure]:
    """Send 60 transactions that loop forever. Measure how much they delay a half-second transaction, and how long they stay pending."""

    def slow_transaction(pause_seconds: float) -> float:
        time.sleep(pause_seconds)
        began = time.monotonic()
        signer.mine(signer.sign(bytes.fromhex(hashing[2:]), 0, count.to_bytes(32, "big"), 100 * count), FLOOD_SECONDS_MAX)
        return time.monotonic() - began

    def is_over() -> bool:
        return not any(int(node.call("txpool_status")["pending"], 16) for node in nodes)

    with _network() as (cluster, signer, endless, hashing):
        count = int(50_000 * SLOW_SECONDS / min(_time_call(signer, hashing, 50_000) for _ in range(3)))
        accounts = [load_account(secrets.token_bytes(32)) for _ in range(SENDERS)]
        nodes = [cluster.rpc(0, n) for n in range(cluster.nodes)]
        sender = TransactionSender(signer.rpc)
        funding = [signer.sign(bytes.fromhex(each.address[2:]), 20 * COIN) for each in accounts]
        sender.send_all(funding[:-1])
        signer.mine(funding[-1])
        alone = [slow_transaction(pause) for pause in PAUSES_SECONDS]
        sender.send_all(
            [
                sender.sign(
                    account=each, nonce=0, to=bytes.fromhex(endless[2:]), value=0, data=b"", gas=140_000_000, fees=Fees(10**11, TIP_WEI)
                )
                for each in accounts
            ]
        )
        began = time.monotonic()
        abused = [slow_transaction(pause) for pause in PAUSES_SECONDS]
        while not is_over() and time.monotonic() < began + FLOOD_SECONDS_MAX:
            time.sleep(1)
        seconds = time.monotonic() - began
    ratios = [during / before for before, during in zip(alone, abused, strict=True)]
    return [
        Figure("endless-flood", "slow transaction without abuse", median(alone), "s"),
        Figure.of_pairs("endless-flood", "slowdown", ratios, "x", 2),
        Figure("endless-flood", "time until no pool holds the flood", seconds, "s", 180),
    ]
