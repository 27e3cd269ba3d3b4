"""Load statistics over synthetic blocks: decay, bounds and memory use."""

import sys

import pytest

from primitives.forks import GENESIS_VERSION
from primitives.parameters import Parameters
from shard.placement import measure
from shard.placement.measure import Edge, LoadMeter
from shard.placement.names import name_of
from shard.placement.prices import Limits
from shard.placement.record import BlockLoad, Gas, Run

LIMITS = Limits.of(Parameters(), GENESIS_VERSION)
EPOCH = 10


def account(number):
    return (number + 1).to_bytes(8, "big") + bytes(11) + b"\1"


def block(runs=(), addresses=(), beacon_height=0, gas=0):
    return BlockLoad(beacon_height, beacon_height, Gas(gas), 0, len(runs), 0, 0, tuple(addresses), tuple(runs), 0)


def test_load_from_older_epochs_decays():
    counted = LoadMeter(0, LIMITS, EPOCH)
    pair = (account(1), account(2), account(3))
    counted.see(1, block([Run(0, 1, 500, ((1, 2, 10, 1_000),))], pair, EPOCH - 1, 100_000))
    assert counted.load().totals.users_gas == 100_000
    assert counted.load().edges == (Edge(name_of(0, account(2)), name_of(0, account(3)), 10, 1_000, 0),)
    # an epoch without load: 0.7 of the counts are left, and they are a mean of 1.7 epochs
    counted.see(2, block(beacon_height=2 * EPOCH - 1))
    assert counted.load().epochs == pytest.approx(1.7)
    assert counted.load().totals.users_gas == pytest.approx(70_000 / 1.7)
    assert counted.load().edges[0].gas == round(700 / 1.7)
    counted.see(3, block(beacon_height=100 * EPOCH))
    assert (counted.load().edges, counted.load().contracts) == ((), ())


def test_steady_load_is_reported_per_epoch():
    counted = LoadMeter(0, LIMITS, EPOCH)
    for height in range(20 * EPOCH):
        counted.see(height, block(beacon_height=height, gas=1_000))
    assert counted.load().totals.users_gas == pytest.approx(EPOCH * 1_000)


def test_call_graph_edges_with_the_least_gas_are_evicted_first(monkeypatch):
    monkeypatch.setattr(measure, "EDGES_MAX", 8)
    counted = LoadMeter(0, LIMITS, EPOCH)
    runs = [Run(0, 1, 0, ((1, 2 + number, 1, 100 + number),)) for number in range(9)]
    counted.see(1, block(runs, map(account, range(11))))
    assert sorted(edge.gas for edge in counted.load().edges) == [103, 104, 105, 106, 107, 108]
    assert counted.dropped == 3


def test_load_statistics_use_at_most_16_megabytes_per_shard():
    counted = LoadMeter(0, LIMITS, EPOCH)
    for height in range(260):
        first = 1_000 * height
        # each transaction has a new sender, calls new contracts, and joins two of them
        runs = [Run(number, number + 1, 50_000, ((number + 1, number + 2, 1, 10**9),)) for number in range(0, 900, 3)]
        counted.see(height, block(runs, map(account, range(first, first + 1_000))))
    tables = counted._edges, counted._contracts, counted._last
    size = sum(sys.getsizeof(table) + sum(sys.getsizeof(key) + sys.getsizeof(value) for key, value in table.items()) for table in tables)
    assert len(counted._edges) >= measure.EDGES_MAX * measure.SHARE_LEFT
    assert len(counted._contracts) >= measure.CONTRACTS_MAX * measure.SHARE_LEFT
    assert len(counted._last) == measure.USERS_MAX
    assert 8 * 10**6 < size <= 16 * 10**6, size
