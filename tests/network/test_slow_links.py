"""Four nodes, each on 2 Mbit/s with round trips of 200 ms and 1 % loss, under large transactions and steady transfers."""

import random
import time
from contextlib import closing
from itertools import pairwise

import pytest

from tests.e2e.accounts import known_account, sign
from tests.e2e.harness import options_of_up, wait_for
from tests.network.harness import Load, NetworkCluster, ready, say
from tests.network.shaped import shaped

OPTIONS = options_of_up(listen_host="0.0.0.0")
LARGE_COUNT = 24
LARGE_BYTES = 120_000
SENDER = known_account(OPTIONS.shards)
"""An account that `Load` does not use."""
MINING_SECONDS_MAX = 600
GAP_SECONDS_MAX = 60
"""Twice the aim, because the losses are random."""


def send_large_transactions(cluster):
    """Send the first nonce last, so that all become ready at once."""
    with closing(cluster.client(0, 0)) as client:
        for nonce in (*range(1, LARGE_COUNT), 0):
            data = random.Random(nonce).randbytes(LARGE_BYTES)
            raw = sign(SENDER, OPTIONS.chain_id_base, nonce, to=SENDER.address, data=data, gas=22_000 + 40 * LARGE_BYTES)
            client.call("eth_sendRawTransaction", raw)


def mined(cluster, shard, account):
    with closing(cluster.client(0, shard)) as client:
        return int(client.call("eth_getTransactionCount", account.address, "latest"), 16)


def mine_beside_transfers(cluster, load):
    """Send transfers every second until the large transactions are mined. Return each chain's longest wait for a block at node 0."""
    began = time.monotonic()
    seen_at = [{} for _ in range(OPTIONS.shards + 1)]

    def is_mined():
        seconds = time.monotonic() - began
        if load.sent < seconds * OPTIONS.shards:
            load.send(int(seconds) % OPTIONS.nodes)
        count = mined(cluster, 0, SENDER)
        for times, chain in zip(seen_at, cluster.chains(0), strict=True):
            times.setdefault(chain.head.number, time.monotonic())
        return count == LARGE_COUNT

    wait_for("large transactions in blocks", is_mined, MINING_SECONDS_MAX)
    ended = time.monotonic()
    say(f"{LARGE_COUNT} transactions of {LARGE_BYTES} bytes were mined in {ended - began:.0f} s, beside {load.sent} transfers")
    return [round(max(later - earlier for earlier, later in pairwise([*times.values(), ended])), 1) for times in seen_at]


@pytest.mark.timeout(2 * MINING_SECONDS_MAX)
def test_large_transactions_and_steady_transfers_are_mined_over_slow_links(tmp_path):
    with shaped(OPTIONS.nodes, bits_per_second=2_000_000, round_trip_ms=200, loss_percent=1) as fabric:
        cluster = NetworkCluster(tmp_path / "network", OPTIONS, fabric)
        with ready(cluster):
            load = Load(cluster)
            send_large_transactions(cluster)
            gaps = mine_beside_transfers(cluster, load)
            say(f"longest gap between blocks: {max(gaps)} s (shards, then beacon: {gaps}); {fabric.lost_packets()} packets lost")
            wait_for("all transfers", lambda: sum(mined(cluster, s, known_account(s)) for s in range(OPTIONS.shards)) == load.sent)
            cluster.require_agreement()
            assert load.sent > 0
            assert fabric.lost_packets() > 0
            assert max(gaps) < GAP_SECONDS_MAX
