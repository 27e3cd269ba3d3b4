"""Staking actions of simulated validators: deposits, and signed requests to the beacon chain such as exits and votes."""

from __future__ import annotations

import functools
from collections.abc import Container
from dataclasses import replace

from consensus.beacon.instructions import instruction_error
from consensus.beacon.staked import StakedState
from primitives.economy import COIN
from primitives.instructions import Instruction, InstructionKind, instruction_message
from primitives.votes import EMPTY_SIGNATURE
from shard.contracts import STAKING_CONTRACT
from shardnet.simulator.environment import Environment
from shardnet.simulator.node import SimulatedNode

INSTRUCTIONS = 8
"""Number of random validator requests, such as exits or governance votes, that each simulation tries to send."""
OWN_STAKE = 32 * COIN
"""Each simulated validator's own stake, in wei."""
POLL_MS = 1000
"""Polling interval in ms while a node waits for its new validator to be registered after a simulated deposit."""
RESTART_MS = 500


def send_instruction(world: Environment[SimulatedNode], node: SimulatedNode) -> None:
    """Make the node's validator send a random valid request to the beacon chain, such as an exit or a governance vote."""
    context = node.core.context
    state = node.core.beacon.final_state
    rng = world.rng
    if not node.is_alive or not context.local or not isinstance(state, StakedState):
        return
    index = context.local[0]
    kind = rng.choice(list(InstructionKind))
    if kind == InstructionKind.LEAVE and not _can_leave(state, index, world.personas):
        return
    target = 0
    value = rng.randrange(3000)
    if kind == InstructionKind.VOTE:
        target = state.economy.proposed
        value = rng.randrange(2)
    instruction = Instruction(
        validator=index,
        number=state.validators[index].operations,
        kind=kind,
        target=target,
        value=value,
        shard=0,
        to=bytes(20),
        signature=EMPTY_SIGNATURE,
    )
    message = instruction_message(context.parameters.fork_version, context.genesis.root, instruction)
    instruction = replace(instruction, signature=context.scheme.sign(index, message))
    if not instruction_error(state, instruction, context.parameters):
        node.process.instruct(instruction)


def _can_leave(state: StakedState, index: int, personas: Container[int]) -> bool:
    """Return whether honest validators keep a quorum if validator `index` exits and one more fails. `personas` lists the dishonest ones."""
    weights = {member.index: member.stake for member in state.epoch_sets[-1].members if member.index != index}
    seats = {i: 1 for i in weights if state.validators[i].seated and not state.validators[i].leaving}
    for votes in ({i: weights[i] for i in seats}, seats):
        bad = sum(vote for i, vote in votes.items() if i in personas)
        if 3 * (bad + max(votes.values(), default=0)) >= sum(votes.values()):
            return False
    return True


def deposit_validator(world: Environment[SimulatedNode], node: SimulatedNode) -> None:
    """Deposit stake for the new validator that belongs to `node`. Once it is registered, restart the node so that it runs the validator."""
    owner = world.owners[node.index]
    shard = node.index % world.genesis.parameters.shard_count
    key, proof = world.keys.deposit(node.index, shard, owner.address)
    data = STAKING_CONTRACT.encode_call("deposit", key, proof, 500, owner.address)
    world.submit_staking(shard, owner, OWN_STAKE + world.genesis.parameters.economy.call_fee, data)
    world.at(world.now_ms + POLL_MS, functools.partial(_restart_when_registered, world, node, key))


def _restart_when_registered(world: Environment[SimulatedNode], node: SimulatedNode, key: bytes) -> None:
    state = node.core.beacon.final_state
    registered = len(state.validators)
    if registered <= node.index or not node.is_alive:
        world.at(world.now_ms + POLL_MS, functools.partial(_restart_when_registered, world, node, key))
        return
    assert state.validators[node.index].public_key == key, "newcomers deposit one after the other"
    node.settings.validator = node.index
    world.crash(node, RESTART_MS)
    if registered < len(world.genesis.validators) + len(world.owners):
        deposit_validator(world, world.nodes[registered])
