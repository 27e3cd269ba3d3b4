"""The code cache stays within its bounds, and translation stays within its budget, whatever code runs."""

import pytest

from shard.engine.fast import FastEngine, dispatch
from shard.engine.fast import programs as module
from shard.engine.fast.programs import HOT_RUNS, RUN_PER_TRANSLATED, Programs
from shard.engine.fast.stretches import run_stretch
from shard.engine.fast.translator import translation
from tests.shard.engine.support import Shard

TARGET = b"\xe7" * 20


def long_loop(stretches: int, rounds: int, salt: int = 0) -> bytes:
    """Return a loop whose body has many short stretches, each with a conditional jump that the translator cannot decide."""
    body = "".join(f"5a61{3 + 1 + 7 * (i + 1) - 1:04x}57fe5b" for i in range(stretches))
    return bytes.fromhex(f"61{rounds:04x}5b{body}6001900380600357" + "5a5f5500") + salt.to_bytes(2)


def run_on_both(codes: dict[bytes, bytes], programs: Programs) -> None:
    """Call each contract once on both engines, and assert that the calls succeed with the same results."""
    reference, fast = Shard(codes), Shard(codes, engine=FastEngine)
    fast.engine.programs = programs
    blocks = reference.begin(), fast.begin()
    for to in codes:
        ours, theirs = (shard.send(block, 0, to) for shard, block in zip((reference, fast), blocks, strict=True))
        assert ours.status == 1
        assert ours == theirs
    assert reference.finish(blocks[0]) == fast.finish(blocks[1])


def stored_size(programs: Programs) -> int:
    """Return the number of decoded instructions that the cache holds, counted independently of its own accounting."""
    return sum(stretch.instruction_count for program in programs._programs.values() for stretch, _ in program.stretches.values())


def test_decoded_code_counts_towards_the_size_limit_of_the_program_cache(monkeypatch):
    monkeypatch.setattr(module, "CACHED_SIZE_MAX", 3000)
    programs = Programs()
    run_on_both({bytes([0xA0 + i]) * 20: long_loop(100, 1, i) for i in range(12)}, programs)
    assert not programs.translations
    assert programs.evictions
    assert 0 < stored_size(programs) <= programs.size <= 3000
    assert programs.size == sum(program.size for program in programs._programs.values())


@pytest.mark.parametrize("hot_runs", [0, 1, 1000])
def test_running_program_still_finishes_after_it_is_evicted_from_the_cache(monkeypatch, hot_runs):
    monkeypatch.setattr(module, "CACHED_SIZE_MAX", 1000)
    programs, code = Programs(hot_runs, 0), long_loop(200, 3)
    running = programs.of(code)
    run_on_both({TARGET: code}, programs)
    assert not running.is_cached
    assert (running.stretches, running._entries, running.start.translation) == ({}, {}, None)
    assert programs.size == sum(program.size for program in programs._programs.values())
    assert programs.of(code).is_cached


def test_amount_of_translated_code_is_bounded_by_the_number_of_executed_instructions(monkeypatch):
    """All code is hot at once here, so only the budget limits translation. One translation may overdraw the budget."""
    sizes = []

    def measured(*arguments):
        function, size = translation.translate(*arguments)
        sizes.append(size)
        return function, size

    monkeypatch.setattr(module, "translate", measured)
    stretches, rounds = 1000, 30
    run_on_both({TARGET: long_loop(stretches, rounds)}, Programs(hot_runs=1))
    assert 0 < sum(sizes[:-1]) * RUN_PER_TRANSLATED <= 4 * stretches * rounds
    assert max(sizes) < 1.1 * translation.TRANSLATION_SIZE_MAX


@pytest.mark.parametrize("instruction", ["51", "54", "8052 5a"], ids=["MLOAD", "SLOAD", "MSTORE"])
def test_reported_translation_size_bounds_the_length_of_the_generated_python_bytecode(instruction):
    """The time and memory that a translation takes depend on the compiled function's length, so its size must cover that length."""
    program = Programs().of(bytes.fromhex("5a" + instruction * 3000))
    function, size = translation.translate(program, program.start, ())
    assert size < 1.1 * translation.TRANSLATION_SIZE_MAX
    assert len(function.__code__.co_code) < 40 * size


GAS, INTERPRETED_MAX = 3_000_000, 60_000
"""This much gas pays for over ten times as many instructions as may be interpreted."""
ENDLESS_LOOPS = {
    "jump": "5b5f56",
    "after a prologue": "60806040525b600556",
    "counter": "5f5b600101600156",
    "memory": "5b5f516001015f525f56",
    "two branches in turn": "5f5b600101 80600116 600f57 600156 5b600156",
    "subroutine": "5b6006600956 5b5f56 5b56",
    "nested": "5b6005 5b60019003 80600357 505f56",
}


@pytest.fixture
def interpreted(monkeypatch) -> list[int]:
    """Collect the number of instructions in each stretch that is interpreted."""
    counts = []

    def counted(frame, program, stretch):
        counts.append(stretch.instruction_count)
        return run_stretch(frame, program, stretch)

    monkeypatch.setattr(dispatch, "run_stretch", counted)
    return counts


@pytest.mark.parametrize("earlier_calls", [0, HOT_RUNS - 1, HOT_RUNS + 1])
@pytest.mark.parametrize("loop", ENDLESS_LOOPS)
def test_long_loop_is_translated_during_a_single_call_even_with_a_cold_cache(interpreted, loop, earlier_calls):
    """Otherwise a validator with a cold cache needs 30 times as long for a block as its proposer, and falls behind."""
    shard = Shard({TARGET: bytes.fromhex(ENDLESS_LOOPS[loop])}, engine=FastEngine)
    block = shard.begin()
    for _ in range(earlier_calls):
        shard.send(block, 0, TARGET, gas=21_100)
    assert shard.send(block, 0, TARGET, gas=GAS).gas_used == GAS
    assert shard.engine.programs.translations
    assert sum(interpreted) < INTERPRETED_MAX


@pytest.mark.parametrize("ending", ["00", "5f5ffd", "fe", "5f56"], ids=["STOP", "REVERT", "INVALID", "bad jump"])
def test_frequently_called_contract_is_translated_regardless_of_how_its_execution_ends(interpreted, ending):
    callee = b"\xe8" * 20
    loop = bytes.fromhex(f"5b5f5f5f5f73{callee.hex()}610400fa505f56")
    shard = Shard({TARGET: loop, callee: bytes.fromhex("5f" + "8050" * 150 + ending)}, engine=FastEngine)
    assert shard.send(shard.begin(), 0, TARGET, gas=GAS).gas_used == GAS
    assert 0 < sum(interpreted) < INTERPRETED_MAX


def test_loop_is_translated_although_its_contract_was_evicted_while_it_ran(interpreted, monkeypatch):
    monkeypatch.setattr(module, "PROGRAMS_MAX", 1)
    callee = b"\xe8" * 20
    call_then_loop = bytes.fromhex(f"5f5f5f5f73{callee.hex()}5afa50 5b601c56")
    shard = Shard({TARGET: call_then_loop, callee: b"\x5b"}, engine=FastEngine)
    assert shard.send(shard.begin(), 0, TARGET, gas=GAS).gas_used == GAS
    assert shard.engine.programs.evictions
    assert 0 < sum(interpreted) < INTERPRETED_MAX
