"""The native interpreter's price table and limits agree with the reference engine's."""

import json

import pytest

from primitives.forks import OSAKA, PRAGUE
from shard.engine.interface import CALL_PAIRS_MAX
from shard.engine.native.machine.layout import PAIRS_MAX
from shard.engine.native.machine.opcodes import Op
from shard.engine.native.prices import PRICES_BY_FORK
from shard.engine.precompiles import BY_FORK
from shard.engine.reference.computation import ShardComputation
from shard.views import AccountOverride, TraceConfig
from tests.shard.engine.fast.both import Both, no_meter, request

TARGET = b"\xe7" * 20
ENDINGS = (Op.STOP, Op.RETURN, Op.REVERT, Op.SELFDESTRUCT, Op.JUMP, Op.ACCOUNTS, Op.REPLAY)
"""The instructions after which no other one runs here."""


def test_each_fork_has_a_price_table():
    assert PRICES_BY_FORK.keys() == BY_FORK.keys()


def test_both_engines_count_calls_for_the_same_number_of_pairs():
    assert PAIRS_MAX == CALL_PAIRS_MAX


@pytest.mark.parametrize(("fork", "osaka_time"), [(PRAGUE, None), (OSAKA, 0)], ids=["Prague", "Osaka"])
def test_each_instruction_has_the_price_and_the_stack_effect_that_it_has_in_py_evm(fork, osaka_time):
    instructions = PRICES_BY_FORK[fork].instructions
    assert instructions.keys() - {Op.INVALID} == ShardComputation.opcodes.keys() - {Op.INVALID} - (set() if fork.has_clz else {Op.CLZ})
    both = Both({}, rules_version=3, osaka_time=osaka_time)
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
