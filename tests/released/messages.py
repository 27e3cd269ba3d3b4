"""The wire encodings of gossip, requests, responses, blocks, votes and proofs, and the hashes that signatures cover."""

from __future__ import annotations

import functools
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import p2p
from p2p.messages import decode_gossip, decode_request, decode_response, encode_request
from p2p.topics import TopicKind, topics_of
from primitives.receipts import CrossShardReceipt, ReceiptForm
from primitives.votes import randao_signing_root, vote_signing_root
from tests.released import samples

FORM = ReceiptForm(0x7D, 735_700)
GENESIS_ROOT = samples.root(0xB1)


class Form(NamedTuple):
    """A value with its wire encoding and decoder."""

    value: Any
    encoded: bytes
    decode: Callable[[bytes], Any]


def forms() -> dict[str, Form]:
    """Return every encoded value, by name."""
    found = {}
    for kind, message in (
        (TopicKind.CONSENSUS, samples.CONSENSUS_BATCH),
        (TopicKind.TRANSACTIONS, samples.TRANSACTION_BATCH),
        (TopicKind.RECEIPTS, samples.BUNDLE),
    ):
        found[f"gossip {kind}"] = Form(message, message.encode(), functools.partial(decode_gossip, kind))
    for name, (request, response) in samples.REQUESTS.items():
        found[f"request {name}"] = Form(request, encode_request(request), decode_request)
        if response is not None:
            found[f"answer to {name}"] = Form(response, response.encode(), functools.partial(decode_response, request))
    for name, value in (
        ("beacon block", samples.BEACON_BLOCK),
        ("shard block", samples.SHARD_BLOCK),
        ("shard header", samples.HEADER),
        ("extra data", samples.EXTRA),
        ("receipt proof", samples.PROOF),
        ("summary", samples.SUMMARY),
    ):
        found[name] = Form(value, value.encode(), type(value).decode)
    delivered = samples.RECEIPT.transaction_bytes(FORM)
    found["delivery"] = Form(samples.RECEIPT, delivered, lambda data: CrossShardReceipt.from_transaction_bytes(data, FORM))
    return found


def _commitments() -> dict[str, bytes]:
    """Return the hashes that are signed, or that other nodes recompute."""
    return {
        "beacon block": samples.BEACON_BLOCK.hash_tree_root(),
        "shard header": samples.HEADER.hash(),
        "summary": samples.SUMMARY.requests_hash(),
        "receipt": samples.RECEIPT.identity(FORM),
        "bundle": samples.BUNDLE.accumulator_after(FORM),
        "vote": vote_signing_root(1, GENESIS_ROOT, samples.INSTANCE, 17, 1, samples.root(0x11)),
        "randao reveal": randao_signing_root(1, GENESIS_ROOT, 2, 23),
    }


def describe() -> dict[str, Any]:
    """Return the encodings, hashes, topic names and protocol names."""
    # Read the names from the source, because importing libp2p takes longer than everything else here.
    sources = "".join(path.read_text() for path in sorted(Path(p2p.__file__).parent.rglob("*.py")))
    return {
        "encodings": {name: "0x" + form.encoded.hex() for name, form in forms().items()},
        "hashes": {name: "0x" + value.hex() for name, value in _commitments().items()},
        "topics": sorted(topic.name(GENESIS_ROOT) for topic in topics_of(2, 1)),
        "protocols": sorted(set(re.findall(r'"(/shardnet/[a-z]+/\d+)"', sources))),
    }
