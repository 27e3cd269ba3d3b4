"""geth's texts for EVM errors, as shown in call results and traces."""

from __future__ import annotations

from eth_abi import decode as abi_decode
from eth_abi.exceptions import DecodingError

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
}
_ERROR_SELECTOR = bytes.fromhex("08c379a0")


def geth_error(error: str) -> str:
    """Return geth's text for a py-evm exception class name, or the name itself if geth has no equivalent."""
    return _GETH_ERRORS.get(error, error)


def revert_reason(output: bytes) -> str | None:
    """Decode the message of Solidity's `Error(string)` from revert data. Return None for any other data."""
    if output[:4] != _ERROR_SELECTOR:
        return None
    try:
        return str(abi_decode(("string",), output[4:])[0])
    except (DecodingError, UnicodeDecodeError, OverflowError):
        return None
