"""Each arithmetic instruction of the native interpreter, compared with py-evm on edge values."""

import itertools
import random
from types import SimpleNamespace

import pytest
from eth.vm.stack import Stack

from primitives.evm.opcodes import Op
from primitives.forks import OSAKA
from shard.engine.fast import FastEngine
from shard.engine.reference.computation import ShardComputation
from shard.views import AccountOverride
from tests.shard.engine.fast.both import request
from tests.shard.engine.fast.operands import division_operands
from tests.shard.engine.fast.random_programs import ARITHMETIC, POPS
from tests.shard.engine.support import Shard

TARGET = b"\xe7" * 20
WORDS = (
    0, 1, 2, 3, 7, 29, 30, 31, 32, 33, 127, 128, 255, 256, 257, 2**63, 2**64 - 1, 2**64, 2**64 + 1, 2**128 - 1, 2**128, 2**192, 2**247,
    2**248 - 1, 2**255 - 1, 2**255, 2**255 + 1, 2**256 - 2, 2**256 - 1,
)  # fmt: skip


def by_library(opcode, operands):
    stack = Stack()
    computation = SimpleNamespace(
        stack_pop_ints=stack.pop_ints,
        stack_pop1_int=stack.pop1_int,
        stack_push_int=stack.push_int,
        stack_push_bytes=stack.push_bytes,
        consume_gas=lambda *_, **__: None,
        state=SimpleNamespace(fork=OSAKA, prices=OSAKA.prices),
    )
    for operand in reversed(operands):
        stack.push_int(operand)
    ShardComputation.opcodes[opcode].logic_fn(computation)
    return stack.pop1_int()


def assert_equal_results(shard, opcode, cases):
    """Run one program that computes all the cases, and appends each result to its memory."""
    pushes = (b"".join(b"\x7f" + operand.to_bytes(32) for operand in reversed(operands)) for operands in cases)
    code = b"".join(pushed + bytes([opcode, Op.MSIZE, Op.MSTORE]) for pushed in pushes) + bytes.fromhex("595ff3")
    messages = shard.engine.counts.messages
    output = shard.engine.call(shard.root, shard.context(), request(TARGET, 10**9, overrides=(AccountOverride(TARGET, code=code),))).output
    assert shard.engine.counts.messages == messages + 1
    for i, operands in enumerate(cases):
        assert output[32 * i : 32 * i + 32] == by_library(opcode, operands).to_bytes(32), operands


@pytest.fixture(scope="module")
def shard():
    return Shard(engine=FastEngine, rules_version=3, osaka_time=0)


@pytest.mark.parametrize("opcode", ARITHMETIC, ids=lambda opcode: Op(opcode).name)
def test_arithmetic_matches_py_evm_on_edge_values(shard, opcode):
    assert_equal_results(shard, opcode, list(itertools.product(WORDS, repeat=POPS[opcode])))


@pytest.mark.parametrize("opcode", [Op.DIV, Op.SDIV, Op.MOD, Op.SMOD, Op.ADDMOD, Op.MULMOD], ids=lambda opcode: opcode.name)
def test_long_division_matches_py_evm_where_its_estimates_need_correction(shard, opcode):
    chance = random.Random(opcode)
    assert_equal_results(shard, opcode, [division_operands(chance, POPS[opcode]) for _ in range(4000)])
