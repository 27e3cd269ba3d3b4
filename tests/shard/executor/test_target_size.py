"""A block's target size starves no transaction."""

from types import SimpleNamespace

import pytest

from shard.executor.building.capacity import Capacity


def filled(sizes):
    capacity = Capacity(SimpleNamespace(gas_used=0, gas_used_at_most=lambda gas: gas), 10**7, 10**6, None, 0, target_bytes=10_000)
    taken = []
    for size in sizes:
        if capacity.fits(bytes(size), 21_000):
            capacity.take(bytes(size))
            taken.append(size)
    return capacity, taken


@pytest.mark.parametrize(("sizes", "count"), [([3000] * 5, 3), ([120_000] * 2, 1), ([100, 100, 120_000, 9000], 3)])
def test_only_one_unusually_large_transaction_goes_beyond_the_target(sizes, count):
    assert filled(sizes)[1] == sizes[:count]


def test_some_transfers_pass_a_queue_of_large_transactions():
    capacity, taken = filled([120_000] * 3 + [121] * 100)
    assert taken == [120_000] + [121] * 60
    assert capacity.is_full


def test_full_block_still_has_room_for_one_slow_transaction():
    capacity, _ = filled([120_000])
    capacity.release()
    assert capacity.fits(bytes(120_000), 21_000)
    capacity.take(bytes(120_000))
    assert not capacity.fits(bytes(120_000), 21_000)
