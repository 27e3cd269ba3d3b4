"""The long form of a receipt proof, which covers the way to the crosslink with shard headers."""

from dataclasses import replace

import pytest

from consensus.beacon import receipt_proof
from consensus.beacon.receipt_proof import LongProof, ReceiptProof, build_long_proof
from primitives.blocks import INBOUND_PER_BLOCK_MAX
from primitives.errors import InvalidEncoding, InvalidProof, ProofReason
from primitives.limits import WIDE_LIMITS
from primitives.receipts import ChannelTotals
from tests.consensus.beacon.network import GENESIS_TIME, make_header
from tests.consensus.beacon.receipts import Prover
from tests.consensus.beacon.test_receipt_proof import check, refused


def outage(change=lambda summary: summary, **options):
    """Return a network that crosslinks only the fourth of its shard's blocks, and the long proof of a receipt of the first.

    `change` alters the totals to which the first block commits.
    """
    network = Prover(epoch_length=4, **options)
    headers, summaries, parent = [], [], bytes(32)
    for number in (1, 2, 3):
        network.send(3)
        summaries.append(change(network.shards[0].summary))
        header = make_header(0, number, summaries[-1], parent_hash=parent)
        headers.append(header.encode())
        parent = header.hash()
    network.send(3)
    network.extend(network.crosslink(0, blocks=4, parent_hash=parent, timestamp=GENESIS_TIME + 1))
    short = network.prove(1, 1, 1)
    return network, build_long_proof(replace(short, following=short.following[:1]), summaries[0], headers)


NETWORK, PROOF = outage()
BASE = PROOF.base
FIRST, SECOND, THIRD = PROOF.shard_headers


def with_totals(summary, **fields):
    return replace(summary, outgoing=(summary.outgoing[0], replace(summary.outgoing[1], **fields), *summary.outgoing[2:]))


@pytest.mark.parametrize("rules_version", [1, 2, 3, 4])
def test_long_proof_establishes_the_same_facts_as_the_short_one(rules_version):
    network, proof = outage(rules_version=rules_version)
    assert check(proof, network) == replace(check(network.prove(1, 1, 1), network), is_long=True)


def forged_with_its_summary():
    receipt = replace(BASE.receipt, to=bytes(20))
    totals = ChannelTotals(1, 0, BASE.accumulator_before).add([receipt], NETWORK.parameters.receipt_form)
    summary = with_totals(PROOF.summary, count=2, accumulator=totals.accumulator)
    return replace(PROOF, base=replace(BASE, receipt=receipt, following=()), summary=summary)


FORGED = forged_with_its_summary()
FORGERIES = {
    "receipt": (replace(PROOF, base=replace(BASE, receipt=FORGED.base.receipt)), ProofReason.DOES_NOT_FOLD),
    "earlier hash": (replace(PROOF, base=replace(BASE, accumulator_before=bytes(32))), ProofReason.DOES_NOT_FOLD),
    "id": (replace(PROOF, base=replace(BASE, following=(bytes(32),))), ProofReason.DOES_NOT_FOLD),
    "ids up to the crosslink": (replace(PROOF, base=NETWORK.prove(1, 1, 1)), ProofReason.NOT_RECORDED),
    "source": (replace(PROOF, base=replace(BASE, receipt=replace(BASE.receipt, source=1))), ProofReason.NOT_RECORDED),
    "receipt and summary": (FORGED, ProofReason.NOT_RECORDED),
    "receipt, summary and header": (
        replace(FORGED, shard_headers=(make_header(0, 1, FORGED.summary).encode(), SECOND, THIRD)),
        ProofReason.BROKEN_CHAIN,
    ),
    "summary without the channel": (replace(PROOF, summary=replace(PROOF.summary, outgoing=())), ProofReason.NOT_RECORDED),
    "no first header": (replace(PROOF, shard_headers=(SECOND, THIRD)), ProofReason.NOT_RECORDED),
    "no middle header": (replace(PROOF, shard_headers=(FIRST, THIRD)), ProofReason.BROKEN_CHAIN),
    "no last header": (replace(PROOF, shard_headers=(FIRST, SECOND)), ProofReason.BROKEN_CHAIN),
    "order of headers": (replace(PROOF, shard_headers=(SECOND, FIRST, THIRD)), ProofReason.BROKEN_CHAIN),
    "crosslinked header twice": (replace(PROOF, shard_headers=(*PROOF.shard_headers, BASE.crosslink.header)), ProofReason.BROKEN_CHAIN),
    "crosslink": (replace(PROOF, base=replace(BASE, crosslink=replace(BASE.crosslink, burned=1))), ProofReason.BAD_BRANCH),
    "finalization": (
        replace(PROOF, base=replace(BASE, finalization=replace(BASE.finalization, signature=bytes(96)))),
        ProofReason.BAD_CERTIFICATE,
    ),
    "form": (replace(PROOF, form=3), ProofReason.MALFORMED),
    "base alone": (BASE, ProofReason.NOT_RECORDED),
    "short proof in the long form": (
        replace(PROOF, base=NETWORK.prove(1, 1, 1), summary=NETWORK.shards[0].summary, shard_headers=()),
        ProofReason.MALFORMED,
    ),
}


@pytest.mark.parametrize("part", FORGERIES)
def test_forged_part_is_rejected(part):
    proof, reason = FORGERIES[part]
    assert refused(proof, NETWORK) is reason


def test_block_that_sent_more_than_its_crosslink_records_proves_nothing():
    network, proof = outage(lambda summary: with_totals(summary, value=10**9))
    assert refused(proof, network) is ProofReason.NOT_RECORDED


def test_long_proof_has_one_encoding_which_is_no_short_proof():
    encoded = PROOF.encode()
    assert LongProof.decode(encoded) == PROOF
    with pytest.raises(InvalidEncoding):
        ReceiptProof.decode(encoded)
    for changed in (encoded[:-1], encoded + b"\0", *(encoded[:at] + bytes([encoded[at] ^ 1]) + encoded[at + 1 :] for at in range(16))):
        refused(changed, NETWORK)


def test_long_proof_keeps_to_the_size_limit(monkeypatch):
    monkeypatch.setattr(receipt_proof, "PROOF_BYTES_MAX", len(PROOF.encode()) - 1)
    with pytest.raises(InvalidProof) as caught:
        build_long_proof(BASE, PROOF.summary, PROOF.shard_headers)
    assert caught.value.reason is ProofReason.TOO_LARGE


def test_long_proof_holds_the_ids_of_a_full_block_and_as_many_headers_as_fit():
    assert WIDE_LIMITS.receipts_per_block_max + INBOUND_PER_BLOCK_MAX <= receipt_proof.PROOF_IDS_MAX
    assert receipt_proof.PROOF_SHARD_HEADERS_MAX * len(FIRST) > receipt_proof.PROOF_BYTES_MAX
