"""Pool of validators' signed staking and governance requests (docs/reference/protocol/economy.md#instructions-and-decisions)."""

from __future__ import annotations

from consensus.beacon.instructions import instruction_error, sequence_error
from consensus.beacon.staked import StakedState
from consensus.beacon.state import BeaconState
from node.core.context import Context
from node.core.effects import Peer, Publish
from p2p.messages import OperationBatch
from p2p.topics import Topic, TopicKind
from primitives.blocks import OPERATIONS_PER_BLOCK_MAX
from primitives.errors import BlockReason, InvalidBlock, InvalidEncoding
from primitives.instructions import Instruction
from primitives.operations import decode_operation, encode_operation


class InstructionPool:
    """Validators' signed staking and governance requests ("instructions") that wait for a beacon block.

    A validator's new request replaces its previous one, so nobody can flood the pool.
    """

    def __init__(self, context: Context, state: BeaconState) -> None:
        self._context = context
        self._state = state
        self._by_validator: dict[int, Instruction] = {}

    def follow(self, state: BeaconState) -> None:
        """Switch to a newly finalized beacon state. Drop the pooled requests that are now included in a block or invalid."""
        self._state = state
        self._by_validator = {
            index: pooled for index, pooled in self._by_validator.items() if not instruction_error(state, pooled, self._context.parameters)
        }

    def submit(self, instruction: Instruction) -> None:
        """Add a signed validator request, such as an exit, to the pool and gossip it. Raise `InvalidBlock` if it is invalid."""
        why = instruction_error(self._state, instruction, self._context.parameters)
        if not why and not self._is_signed(instruction):
            why = f"validator {instruction.validator} did not sign it for this network"
        if why:
            raise InvalidBlock(BlockReason.BAD_OPERATION, why)
        self._by_validator[instruction.validator] = instruction
        self._context.emit(Publish(Topic(TopicKind.OPERATIONS, self._state.beacon), OperationBatch((encode_operation(instruction),))))

    def add_batch(self, batch: OperationBatch, peer: Peer) -> bool:
        """Pool the valid staking and governance requests in a peer's gossip message. Return whether any was new."""
        is_new = False
        for encoded in batch.operations:
            try:
                instruction = decode_operation(encoded)
            except InvalidEncoding:
                break  # the readiness pool penalizes the peer for this
            if not isinstance(instruction, Instruction) or self._by_validator.get(instruction.validator) == instruction:
                continue
            if instruction_error(self._state, instruction, self._context.parameters):
                continue  # the peer may be at another beacon block
            if not self._is_signed(instruction):
                self._context.penalize(peer, BlockReason.BAD_OPERATION)
                break
            self._by_validator[instruction.validator] = instruction
            is_new = True
        return is_new

    def pending(self, state: BeaconState) -> tuple[Instruction, ...]:
        """Return the validators' pooled requests that a beacon block on top of `state` can include."""
        if not self._by_validator or not isinstance(state, StakedState):
            return ()
        due = [
            pooled for index, pooled in sorted(self._by_validator.items()) if not sequence_error(state.validators[index].operations, pooled)
        ]
        return tuple(due[:OPERATIONS_PER_BLOCK_MAX])

    def _is_signed(self, instruction: Instruction) -> bool:
        return self._context.verifier.instruction(instruction, self._state.validators[instruction.validator].public_key)
