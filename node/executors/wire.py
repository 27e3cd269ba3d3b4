"""The frame format between a node and its executor processes: a four-byte big-endian length, then MessagePack."""

from __future__ import annotations

from typing import Any

import msgspec

from node.executors.requests.base import Lane, Request
from primitives.errors import (
    BlockReason,
    Busy,
    EncodingReason,
    Interrupted,
    InvalidBlock,
    InvalidEncoding,
    InvalidQuery,
    InvalidTransaction,
    QueryReason,
    Reason,
    RequestCrashed,
    ShardnetError,
    StartupRefused,
    StorageFailed,
    TransactionReason,
)
from shard.database.level import REMEDY
from shard.results import HeadInfo
from shard.views import Big, big, small

FRAME_BYTES_MAX = 128 * 1024 * 1024
"""Maximum size of a frame sent to or from an executor process. It must fit the largest genesis file, which the first frame carries."""
FRAME_TOO_LARGE = "frame_bytes_max"
"""Name of that limit in `Interrupted` and in metrics."""
LENGTH_BYTES = 4


class Opening(msgspec.Struct, frozen=True, array_like=True):
    """The first frame to an executor process, with its startup settings."""

    genesis: bytes
    """The genesis as JSON, already validated."""
    shard: int
    path: str
    """Folder of the shard's database."""
    call_deadline_ms: int
    engine: str
    parent: int
    """Process id of the node."""
    crash_counts: dict[bytes, int] | None = None
    """After a crash: how often earlier processes died in each transaction or message. The process then reports what it runs."""
    compresses: bool = True
    """Whether the database compresses its tables. It does unless it is pruned, and then also has a larger write buffer."""
    remedy: str = REMEDY
    """Advice for the operator if the database is damaged."""
    is_compact: bool = False
    """Whether to change the database to the compact format."""


class Opened(msgspec.Struct, frozen=True, array_like=True):
    """An executor process's response to `Opening`, which says that it is ready."""

    head: HeadInfo
    native_problem: str | None
    """The reason why its fast engine cannot run native code, or None."""
    cache_problem: str | None
    """A sentence that says why the native code is not cached, or None."""


class RequestFrame(msgspec.Struct, frozen=True, array_like=True):
    """An encoded executor request, with the id that its response will carry."""

    id: int
    kind: str
    """Class name of the request, as listed in `REQUESTS`. The special value `WITHDRAW` cancels the earlier request with the same id."""
    request: msgspec.Raw


class Failure(msgspec.Struct, frozen=True, array_like=True):
    """A typed error, serialized for the pipe from an executor process."""

    kind: str
    code: str
    """The error's reason code, or the name of the limit that was hit."""
    message: str
    details: dict[str, Big]


class ResponseFrame(msgspec.Struct, frozen=True, array_like=True):
    """An executor's response to the request with the same id: a result or a failure."""

    id: int
    failure: Failure | None
    result: msgspec.Raw
    has_rebuilt: bool = False


WITHDRAW = "withdraw"
PROBE = "probe"
OPENING_ID = 0
"""Request id reserved for the startup handshake. The executor process uses it to reply to its initial settings."""
RUNNING_ID = -1
"""Id of the frames that carry the hash of the transaction that the block builder starts, or empty bytes when it has ended."""
FALLBACK_ID = -2
"""Id of the frame that carries the reason why native code has become unavailable since the handshake."""
MAIN_THREAD = "main"
PROBED: dict[int, str] = {FALLBACK_ID - 1 - index: part for index, part in enumerate((MAIN_THREAD, *Lane))}
"""Maps the id of each probe to the part that must respond (`node.executors.probes`). The main thread returns each part's thread ids."""

encode = msgspec.msgpack.Encoder().encode
decode_opening = msgspec.msgpack.Decoder(Opening).decode
decode_request = msgspec.msgpack.Decoder(RequestFrame).decode
_decode_response = msgspec.msgpack.Decoder(ResponseFrame).decode

_REASONS: dict[str, dict[str, Reason]] = {
    "InvalidEncoding": {reason.code: reason for reason in EncodingReason},
    "InvalidBlock": {reason.code: reason for reason in BlockReason},
    "InvalidTransaction": {reason.code: reason for reason in TransactionReason},
    "InvalidQuery": {reason.code: reason for reason in QueryReason},
}
_NOTHING = msgspec.Raw(encode(None))


def frame(message: msgspec.Struct) -> bytes:
    """Encode a message as a length-prefixed frame. Raise Interrupted if it exceeds `FRAME_BYTES_MAX`."""
    body = encode(message)
    if len(body) > FRAME_BYTES_MAX:
        raise Interrupted(FRAME_TOO_LARGE, f"the executor request or response has {len(body)} bytes; the limit is {FRAME_BYTES_MAX}")
    return len(body).to_bytes(LENGTH_BYTES, "big") + body


def request_frame(id: int, request: Request[Any]) -> bytes:
    """Encode an executor request as a frame for the pipe to the executor process."""
    return frame(RequestFrame(id, type(request).__name__, msgspec.Raw(encode(request))))


def withdrawal(request_id: int) -> bytes:
    """Return the frame that cancels a request. The executor sends no response to this frame."""
    return frame(RequestFrame(request_id, WITHDRAW, _NOTHING))


def probe(probe_id: int) -> bytes:
    """Return the frame that requests a sign of life from the part `PROBED[probe_id]`."""
    return frame(RequestFrame(probe_id, PROBE, _NOTHING))


def frame_length(prefix: bytes) -> int:
    """Return the body length that a frame's prefix declares. Raise InvalidEncoding if it exceeds `FRAME_BYTES_MAX`."""
    length = int.from_bytes(prefix, "big")
    if length > FRAME_BYTES_MAX:
        raise InvalidEncoding(EncodingReason.TOO_LARGE, f"the executor message has {length} bytes; the limit is {FRAME_BYTES_MAX}")
    return length


def decode_response(data: bytes) -> ResponseFrame:
    """Decode the body of a response frame. Raise InvalidEncoding if it is malformed."""
    try:
        return _decode_response(data)
    except msgspec.MsgspecError as error:
        raise InvalidEncoding(EncodingReason.MALFORMED, f"an executor's response is invalid: {error}") from error


def success(request_id: int, result: object, *, has_rebuilt: bool = False) -> bytes:
    """Return the response frame for a result, or a failure frame if the result is too large."""
    try:
        return frame(ResponseFrame(request_id, None, msgspec.Raw(encode(result)), has_rebuilt))
    except Interrupted as error:
        return failure(request_id, error)


def failure(request_id: int, error: ShardnetError) -> bytes:
    """Return the response frame that reports an error for a request."""
    return frame(ResponseFrame(request_id, _failure_of(error), _NOTHING))


def _failure_of(error: ShardnetError) -> Failure:
    kind = type(error).__name__
    match error:
        case InvalidTransaction():
            return Failure(kind, error.reason.code, error.message, {name: big(value) for name, value in error.details.items()})
        case InvalidEncoding() | InvalidBlock() | InvalidQuery():
            return Failure(kind, error.reason.code, error.message, {})
        case Interrupted() | Busy():
            return Failure(kind, error.limit, str(error), {})
        case StartupRefused() | StorageFailed() | RequestCrashed():
            return Failure(kind, "", str(error), {})
        case _:
            raise AssertionError(f"the executor cannot send a {kind} error to the node: this error type has no encoding") from error


def error_of(failure: Failure) -> ShardnetError:
    """Rebuild the exception that a `Failure` describes. Raise InvalidEncoding if its kind or code is unknown."""
    reason = _REASONS.get(failure.kind, {}).get(failure.code)
    match failure.kind, reason:
        case "InvalidTransaction", TransactionReason():
            return InvalidTransaction(reason, failure.message, **{name: small(value) for name, value in failure.details.items()})
        case "InvalidEncoding", EncodingReason():
            return InvalidEncoding(reason, failure.message)
        case "InvalidBlock", BlockReason():
            return InvalidBlock(reason, failure.message)
        case "InvalidQuery", QueryReason():
            return InvalidQuery(reason, failure.message)
        case "Interrupted", _:
            return Interrupted(failure.code, failure.message)
        case "Busy", _:
            return Busy(failure.code, failure.message)
        case "StartupRefused", _:
            return StartupRefused(failure.message)
        case "StorageFailed", _:
            return StorageFailed(failure.message)
        case "RequestCrashed", _:
            return RequestCrashed(failure.message)
        case _:
            raise InvalidEncoding(
                EncodingReason.UNKNOWN_KIND, f"an executor sent an unknown error: type {failure.kind}, code {failure.code}"
            )
