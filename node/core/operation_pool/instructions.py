"""Instructions of validators that wait for a beacon block (PROTOCOL 7, Instructions)."""

from __future__ import annotations

from consensus.beacon.instructions import instruction_error, sequence_error
from consensus.beacon.staked import StakedState
from consensus.beacon.state import BeaconState
from node.core.chains.beacon_chain import BeaconChain
from node.core.context import Context
from node.core.effects import Peer, Publish
from p2p.messages import OperationBatch
from p2p.topics import Topic, TopicKind
from primitives.blocks import OPERATIONS_PER_BLOCK_MAX
from primitives.errors import BlockReason, InvalidBlock, InvalidEncoding
from primitives.instructions import Instruction
from primitives.operations import decode_operation, encode_operation


class Instructions:
    """At most one of each validator, so nobody can fill the pool. A newer one replaces it."""

    def __init__(self, context: Context, state: BeaconState, beacon: BeaconChain) -> None:
        """`state` is that of the final beacon head; `beacon` is told what to put into its blocks."""
        beacon.instructions = self.pending
        self._context, self._state = context, state
        self._held: dict[int, Instruction] = {}
        """By validator."""

    def follow(self, state: BeaconState) -> None:
        """The final beacon head has moved. What is in a block, or can no longer be carried out, is forgotten."""
        self._state = state
        self._held = {index: held for index, held in self._held.items() if not instruction_error(state, held, self._context.parameters)}

    def submit(self, instruction: Instruction) -> None:
        """Takes an instruction of a client in and gossips it.

        Raises:
            InvalidBlock: BAD_OPERATION: it could not be carried out, or is not signed by its validator.
        """
        why = instruction_error(self._state, instruction, self._context.parameters)
        if not why and not self._is_signed(instruction):
            why = f"validator {instruction.validator} did not sign it for this network"
        if why:
            raise InvalidBlock(BlockReason.BAD_OPERATION, why)
        self._held[instruction.validator] = instruction
        self._context.emit(Publish(Topic(TopicKind.OPERATIONS, self._state.beacon), OperationBatch((encode_operation(instruction),))))

    def take(self, batch: OperationBatch, peer: Peer) -> bool:
        """Takes in those of a peer's operations that are instructions. Returns whether there was news."""
        is_news = False
        for encoded in batch.operations:
            try:
                instruction = decode_operation(encoded)
            except InvalidEncoding:
                break  # the peer pays for it elsewhere
            if not isinstance(instruction, Instruction) or self._held.get(instruction.validator) == instruction:
                continue
            if instruction_error(self._state, instruction, self._context.parameters):
                continue  # the peer may be at another beacon block
            if not self._is_signed(instruction):
                self._context.penalize(peer, BlockReason.BAD_OPERATION)
                break
            self._held[instruction.validator] = instruction
            is_news = True
        return is_news

    def pending(self, state: BeaconState) -> tuple[Instruction, ...]:
        """What a block on top of `state` should carry."""
        if not self._held or not isinstance(state, StakedState):
            return ()
        due = [held for index, held in sorted(self._held.items()) if not sequence_error(state.validators[index].operations, held)]
        return tuple(due[:OPERATIONS_PER_BLOCK_MAX])

    def _is_signed(self, instruction: Instruction) -> bool:
        return self._context.verifier.instruction(instruction, self._state.validators[instruction.validator].public_key)
