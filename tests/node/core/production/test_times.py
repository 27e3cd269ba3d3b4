"""Block timestamps when developer controls override the clock."""

from node.core.production.developer.events import Mine, SetSpacing
from node.core.production.developer.times import BlockTimes


def test_block_timestamp_defaults_to_the_clock():
    assert BlockTimes().child_timestamp(7, 1_000, 1_005, SetSpacing(), is_mined=False, has_work=False) == 1_005


def test_first_mined_block_uses_the_clock_and_later_ones_add_the_requested_interval():
    times = BlockTimes()
    times.on_mine(Mine(0, 99, 60), 7)
    assert times.child_timestamp(7, 1_000, 1_005, SetSpacing(), is_mined=True, has_work=False) == 1_005
    assert times.child_timestamp(8, 1_005, 1_005, SetSpacing(), is_mined=True, has_work=False) == 1_065
    assert times.child_timestamp(9, 1_065, 1_006, SetSpacing(), is_mined=True, has_work=False) == 1_125
    assert times.child_timestamp(10, 1_125, 1_007, SetSpacing(), is_mined=False, has_work=False) == 1_125


def test_mined_block_is_later_than_its_parent_even_if_the_clock_has_not_advanced():
    times = BlockTimes()
    times.on_mine(Mine(0, 99, 1), 7)
    assert times.child_timestamp(7, 1_000, 1_000, SetSpacing(), is_mined=True, has_work=False) == 1_001


def test_preset_timestamp_applies_to_one_height_only():
    times = BlockTimes(next=2_000)
    assert times.child_timestamp(7, 1_000, 1_005, SetSpacing(), is_mined=False, has_work=True) == 2_000
    assert times.child_timestamp(7, 1_000, 1_006, SetSpacing(), is_mined=True, has_work=False) == 2_000
    assert times.child_timestamp(8, 2_000, 2_001, SetSpacing(), is_mined=False, has_work=True) == 2_001


def test_idle_block_does_not_consume_the_preset_timestamp():
    times = BlockTimes(next=2_000)
    assert times.child_timestamp(7, 1_000, 2_004, SetSpacing(), is_mined=False, has_work=False) == 1_999
    assert times.child_timestamp(8, 1_999, 2_009, SetSpacing(), is_mined=False, has_work=False) == 1_999
    assert times.child_timestamp(9, 1_999, 2_010, SetSpacing(), is_mined=False, has_work=True) == 2_000


def test_idle_blocks_advance_to_the_preset_timestamp_without_skipping_it():
    times, spacing = BlockTimes(next=2_000), SetSpacing(least_s=1)
    assert times.child_timestamp(7, 1_000, 2_004, spacing, is_mined=False, has_work=False) == 1_999
    assert times.child_timestamp(8, 1_999, 2_004, spacing, is_mined=False, has_work=False) == 2_000
    assert times.child_timestamp(9, 2_000, 2_000, spacing, is_mined=False, has_work=False) == 2_001
