"""The interpreter's source, run as Python, gives the same results as its compiled code, and no `int` in it leaves 64 bits."""

import pytest

from shard.contracts import MOVER
from tests.shard.engine.fast.both import Both
from tests.shard.engine.fast.worlds import compare_accounts, compare_bytes
from tests.shard.engine.native.host.support import CLOSE, changing
from tests.shard.engine.native.machine.uncompiled import uncompiled

GAS_MAX = 2**63 - 1


@pytest.fixture(scope="module")
def unreached():
    with uncompiled() as lines:
        yield lines


def test_uncompiled_interpreter_agrees_with_the_reference_engine_on_random_programs(unreached):
    lines = len(unreached)
    compare_accounts(2, calls=2)
    compare_bytes(2, calls=10)
    assert len(unreached) < lines / 2


def test_no_int_overflows_with_the_most_gas_and_the_largest_operands(unreached):
    changing().trace(MOVER, GAS_MAX + 21_000, CLOSE, 9)
    # Each instruction that takes offsets or sizes gets the highest word for all its operands.
    opcodes = ("20", "35", "37", "39", "3c", "3e", "51", "52", "53", "56", "5e", "a4", "f0", "f1", "f3", "f4", "f5")
    both = Both({bytes.fromhex(opcode) * 20: "5f19" + "80" * 6 + opcode for opcode in opcodes})
    for opcode in opcodes:
        both.call(bytes.fromhex(opcode) * 20, GAS_MAX + 21_000)
    assert both.counts.messages == len(opcodes)
