"""Compiled code stays inside its arena, whatever the addresses and sizes."""

import itertools
import random

import pytest

from shard.engine.native.subset.memory import ARENA_BYTES, PADDING_BYTES
from tests.shard.engine.native.compiler.support import INT_MAX, INT_MIN, WINDOW_BYTES, Twins, load

NEAR_START = (0, 3, ARENA_BYTES, 2**32 + 9, INT_MIN)
NEAR_END = (-1, -31, -200, ARENA_BYTES - 1, 2**32 - 7, INT_MAX)
SMALL_SIZES = (0, 1, 33, 300, -1, INT_MIN, -(2**32) + 5)
HUGE_SIZES = (ARENA_BYTES, 2**32 + 1, INT_MAX)


def check_on_random_memory(source, cases):
    generator = random.Random(0)
    with Twins(load(source)["main"]) as twins:
        for arguments in cases:
            twins.write(0, generator.randbytes(WINDOW_BYTES))
            twins.write(ARENA_BYTES - 1024, generator.randbytes(1024 + PADDING_BYTES))
            twins.check(*arguments)


@pytest.mark.parametrize("view", ["BYTES", "INTS", "LIMBS", "WORDS", "BIG_WORDS"])
def test_views_wrap_addresses(view):
    source = f"""
        def main(target: int, source: int) -> int:
            {view}[target] = ~{view}[source]
            {view}[-2] ^= {view}[2**40]
            return int({view}[target])
    """
    check_on_random_memory(source, itertools.product(NEAR_START + NEAR_END, repeat=2))


def test_largest_record_at_the_last_address_ends_in_the_padding():
    source = f"""
        class Largest(Record):
            {"; ".join(f"field_{index}: Word" for index in range(PADDING_BYTES // 32 - 1))}
            last: BigWord
        def main(at: int) -> int:
            Largest(at).last += Largest(at).field_0
            return Largest(at).at
    """
    check_on_random_memory(source, itertools.product(NEAR_START + NEAR_END))


def test_copy_cuts_its_size():
    source = """
        def main(target: int, source: int, size: int) -> int:
            copy(target, source, size)
            return 0
    """
    addresses = NEAR_START + NEAR_END
    small = itertools.product(addresses, addresses, SMALL_SIZES)
    huge = (case for case in itertools.product(addresses, addresses, HUGE_SIZES) if case[0] in NEAR_END or case[1] in NEAR_END)
    check_on_random_memory(source, [*small, *huge])


def test_clear_cuts_its_size():
    source = """
        def main(target: int, size: int) -> int:
            clear(target, size)
            return 0
    """
    check_on_random_memory(source, [*itertools.product(NEAR_START + NEAR_END, SMALL_SIZES), *itertools.product(NEAR_END, HUGE_SIZES)])
