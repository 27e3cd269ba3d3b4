"""Frames and typed errors on the pipe between a node and its executors."""

import pytest

from node.executors import wire
from node.executors.requests import REQUESTS
from node.executors.requests.base import QUEUE_MAX, request_decoder, result_decoder
from node.executors.requests.reads import Block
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
    RequestCrashed,
    StartupRefused,
    StorageFailed,
    TransactionReason,
)

ERRORS = [
    *(InvalidEncoding(reason, "nodes") for reason in EncodingReason),
    *(InvalidBlock(reason, "block") for reason in BlockReason),
    *(InvalidTransaction(reason, "transaction", balance=2**200, cost=0) for reason in TransactionReason),
    *(InvalidQuery(reason, "query") for reason in QueryReason),
    Interrupted("call_deadline_ms", "too long"),
    Busy("call_queue_max"),
    RequestCrashed("the question call met a bug"),
    StartupRefused("another network"),
    StorageFailed("no room"),
]


def answer_of(frame):
    assert wire.frame_length(frame[: wire.LENGTH_BYTES]) == len(frame) - wire.LENGTH_BYTES
    return wire.decode_response(frame[wire.LENGTH_BYTES :])


@pytest.mark.parametrize("error", ERRORS, ids=lambda error: f"{type(error).__name__}-{getattr(error, 'reason', '')}")
def test_errors_round_trip_with_type_and_fields(error):
    answer = answer_of(wire.failure(7, error))
    arrived = wire.error_of(answer.failure)
    assert answer.id == 7
    assert type(arrived) is type(error)
    assert str(arrived) == str(error)
    for field in ("reason", "message", "details", "limit"):
        assert getattr(arrived, field, None) == getattr(error, field, None)


def test_response_over_the_frame_size_limit_is_replaced_by_an_error(monkeypatch):
    monkeypatch.setattr(wire, "FRAME_BYTES_MAX", 1000)
    assert answer_of(wire.success(1, bytes(900))).failure is None
    failure = answer_of(wire.success(1, bytes(1000))).failure
    assert wire.error_of(failure).limit == "frame_bytes_max"
    with pytest.raises(InvalidEncoding) as refused:
        wire.frame_length((1001).to_bytes(4, "big"))
    assert refused.value.reason is EncodingReason.TOO_LARGE


@pytest.mark.parametrize("data", [b"", b"\xc1", b"\x93\x01\xc0", wire.encode([1, ["InvalidBlock"], None]), wire.encode("text")])
def test_malformed_response_raises_an_invalid_encoding_error(data):
    with pytest.raises(InvalidEncoding) as refused:
        wire.decode_response(data)
    assert refused.value.reason is EncodingReason.MALFORMED


@pytest.mark.parametrize(("kind", "code"), [("InvalidBlock", "no such code"), ("InvalidWeather", "rain")])
def test_unknown_error_kind_raises_invalid_encoding(kind, code):
    with pytest.raises(InvalidEncoding) as refused:
        wire.error_of(wire.Failure(kind, code, "", {}))
    assert refused.value.reason is EncodingReason.UNKNOWN_KIND


@pytest.mark.parametrize("selector", [0, 2**40, "latest", "no such block", b"\xff" * 32, b"latest".ljust(32, b"\0")])
def test_block_selectors_round_trip(selector):
    asked = wire.decode_request(wire.request_frame(1, Block(selector))[wire.LENGTH_BYTES :])
    assert request_decoder(REQUESTS[asked.kind]).decode(asked.request) == Block(selector)


@pytest.mark.parametrize("kind", REQUESTS.values(), ids=REQUESTS.keys())
def test_every_request_type_is_registered_with_a_queue_and_decoders(kind):
    assert kind.lane in QUEUE_MAX
    assert callable(request_decoder(kind).decode)
    assert callable(result_decoder(kind).decode)
