"""The growth that `up` and `genesis` announce, against the bytes that `bench idle-disk` measures."""

from dataclasses import replace

import pytest

from benchmarks.offline.idle_disk import measure_growth, measure_idle_disk
from shardnet.cluster.generation.growth import NodeStorage, bytes_per_day
from shardnet.cluster.layout import Options

RELEASE_CASES = (
    {"nodes": 4, "shards": 2},
    {"shards": 16},
    {"shards": 8, "keep": "24h"},
    {"hardfork": "amsterdam"},
    {"rules": 2},
    {"epoch_length": 4},
    {"block_time_ms": 250, "idle_block_time_ms": 250},
)


@pytest.mark.parametrize("storage", ["full", "compact"])
@pytest.mark.parametrize(
    "changes",
    [{}, {"keep": "24h", "idle_block_time_ms": 20_000}, *(pytest.param(case, marks=pytest.mark.release) for case in RELEASE_CASES)],
    ids=str,
)
def test_estimate_is_within_a_tenth_of_the_measured_growth(changes, storage):
    options = replace(Options(nodes=1, shards=1, storage=storage), **changes)
    is_compact = storage == "compact"
    # In the compact format, the end of an epoch is a noticeable share of its bytes.
    measured = measure_growth(options, blocks=60 if is_compact else 12)
    assert bytes_per_day(options, NodeStorage(0, options.keep, is_compact)) == pytest.approx(measured.store, rel=0.1)
    assert bytes_per_day(options, NodeStorage(options.shards, options.keep, is_compact)) == pytest.approx(sum(measured), rel=0.1)


@pytest.mark.release
def test_idle_default_network_needs_at_most_200_mb_a_day_in_the_compact_format():
    full, compact = measure_idle_disk()
    assert compact.value <= min(200, full.value / 5)
