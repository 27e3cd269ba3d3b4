"""Wire decoding of requests, responses and gossip."""

import pytest

from p2p.messages import (
    GOSSIP_BYTES_MAX,
    BlocksByRoot,
    ConsensusBatch,
    Status,
    decode_gossip,
    decode_request,
    decode_response,
    encode_request,
)
from p2p.topics import TopicKind
from primitives.errors import EncodingReason, Fault, InvalidEncoding
from tests.released.samples import CONSENSUS_BATCH


@pytest.mark.parametrize("payload", [b"", b"\x40", b"\xff" * 100])
def test_unknown_request_type_is_rejected_as_peer_fault(payload):
    with pytest.raises(InvalidEncoding) as refused:
        decode_request(payload)
    assert refused.value.reason is EncodingReason.UNKNOWN_KIND
    assert refused.value.fault is Fault.PEER


def test_known_request_type_with_trailing_bytes_is_malformed():
    with pytest.raises(InvalidEncoding) as refused:
        decode_request(encode_request(BlocksByRoot(0, ())) + b"\1")
    assert refused.value.reason is EncodingReason.MALFORMED
    assert refused.value.fault is Fault.PEER


def test_oversized_gossip_is_rejected_before_decoding():
    with pytest.raises(InvalidEncoding) as refused:
        decode_gossip(TopicKind.TRANSACTIONS, b"\0" * (GOSSIP_BYTES_MAX + 1))
    assert refused.value.reason is EncodingReason.TOO_LARGE


def test_empty_response_decodes_to_none():
    assert decode_response(Status(b"\0" * 32, ()), b"") is None


def test_consensus_batch_is_built_and_decoded_by_keyword():
    assert decode_gossip(TopicKind.CONSENSUS, CONSENSUS_BATCH.encode()) == CONSENSUS_BATCH
    with pytest.raises(TypeError):
        ConsensusBatch((), (), (), (), ())
