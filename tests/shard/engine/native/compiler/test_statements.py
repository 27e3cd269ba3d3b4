"""Compiled statements and calls do what Python does."""

import itertools

import pytest

from tests.shard.engine.native.compiler.random_programs import random_program
from tests.shard.engine.native.compiler.samples import SAMPLES
from tests.shard.engine.native.compiler.support import EDGE_INTS, Twins, load


@pytest.mark.parametrize("sample", SAMPLES)
def test_sample_runs_as_in_python(sample):
    with Twins(sample) as twins:
        for arguments in itertools.product(range(-3, 7), repeat=2):
            twins.check(*arguments)


@pytest.mark.parametrize("seed", range(12))
def test_random_program_runs_as_in_python(seed):
    source = random_program(seed)
    print(source)
    with Twins(load(source)["main"]) as twins:
        for arguments in zip(EDGE_INTS, EDGE_INTS[5:] + EDGE_INTS[:5], strict=True):
            twins.check(*arguments)


def test_each_function_sees_the_names_of_its_own_module():
    source = """
        def scale(a: int) -> int:
            return a * FACTOR
        def main(a: int) -> int:
            return scale(a) + other(a)
    """
    first = load(source)
    second = load(source)
    first.update(FACTOR=10, other=second["main"])
    second.update(FACTOR=1000, other=second["scale"])
    with Twins(first["main"]) as twins:
        assert twins.native(3) == 6030
