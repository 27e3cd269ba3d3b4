"""The fast engine runs long calls of the BLAKE2 precompile in native code, and checks the time limit between slices."""

import random
from unittest.mock import Mock

import pytest

from primitives.errors import Interrupted
from shard.engine.fast import FastEngine
from shard.engine.native.host import pool, run_blake2
from shard.engine.native.host.blake2 import SLICE_ROUNDS
from shard.engine.precompiles import blake2
from tests.shard.engine.fast.both import Both, no_meter, request
from tests.shard.engine.support import Shard

BLAKE2 = (9).to_bytes(20)
CALLER = b"\xe9" * 20
FORWARDING = bytes.fromhex("365f5f37" + "60405f365f60095afa" + "604052" + "5a606052" + "60805ff3")
"""Passes its data to the precompile, and returns the output, the success and the gas left."""


def blake2_input(rounds, flag=1):
    return rounds.to_bytes(4) + random.Random(rounds).randbytes(208) + bytes([flag])


@pytest.mark.parametrize("rounds", [0, 1, 9, 10, 11, 12, 25, SLICE_ROUNDS - 1, SLICE_ROUNDS, SLICE_ROUNDS + 1, 2 * SLICE_ROUNDS + 7])
def test_native_rounds_give_the_output_of_the_precompile(rounds):
    data = blake2_input(rounds, rounds % 2)
    assert run_blake2(data, no_meter) == blake2.BLAKE2.run(data, no_meter)


@pytest.mark.parametrize("to", [BLAKE2, CALLER], ids=["outermost", "inner"])
@pytest.mark.parametrize(("gas", "flag"), [(100_000, 0), (100_000, 1), (100_000, 2), (35_000, 1)])
def test_engines_agree_on_long_calls(to, gas, flag):
    both, data = Both({CALLER: FORWARDING}), blake2_input(20_001, flag)
    both.call(to, gas, data)
    both.trace(to, gas, data)
    both.mine(to, gas, data)


@pytest.mark.parametrize("to", [BLAKE2, CALLER], ids=["outermost", "inner"])
def test_more_rounds_than_the_library_may_run_stay_out_of_python(monkeypatch, to):
    monkeypatch.setattr(blake2, "compress_in_steps", Mock(side_effect=AssertionError))
    shard, meter, data = Shard({CALLER: FORWARDING}, engine=FastEngine), Mock(), blake2_input(blake2.LIBRARY_ROUNDS_MAX + 1)
    output = shard.engine.call(shard.root, shard.context(), request(to, 2_000_000, data), meter).output
    assert meter.call_count > blake2.LIBRARY_ROUNDS_MAX // SLICE_ROUNDS
    assert output[:64] == bytes(pytest.importorskip("blake2b").decode_and_compress(data))


@pytest.mark.parametrize("is_native", [True, False])
@pytest.mark.parametrize("to", [BLAKE2, CALLER], ids=["outermost", "inner"])
def test_most_rounds_are_interrupted(monkeypatch, to, is_native):
    shard = Shard({CALLER: FORWARDING}, engine=FastEngine, gas_limit=2**40)
    if not is_native:
        monkeypatch.setattr(pool, "take_arena", lambda: None)
    meter = Mock(side_effect=[*[None] * 20, Interrupted("enough")])
    with pytest.raises(Interrupted):
        shard.engine.call(shard.root, shard.context(), request(to, 2**33, blake2_input(2**32 - 1)), meter)
