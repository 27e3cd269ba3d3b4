"""The size limits and the price of a new contract's code."""

from __future__ import annotations

from typing import Any

from eth.exceptions import ReservedBytesInCode, VMError

from primitives.prices import Prices

CODE_DEPOSIT = "code deposit"
"""The reason with which a frame is charged for storing its code. Rollups waive that charge."""
_RESERVED_FIRST_BYTE = 0xEF


class CodeTooLarge(VMError):
    """Raised when a creation returns more code than a contract may have (EIP-170). It uses up the frame's gas."""


class InitCodeTooLarge(VMError):
    """Raised when a contract starts a creation with too much init code (EIP-3860). It uses up the creator's gas."""


def check_init_code(prices: Prices, size: int) -> None:
    """Raise `InitCodeTooLarge` if init code of `size` bytes is too large (EIP-3860). That fails the creator's frame."""
    if size > prices.init_code_bytes_max:
        raise InitCodeTooLarge(f"the init code has {size} bytes, and the limit is {prices.init_code_bytes_max}")


def pay_for_code(frame: Any) -> None:
    """Check the output of a finished creation (EIP-170, EIP-3541), and charge for storing it. Raise `VMError` if that fails."""
    prices: Prices = frame.state.prices
    size = len(frame.output)
    if size > prices.code_bytes_max:
        raise CodeTooLarge(f"the code has {size} bytes, and the limit is {prices.code_bytes_max}")
    if frame.output[0] == _RESERVED_FIRST_BYTE:
        raise ReservedBytesInCode("the code starts with 0xef")
    frame.consume_gas(prices.code_byte * size + prices.code_word * ((size + 31) // 32), CODE_DEPOSIT)
    frame.pay_state_gas(prices.code_byte_state * size)
