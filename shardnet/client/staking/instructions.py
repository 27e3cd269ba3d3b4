"""Signs instructions, which are a validator's staking and governance requests to the beacon chain, with the validator's key."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from primitives.api.parameters import NetworkParameters
from primitives.api.staking import ValidatorStake
from primitives.bls import SecretKey
from primitives.instructions import Instruction, InstructionKind, instruction_message
from primitives.operations import encode_operation
from primitives.types import Root
from primitives.votes import EMPTY_SIGNATURE


def sign_instruction(secret_key: bytes, parameters: NetworkParameters, signer: ValidatorStake, kind: str, **values: Any) -> str:
    """Sign a validator's staking or governance request, and return it as hex for `beacon_sendOperation`.

    `kind` is the name of an `InstructionKind`. `values` are the request's other fields.
    """
    fields: dict[str, Any] = {"target": 0, "value": 0, "shard": 0, "to": bytes(20)} | values
    unsigned = Instruction(signer.index, signer.instructions, InstructionKind[kind], **fields, signature=EMPTY_SIGNATURE)
    genesis_root = Root(bytes.fromhex(parameters.genesis_root[2:]))
    signature = SecretKey(secret_key).sign(instruction_message(parameters.fork_version, genesis_root, unsigned))
    return "0x" + encode_operation(replace(unsigned, signature=signature)).hex()
