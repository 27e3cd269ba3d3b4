"""Gossiped validator instructions are pooled only if a block could include them. Stakes and treasury must match the recorded flows."""

from dataclasses import replace

import pytest

from node.core.chains.supply_checks import state_imbalance
from node.core.effects import Penalize
from p2p.messages import OperationBatch
from primitives.instructions import Instruction, InstructionKind, instruction_message
from primitives.operations import encode_operation
from primitives.parameters import Parameters
from primitives.rules import DRAFT, NEWEST
from tests.node.support import KEY, make_core, make_genesis


@pytest.fixture
def core():
    parameters = Parameters(shard_count=2, rules_version=NEWEST, rules_draft=DRAFT)
    return make_core(genesis=make_genesis().model_copy(update={"parameters": parameters}))


def signed(core, **changes):
    made = replace(Instruction(0, 0, InstructionKind.COMMISSION, 0, 100, 0, bytes(20), bytes(96)), **changes)
    return replace(made, signature=KEY.sign(instruction_message(core.context.parameters.fork_version, core.context.genesis.root, made)))


def hear(core, *instructions):
    """Gossip the instructions. Return the pending instructions and whether the peer was penalized."""
    core.contents.instructions.add_batch(OperationBatch(tuple(map(encode_operation, instructions))), "peer")
    effects = core.context.effects
    return core.contents.instructions.pending(core.beacon.final_state), any(isinstance(effect, Penalize) for effect in effects)


@pytest.mark.parametrize(
    "changes",
    [
        {"validator": 2**32 - 1},
        {"number": 1},
        {"kind": 255},
        {"value": 2**256 - 1},
        {"kind": InstructionKind.LEAVE},
        {"kind": InstructionKind.PROPOSE, "target": 2**64 - 1},
        {"kind": InstructionKind.PROPOSE, "value": 2**256 - 1},
        {"kind": InstructionKind.PROPOSE, "target": 7, "shard": 2},
        {"kind": InstructionKind.VOTE, "target": 1},
    ],
)
def test_inapplicable_instruction_is_dropped_without_penalty(core, changes):
    assert hear(core, signed(core, **changes)) == ((), False)


def test_instruction_with_bad_signature_penalizes_the_peer(core):
    assert hear(core, replace(signed(core), value=1), signed(core)) == ((), True)


def test_pool_keeps_one_instruction_per_validator(core):
    assert hear(core, *(signed(core, value=value) for value in range(3))) == ((signed(core, value=2),), False)


def test_supply_check_detects_an_unrecorded_transfer_from_stake_to_treasury(core):
    state = core.beacon.final_state
    assert state_imbalance(state) == ""
    poorer = replace(state.validators[0], stake=state.validators[0].stake - 1)
    assert "do not give stakes, treasury" in state_imbalance(replace(state, validators=(poorer,), treasury=1))
