"""geth's texts for EVM errors, as shown in call results and traces."""

from __future__ import annotations

_GETH_ERRORS = {
    "Revert": "execution reverted",
    "OutOfGas": "out of gas",
    "InvalidInstruction": "invalid opcode",
    "InvalidJumpDestination": "invalid jump destination",
    "InsufficientStack": "stack underflow",
    "FullStack": "stack limit reached 1024 (1023)",
    "WriteProtection": "write protection",
    "ContractCreationCollision": "contract address collision",
    "OutOfBoundsRead": "return data out of bounds",
    "VMError": "invalid input of a precompiled contract",
    "InsufficientFunds": "insufficient balance for transfer",
    "StackDepthLimit": "max call depth exceeded",
    "IncorrectContractCreationAddress": "contract address does not follow from its creator",
    "ReservedBytesInCode": "invalid code: must not begin with 0xef",
    "CodeTooLarge": "max code size exceeded",
    "InitCodeTooLarge": "max initcode size exceeded",
}


def geth_error(error: str) -> str:
    """Return geth's text for a py-evm exception class name, or the name itself if geth has no equivalent."""
    return _GETH_ERRORS.get(error, error)
