"""Converts a node's JSON results to records, and reports an invalid result in one sentence."""

from __future__ import annotations

from typing import Any, Protocol

import msgspec

from primitives.api.forms import Result, from_json
from primitives.errors import UserError
from primitives.support.texts import printable

CAUSE_CHARACTERS_MAX = 200
"""Maximum length of the decoder's message. It includes the path of the field, which a node can nest thousands of levels deep."""


class Caller(Protocol):
    """Anything that sends a JSON-RPC call and returns its result, such as `Client` or `ShardClient`."""

    def call(self, method: str, /, *arguments: object) -> Any: ...


class InvalidResult(UserError):
    """Raised when a node's result does not fit the declaration of its method."""


def parse(method: str, result: object, kind: type[Result]) -> Result:
    """Return the raw result of `method` as a `kind`. Raise InvalidResult, which names the field, if it does not fit."""
    try:
        return from_json(result, kind)
    except (msgspec.ValidationError, RecursionError) as error:
        raise invalid_result(method, error) from error


def invalid_result(method: str, cause: Exception) -> InvalidResult:
    """Return the error for a result of `method` that could not be decoded."""
    problem = f"the node sent an invalid result for {method} ({printable(str(cause)[:CAUSE_CHARACTERS_MAX])})"
    # If a transaction has been sent, `shardnet.client.sent.notice` recognizes the last clause and removes it.
    return InvalidResult(f"{problem}: check that the URL belongs to a shardnet node, or choose another node")


def read(rpc: Caller, method: str, kind: type[Result], *arguments: object) -> Result:
    """Call a method, and return its result as a `kind`."""
    return parse(method, rpc.call(method, *arguments), kind)


def read_optional(rpc: Caller, method: str, kind: type[Result], *arguments: object) -> Result | None:
    """Call a method, and return its result as a `kind`, or None if the result is null."""
    result = rpc.call(method, *arguments)
    return None if result is None else parse(method, result, kind)
