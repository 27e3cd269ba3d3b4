"""Whenever the proof accepts a drawn program, the native interpreter gives the same result for every drift."""

import random
from dataclasses import replace
from itertools import combinations_with_replacement

import pytest

from primitives.evm.opcodes import Op
from shard.engine.fast import FastEngine
from shard.engine.fast.state import FastState
from shard.engine.native.host import Counts
from shard.engine.reference.calls import execute
from shard.engine.state.accounts import Accounts
from shard.views import CallRequest, big
from shardnet.dev.exploring.clock import frames
from shardnet.dev.exploring.clock.frames import FollowingState, StoredWord, Trail
from shardnet.dev.exploring.clock.words import DependsOnTime, Window
from tests.shard.engine.support import Shard, address

CONTRACT = b"\xcc" * 20
TIME = 1020
"""Close to a power of two, so that a drift carries into higher bits."""
SECONDS = 5
STORED = TIME - 2
"""The frozen time in slot 0."""
CONSTANTS = [0, 1, 2, 3, 7, 8, 16, 255, 256, 0xFFFF, 0xFFFF0000, 2**255, 2**255 - TIME - 2, 2**256 - 1, 2**256 - TIME - 2]
CONSTANTS += range(TIME - 3, TIME + SECONDS + 3)
FOLLOWED = [Op.ADD, Op.SUB, Op.MUL, Op.DIV, Op.LT, Op.GT, Op.SLT, Op.SGT, Op.EQ, Op.AND, Op.OR, Op.SHL, Op.SHR]
OTHERS = [Op.MOD, Op.XOR, Op.SAR, Op.BYTE, Op.SDIV, Op.EXP, Op.SIGNEXTEND]


def push(value):
    return bytes([Op.PUSH32]) + value.to_bytes(32)


def code(*parts):
    return b"".join(bytes([part]) if isinstance(part, int) else part for part in parts)


def position(draw):
    return push(draw.choice([0, 0, 1, 31, 32, 32, 64]))


def expression(draw, depth):
    if depth == 0:
        loads = [code(push(0), Op.SLOAD), code(push(1), Op.SLOAD), code(position(draw), Op.MLOAD), code(push(0), Op.TLOAD)]
        return draw.choice([code(Op.TIMESTAMP), code(Op.TIMESTAMP), push(draw.choice(CONSTANTS)), draw.choice(loads), loads[0]])
    operands = [expression(draw, depth - 1), draw.choice([push(draw.choice(CONSTANTS)), expression(draw, draw.randrange(depth))])]
    if draw.random() < 0.1:
        return code(operands[0], draw.choice([Op.ISZERO, Op.ISZERO, Op.NOT]))
    draw.shuffle(operands)
    return code(*operands, draw.choice(FOLLOWED * 3 + OTHERS))


def statement(draw):
    value = expression(draw, draw.randrange(3))
    return draw.choice(
        [
            code(value, position(draw), Op.MSTORE),
            code(value, position(draw), Op.MSTORE),
            code(value, position(draw), Op.MSTORE8),
            code(value, push(draw.randrange(2)), Op.SSTORE),
            code(value, push(draw.randrange(2)), Op.SSTORE),
            code(value, push(0), Op.TSTORE),
            code(value, Op.PC, push(38), Op.ADD, Op.JUMPI, Op.GAS, Op.POP, Op.JUMPDEST),
            code(push(32), position(draw), position(draw), Op.MCOPY),
            code(push(32), position(draw), Op.KECCAK256, push(0), Op.MSTORE),
            code(value, push(32), position(draw), Op.LOG0 + 1),
        ]
    )


def program(draw):
    statements = [statement(draw) for _ in range(draw.randrange(4))]
    return code(
        *statements, expression(draw, draw.randrange(1, 4)), push(64), Op.MSTORE, push(32), push(draw.choice([48, 64, 64])), Op.RETURN
    )


@pytest.fixture(scope="module")
def run():
    shard = Shard(engine=FastEngine)
    request = CallRequest(address(0), CONTRACT, 1_000_000, big(0), big(0), b"")

    def run(program, *, trail=None, stored_drift=0, drift=0):
        """Return the program's result, and its two storage words."""
        accounts = Accounts(shard.nodes, shard.root)
        accounts.set_code(CONTRACT, program)
        accounts.set_storage(CONTRACT, 0, STORED + stored_drift)
        accounts.end_transaction()
        arguments = (accounts, replace(shard.context(), timestamp=TIME + drift), shard.parameters.chain_config(0), None, Counts())
        result = execute(FastState(*arguments) if trail is None else FollowingState(trail, *arguments), request, None)
        return result, [accounts.get_storage(CONTRACT, slot) for slot in range(2)]

    return run


def new_trail():
    return Trail(Window(SECONDS), {StoredWord(CONTRACT, 0, STORED): 1})


@pytest.mark.parametrize("count", [100, pytest.param(5000, marks=pytest.mark.release)])
def test_an_accepted_program_ignores_the_drift(run, count):
    accepted = 0
    for seed in range(count):
        drawn = program(random.Random(seed))
        trail = new_trail()
        try:
            frozen, frozen_words = run(drawn, trail=trail)
        except DependsOnTime:
            continue
        accepted += 1
        for stored_drift, drift in combinations_with_replacement(range(SECONDS + 1), 2):
            result, words = run(drawn, stored_drift=stored_drift, drift=drift)
            assert (result.success, result.output, result.gas_used) == (frozen.success, frozen.output, frozen.gas_used), seed
            assert trail.emitters or result.logs == frozen.logs, seed
            for slot, value in enumerate(frozen_words):
                slope = trail.stored.get(StoredWord(CONTRACT, slot, value), 0)
                assert words[slot] in [value + slope * each for each in range(drift + 1)], seed
    assert count // 10 < accepted < count // 2


def test_the_proof_gives_up_on_a_long_execution(run, monkeypatch):
    loop = code(Op.JUMPDEST, Op.PUSH0, Op.JUMP)
    monkeypatch.setattr(frames, "INSTRUCTIONS_MAX", 100)
    with pytest.raises(DependsOnTime):
        run(loop, trail=new_trail())
