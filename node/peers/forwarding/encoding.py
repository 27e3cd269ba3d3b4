"""Encodes forwarded JSON-RPC calls, and decodes a peer's response. Its results are trusted, but it must be well-formed."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Annotated

import msgspec

from node.rpc.errors import InnerOutOfGas, RpcError
from node.rpc.nesting import is_deeper
from p2p.messages import RPC_BODY_BYTES_MAX
from primitives.errors import EncodingReason, InvalidEncoding

CALLS_PER_REQUEST_MAX = 100
"""Maximum number of JSON-RPC calls in one forwarded request, apart from the two that read the peer's height."""
CALLS_BYTES_MAX = RPC_BODY_BYTES_MAX - 2048
"""Maximum total size of these calls. The rest of the body is for their ids, and for reading the height."""
MESSAGE_CHARACTERS_MAX = 4096
"""Maximum length of a JSON-RPC error message from a peer. Longer messages are truncated."""
REBUILT_SUFFIX = b"\n"
"""Ends a peer's response if a call has rebuilt an old state. It is white space, so the response stays plain JSON-RPC."""
WAITS_SUFFIX = b"\n"
"""Ends every request. Without it, a fully loaded peer of 0.10.0 declines as if it lacked the shard, instead of saying "busy"."""
RESPONSE_NESTING_MAX = 2048
"""Maximum JSON nesting depth of a peer's response. The decoder recurses, so this prevents a stack overflow."""


class _Error(msgspec.Struct):
    code: Annotated[int, msgspec.Meta(ge=-(2**31), lt=2**31)]
    message: str
    data: str | None = None
    is_inner_out_of_gas: bool = msgspec.field(default=False, name="innerOutOfGas")
    advice: str | None = None


class _Response(msgspec.Struct, forbid_unknown_fields=True):
    jsonrpc: str
    id: int
    result: msgspec.Raw = msgspec.Raw(b"")
    error: _Error | None = None


class _Refusal(msgspec.Struct, forbid_unknown_fields=True):
    """A single JSON-RPC error that a peer returns for a whole batch. None of the batch's calls ran."""

    jsonrpc: str
    id: None
    error: _Error


_RESPONSES = msgspec.json.Decoder(list[_Response])
_ONE_RESPONSE = msgspec.json.Decoder(tuple[_Response])
"""Fails at a second element. A paged body could otherwise hold millions, which would block the event loop."""
_REFUSAL = msgspec.json.Decoder(_Refusal)


def encode_call(name: str, arguments: Sequence[object]) -> bytes:
    """Encode a call without its id, which depends on its place in a request."""
    return b'"jsonrpc":"2.0","method":%b,"params":%b' % (msgspec.json.encode(name), msgspec.json.encode(arguments))


def encode_batch(calls: Sequence[bytes]) -> bytes:
    """Return the body of a request. Its ids start at 0."""
    return b"[" + b",".join(b'{"id":%d,%b}' % numbered for numbered in enumerate(calls)) + b"]" + WAITS_SUFFIX


def first_batch(calls: Iterable[bytes]) -> list[bytes]:
    """Return as many of the first encoded calls as fit into one request."""
    batch: list[bytes] = []
    size = 0
    for call in calls:
        size += len(call)
        if size > CALLS_BYTES_MAX or len(batch) == CALLS_PER_REQUEST_MAX:
            break
        batch.append(call)
    return batch


async def decode_responses(body: bytes, count: int) -> list[object]:
    """Decode a peer's response to a JSON-RPC batch of `count` calls. Return each result or error. Raise InvalidEncoding if malformed."""
    if await is_deeper(body, RESPONSE_NESTING_MAX):
        raise InvalidEncoding(EncodingReason.TOO_LARGE, f"the peer's JSON-RPC response nests deeper than {RESPONSE_NESTING_MAX} levels")
    try:
        if body[:1] == b"{":
            return [_error(_REFUSAL.decode(body).error)] * count
        responses = _ONE_RESPONSE.decode(body) if count == 1 else _RESPONSES.decode(body)
        # The decoder checked only the structure of the results, which are passed on verbatim. Check their encoding too.
        str(body, "utf-8")
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        raise InvalidEncoding(EncodingReason.MALFORMED, f"the peer's response is not valid JSON-RPC: {error}") from error
    if [answer.id for answer in responses] != list(range(count)):
        raise InvalidEncoding(EncodingReason.MALFORMED, "the ids in the peer's JSON-RPC responses do not match the forwarded requests")
    results: list[object] = []
    for answer in responses:
        if answer.jsonrpc != "2.0" or (answer.error is None) != bool(answer.result):
            response_problem = "has both a result and an error, or neither" if answer.jsonrpc == "2.0" else "is not JSON-RPC 2.0"
            raise InvalidEncoding(EncodingReason.MALFORMED, f"the peer's response {response_problem}")
        results.append(answer.result if answer.error is None else _error(answer.error))
    return results


def _error(told: _Error) -> RpcError:
    advice = told.advice and told.advice[:MESSAGE_CHARACTERS_MAX]
    return (InnerOutOfGas if told.is_inner_out_of_gas else RpcError)(told.code, told.message[:MESSAGE_CHARACTERS_MAX], told.data, advice)
