"""Answers that make no sense. Light to import, as every command needs it."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from primitives.errors import UserError


@contextmanager
def catch_malformed_responses() -> Iterator[None]:
    """Raises UserError where a node's answer has another form than those of Ethereum nodes."""
    try:
        yield
    except _parse_errors() as error:
        why = f"a node of one of the two chains gives answers that make no sense ({type(error).__name__}: {error!s:.100})"
        raise UserError(f"{why}: see that --to and --rpc are JSON-RPC addresses of Ethereum nodes") from error


def _parse_errors() -> tuple[type[Exception], ...]:
    """What comes of such answers. Python asks for it only after an error, so `eth_abi` is imported late."""
    from eth_abi.exceptions import DecodingError

    return ArithmeticError, AttributeError, DecodingError, LookupError, TypeError, ValueError
