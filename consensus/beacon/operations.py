"""Processing of a beacon block's operations: `Ready` messages, validators' signed requests, and receipts from Staking contracts."""

from __future__ import annotations

from collections.abc import Iterable

from consensus.beacon.inbound import apply_inbound
from consensus.beacon.instructions import apply_instructions
from consensus.beacon.readiness import ready_error, record_ready
from consensus.beacon.staked import StakedState
from consensus.beacon.state import BeaconState, SeatedState
from consensus.beacon.verifier import Verifier
from primitives.errors import BlockReason, InvalidBlock, InvalidEncoding
from primitives.instructions import Instruction
from primitives.operations import Inbound, Operation, decode_operation
from primitives.parameters import Parameters


def decode_operations(encoded: Iterable[bytes]) -> tuple[Operation, ...]:
    """Decode a block's operations. Raise `InvalidBlock` (BAD_OPERATION) if one is malformed."""
    try:
        return tuple(map(decode_operation, encoded))
    except InvalidEncoding as error:
        raise InvalidBlock(BlockReason.BAD_OPERATION, str(error)) from error


def apply_operations(state: BeaconState, encoded: Iterable[bytes], parameters: Parameters) -> BeaconState:
    """Return the state after a block's operations. Raise `InvalidBlock` if one breaks a rule. Signatures are not checked."""
    pages, instructions = [], []
    for operation in decode_operations(encoded):
        if isinstance(operation, Inbound):
            pages.append(operation)
            continue
        if isinstance(operation, Instruction):
            instructions.append(operation)
            continue
        why = ready_error(state, operation)
        if why:
            raise InvalidBlock(BlockReason.BAD_OPERATION, why)
        assert isinstance(state, SeatedState), "others have been refused"
        state = record_ready(state, operation)
    if not isinstance(state, StakedState):
        return state
    return apply_inbound(apply_instructions(state, instructions, parameters), pages, parameters)


def verify_operations(state: BeaconState, encoded: Iterable[bytes], verifier: Verifier) -> None:
    """Verify the signatures of a block's operations. Raise `InvalidBlock` (BAD_OPERATION) if one is invalid."""
    for operation in decode_operations(encoded):
        if isinstance(operation, Inbound):
            continue
        public_key = state.validators[operation.validator].public_key
        if isinstance(operation, Instruction):
            is_signed, what = verifier.instruction(operation, public_key), f"its instruction {operation.number}"
        else:
            is_signed, what = verifier.ready(operation, public_key), f"that it is ready for shard {operation.shard}"
        if not is_signed:
            raise InvalidBlock(BlockReason.BAD_OPERATION, f"validator {operation.validator} did not sign {what}")
