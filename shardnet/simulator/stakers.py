"""What simulated users and validators do with stakes and decisions, on networks that have an economy."""

from __future__ import annotations

import functools
from collections.abc import Container
from dataclasses import replace
from typing import TYPE_CHECKING

from consensus.beacon.instructions import refusal
from consensus.beacon.staked import StakedState
from primitives.economy import COIN
from primitives.instructions import Instruction, InstructionKind, instruction_message
from primitives.votes import EMPTY_SIGNATURE
from shard.contracts import STAKING_CONTRACT

if TYPE_CHECKING:
    from shardnet.simulator.node import SimulatedNode
    from shardnet.simulator.world import World

INSTRUCTIONS = 8
"""Of validators, in a run."""
OWN_STAKE = 32 * COIN
"""Of each validator."""
LOOK_MS = 1000
"""How often an owner looks whether the validator is registered."""
RESTART_MS = 500


def draw_stake(drawn: bytes, validators: int) -> tuple[int, bytes]:
    """Wei and call data for Staking: a delegation, or now and then shares that are taken back."""
    validator = drawn[2] % validators
    if drawn[3] % 4 == 0:
        return 0, STAKING_CONTRACT.encode_call("undelegate", validator, 10**27)
    return COIN * (1 + drawn[4] % 5), STAKING_CONTRACT.encode_call("delegate", validator)


def instruct(world: World, node: SimulatedNode) -> None:
    """Has the validator of a node want something, if it could have it."""
    context, state, rng = node.core.context, node.core.beacon.tree.head.outcome, world.rng
    if not node.is_alive or not context.local or not isinstance(state, StakedState):
        return
    index, kind = context.local[0], rng.choice(list(InstructionKind))
    if kind == InstructionKind.LEAVE and not _can_do_without(state, index, world.personas):
        return
    target, value = 0, rng.randrange(3000)
    if kind == InstructionKind.VOTE:
        target, value = state.economy.proposed, rng.randrange(2)
    wanted = Instruction(index, state.validators[index].operations, kind, target, value, 0, bytes(20), EMPTY_SIGNATURE)
    message = instruction_message(context.parameters.fork_version, context.genesis.root, wanted)
    wanted = replace(wanted, signature=context.scheme.sign(index, message))
    if not refusal(state, wanted, context.parameters):
        node.instruct(wanted)


def _can_do_without(state: StakedState, index: int, personas: Container[int]) -> bool:
    """Whether the validators that stay bear those that break the rules and one that is offline, on every chain."""
    weights = {member.index: member.stake for member in state.epoch_sets[-1].members if member.index != index}
    seats = {i: 1 for i in weights if state.validators[i].seated and not state.validators[i].leaving}
    for votes in ({i: weights[i] for i in seats}, seats):
        bad = sum(vote for i, vote in votes.items() if i in personas)
        if 3 * (bad + max(votes.values(), default=0)) >= sum(votes.values()):
            return False
    return True


def enter(world: World, node: SimulatedNode) -> None:
    """An account deposits for a new validator, whose node starts again with the key once it is registered."""
    owner, shard = world.owners[node.index], node.index % world.genesis.parameters.shard_count
    key, proof = world.keys.deposit(node.index, shard, owner.address)
    data = STAKING_CONTRACT.encode_call("deposit", key, proof, 500, owner.address)
    world.submit_staking(shard, owner, OWN_STAKE + world.genesis.parameters.economy.call_fee, data)
    world.at(world.now_ms + LOOK_MS, functools.partial(_begin, world, node, key))


def _begin(world: World, node: SimulatedNode, key: bytes) -> None:
    state = node.core.beacon.tree.head.outcome
    assert state is not None
    registered = len(state.validators)
    if registered <= node.index or not node.is_alive:
        world.at(world.now_ms + LOOK_MS, functools.partial(_begin, world, node, key))
        return
    assert state.validators[node.index].public_key == key, "newcomers deposit one after the other"
    node.validator = node.index
    world.crash(node, RESTART_MS)
    if registered < len(world.genesis.validators) + len(world.owners):
        enter(world, world.nodes[registered])
