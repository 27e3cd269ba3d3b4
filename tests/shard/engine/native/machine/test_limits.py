"""The native interpreter's limits agree with the reference engine's."""

from shard.engine.interface import CALL_PAIRS_MAX, MEMORY_BYTES_MAX
from shard.engine.native.machine import layout


def test_both_engines_have_the_same_memory_limit():
    assert layout.MEMORY_BYTES_MAX == MEMORY_BYTES_MAX


def test_both_engines_count_calls_for_the_same_number_of_pairs():
    assert layout.PAIRS_MAX == CALL_PAIRS_MAX
