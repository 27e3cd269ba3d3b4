"""Turns malformed JSON-RPC responses into user errors. Keep its imports fast, because every bridge command loads this module."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from primitives.errors import UserError


@contextmanager
def catch_malformed_responses() -> Iterator[None]:
    """Raise UserError if the enclosed code fails on a response that does not have the shape of Ethereum's JSON-RPC."""
    try:
        yield
    except _parse_errors() as error:
        why = f"the node of one of the two chains sent a malformed response ({type(error).__name__}: {error!s:.100})"
        raise UserError(f"{why}: check that --to and --rpc are JSON-RPC URLs of Ethereum nodes") from error


def _parse_errors() -> tuple[type[Exception], ...]:
    """Return the exception types that parsing a malformed response can raise."""
    from eth_abi.exceptions import DecodingError  # slow to import, so it loads only after an error

    return ArithmeticError, AttributeError, DecodingError, LookupError, TypeError, ValueError
