"""Both engines agree at the limits of the stack, the call depth and the modelled memory, whichever code is translated."""

import pytest

from shard.engine.fast import FastEngine
from shard.engine.fast.programs import Programs
from shard.engine.fast.translator.known_memory import MODELLED_BYTES_MAX
from shard.views import CallRequest, big
from tests.shard.engine.support import Shard, address

CALLEE = b"\xe8" * 20
RETURN_ALL = "595ff3"
"""Code that returns the whole memory."""
AT_FULL_STACK = {
    "PUSH0": "5f", "DUP": "8f", "GAS": "5a", "MSIZE": "59", "BLOBBASEFEE": "4a", "BALANCE": "31", "CREATE": "f0", "CALL": "f1",
    "a skipped computation": "600161{end:04x}575f505b", "a computation that may run": "3661{end:04x}575f5f5f5050505b",
    "a pop and a library step": "504a",
}  # fmt: skip
"""Code that runs on an almost full stack. `end` is the position of its last byte."""


def outcomes(codes: list[str], gas: int = 200_000) -> list:
    """Call each code decoded, recorded and translated. Assert that all agree with the reference engine, and return its results."""
    contracts = {(0xAA00 + i).to_bytes(20): bytes.fromhex(code) for i, code in enumerate(codes)}
    reference, fast = (Shard({**contracts, CALLEE: bytes.fromhex("5f195f5260205ff3")}, engine=engine) for engine in (None, FastEngine))
    requests = [CallRequest(address(0), to, gas, big(0), big(0), b"") for to in contracts]
    expected = [reference.engine.call(reference.root, reference.context(), request) for request in requests]
    for hot_runs in (0, 1):
        fast.engine.call_programs = Programs(hot_runs, 0)
        for _ in range(1 + 2 * hot_runs):
            assert [fast.engine.call(fast.root, fast.context(), request) for request in requests] == expected
    return expected


@pytest.mark.parametrize("name", AT_FULL_STACK)
def test_engines_overflow_the_stack_at_the_same_height(name):
    codes = []
    for height in (1022, 1023, 1024):
        # The jump to a computed destination ends the first translation, so the second one starts on the full stack.
        start = "5f" * 1020 + "3661040201565b" + "5f" * (height - 1020)
        length = len(start + AT_FULL_STACK[name].format(end=0)) // 2
        codes.append(start + AT_FULL_STACK[name].format(end=length - 1))
    assert {outcome.error for outcome in outcomes(codes)} <= {"", "stack limit reached 1024 (1023)"}


def test_engines_agree_on_memory_accesses_near_the_highest_offset_that_the_translator_tracks():
    offsets = [f"62{MODELLED_BYTES_MAX + distance:06x}" for distance in (-33, -1, 0, 31)]
    writes = ("5a19{0}52", "60ff{0}53", "60025f{0}39", "6020{0}5f5f73" + CALLEE.hex() + "5afa50")
    codes = [f"5f19{first}52{write.format(second)}{first}515f52{RETURN_ALL}" for first in offsets for second in offsets for write in writes]
    assert not any(outcome.error for outcome in outcomes(codes))


@pytest.mark.parametrize("call", ["5f5f5f305af1", "5f5f305af4", "5f5f305afa"], ids=["CALL", "DELEGATECALL", "STATICCALL"])
def test_both_engines_nest_calls_to_the_depth_limit(call):
    [outcome] = outcomes([f"60205f{call}505f516001015f52{RETURN_ALL}"], gas=10**12)
    assert int.from_bytes(outcome.output) == 1025
