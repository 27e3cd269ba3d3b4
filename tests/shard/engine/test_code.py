"""Jump destination analysis matches the specification, and is cached."""

import sys

from eth.vm.code_stream import CodeStream
from hypothesis import given
from hypothesis import strategies as st

from node.rpc.limits import OVERRIDE_BYTES_MAX
from shard.engine.reference.code import CODE_BYTES_MAX, LARGE_ANALYSES_MAX, Code, opcode_marks, opcode_marks_of_large

JUMPDEST = 0x5B


def destinations(code):
    found, position = set(), 0
    while position < len(code):
        if code[position] == JUMPDEST:
            found.add(position)
        position += code[position] - 0x5E if 0x60 <= code[position] <= 0x7F else 1
    return found


INSTRUCTIONS = [0x5B, 0x60, 0x61, 0x6A, 0x7E, 0x7F, 0x00, 0x80, 0x0A, 0x5F]
codes = st.lists(st.sampled_from(INSTRUCTIONS), max_size=200).map(bytes) | st.binary(max_size=200)


@given(codes)
def test_jump_destinations_match_the_specification_and_py_evm(code):
    ours, theirs = Code(code), CodeStream(code)
    asked = [position for position in range(len(code)) if code[position] == JUMPDEST]
    assert {position for position in asked if ours.is_valid_opcode(position)} == destinations(code)
    assert {position for position in asked if theirs.is_valid_opcode(position)} == destinations(code)
    assert not ours.is_valid_opcode(len(code))
    assert not ours.is_valid_opcode(2**256 - 1)


def test_jump_destination_analysis_is_cached_across_calls():
    code = b"\x60" * 24_575 + b"\x5b"
    opcode_marks.cache_clear()
    before = opcode_marks.cache_info()
    for _ in range(3):
        assert not Code(code).is_valid_opcode(24_575)
    after = opcode_marks.cache_info()
    assert after.misses - before.misses == 1


def test_the_analysis_runs_no_python_code_per_instruction():
    events = []
    opcode_marks.cache_clear()
    sys.setprofile(lambda *event: events.append(event))
    try:
        opcode_marks(b"\x60" * CODE_BYTES_MAX)
    finally:
        sys.setprofile(None)
    assert len(events) < 1000


def test_a_frame_looks_up_its_analysis_once():
    code = Code(b"\x5b" * 3)
    opcode_marks.cache_clear()
    assert all(map(code.is_valid_opcode, range(3)))
    assert opcode_marks.cache_info().hits == 0


def test_oversized_code_does_not_evict_cached_analyses_of_regular_code():
    largest = b"\x5b" * CODE_BYTES_MAX
    assert Code(largest).is_valid_opcode(0)
    held, large = opcode_marks.cache_info(), opcode_marks_of_large.cache_info()
    for i in range(LARGE_ANALYSES_MAX + 5):
        code = largest + b"\x5b" + i.to_bytes(1, "big")
        for _ in range(2):
            assert Code(code).is_valid_opcode(CODE_BYTES_MAX)
            assert not Code(code).is_valid_opcode(len(code))
    assert opcode_marks.cache_info() == held
    now = opcode_marks_of_large.cache_info()
    assert (now.misses - large.misses, now.currsize) == (LARGE_ANALYSES_MAX + 5, LARGE_ANALYSES_MAX)


def test_large_code_cache_fits_all_the_code_of_one_state_override():
    assert LARGE_ANALYSES_MAX * (CODE_BYTES_MAX + 1) <= OVERRIDE_BYTES_MAX < (LARGE_ANALYSES_MAX + 1) * (CODE_BYTES_MAX + 1)
