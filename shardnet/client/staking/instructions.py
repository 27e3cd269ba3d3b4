"""Signs instructions, which are a validator's staking and governance requests to the beacon chain, with the validator's key."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from primitives.bls import SecretKey
from primitives.instructions import Instruction, InstructionKind, instruction_message
from primitives.operations import encode_operation
from primitives.types import Root
from primitives.votes import EMPTY_SIGNATURE


def sign_instruction(secret_key: bytes, parameters: Mapping[str, Any], validator: Mapping[str, Any], kind: str, **values: Any) -> str:
    """Sign a validator's staking or governance request, and return it as hex for `beacon_sendOperation`.

    `parameters` comes from `beacon_getParameters`, and `validator` is the signer's entry from `beacon_getStakes`.
    `kind` is the name of an `InstructionKind`. `values` are the request's other fields.
    """
    fields: dict[str, Any] = {"target": 0, "value": 0, "shard": 0, "to": bytes(20)} | values
    index = int(validator["index"], 16)
    number = int(validator["instructions"], 16)
    unsigned = Instruction(index, number, InstructionKind[kind], **fields, signature=EMPTY_SIGNATURE)
    genesis_root = Root(bytes.fromhex(parameters["genesisRoot"][2:]))
    signature = SecretKey(secret_key).sign(instruction_message(int(parameters["forkVersion"], 16), genesis_root, unsigned))
    return "0x" + encode_operation(replace(unsigned, signature=signature)).hex()
