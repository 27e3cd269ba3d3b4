"""The native interpreter's price table and limits agree with the reference engine's."""

import json

import pytest

from primitives.evm.opcodes import Op
from primitives.forks import AMSTERDAM, FORKS, OSAKA, PRAGUE
from shard.engine.interface import CALL_PAIRS_MAX, MEMORY_BYTES_MAX
from shard.engine.native.machine import layout
from shard.engine.reference.computation import ShardComputation
from shard.views import AccountOverride, TraceConfig
from tests.shard.engine.fast.both import Both, no_meter, request

TARGET = b"\xe7" * 20
ENDINGS = (Op.STOP, Op.RETURN, Op.REVERT, Op.SELFDESTRUCT, Op.JUMP, Op.ACCOUNTS, Op.REPLAY, Op.DUPN, Op.SWAPN, Op.EXCHANGE)
"""The instructions after which no other one runs here."""


def test_both_engines_have_the_same_memory_limit():
    assert layout.MEMORY_BYTES_MAX == MEMORY_BYTES_MAX


def test_both_engines_count_calls_for_the_same_number_of_pairs():
    assert layout.PAIRS_MAX == CALL_PAIRS_MAX


@pytest.mark.parametrize(
    ("fork", "times"),
    [(PRAGUE, {"osaka_time": None}), (OSAKA, {}), (AMSTERDAM, {"amsterdam_time": 0})],
    ids=["Prague", "Osaka", "Amsterdam"],
)
def test_each_instruction_has_the_price_and_the_stack_effect_that_it_has_in_py_evm(fork, times):
    instructions = fork.instructions
    assert FORKS[-1].instructions.keys() == ShardComputation.opcodes.keys() - {Op.INVALID}
    both = Both({}, rules_version=3, **times)
    shard = both.reference
    for opcode, instruction in instructions.items():
        overrides = (AccountOverride(TARGET, code=b"\x5f" * instruction.inputs + bytes([opcode]) + bytes(33)),)
        # The call fails if the gas differs. The trace shows py-evm's stack.
        both.call(TARGET, overrides=overrides)
        trace = shard.engine.trace_call(shard.root, shard.context(), request(TARGET, overrides=overrides), TraceConfig(), no_meter)
        steps = [step for step in json.loads(trace)["structLogs"] if step["depth"] == 1][instruction.inputs :]
        assert opcode in ENDINGS or len(steps[1]["stack"]) == instruction.outputs, hex(opcode)
        if instruction.inputs:
            short = (AccountOverride(TARGET, code=b"\x5f" * (instruction.inputs - 1) + bytes([opcode])),)
            assert both.call(TARGET, overrides=short).error == "stack underflow"
