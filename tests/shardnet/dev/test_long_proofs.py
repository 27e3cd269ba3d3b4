"""Proofs of messages that were sent during an outage of the beacon chain, through JSON-RPC and `verify-receipt`."""

import json
from contextlib import asynccontextmanager
from dataclasses import replace

import pytest

from consensus.beacon import receipt_proof
from consensus.beacon.receipt_proof import LongProof, ReceiptProof, verify_receipt_proof
from node.backend import receipt_proofs
from node.rpc.errors import SERVER
from shardnet.dev.production.beacon import DevBeacon
from tests.shardnet.cli.verify.test_verify_receipt import run
from tests.shardnet.dev.test_sequencer import running

BLOCKS = 5


@asynccontextmanager
async def after_an_outage(monkeypatch):
    """Yield a node, and the hashes of the transfers that its blocks sent without a crosslink in between."""
    monkeypatch.setattr(receipt_proofs, "HEADERS_PER_READ", 3)
    async with running() as node:
        with monkeypatch.context() as outage:
            outage.setattr(DevBeacon, "has_work", lambda *_: False)
            hashes = [(await node.send_across())["transactionHash"] for _ in range(BLOCKS - 1)]
        yield node, [*hashes, (await node.send_across())["transactionHash"]]


async def proof_of(node, wanted):
    return bytes.fromhex((await node("shard_getReceiptProof", wanted))["proof"][2:])


async def test_only_a_message_with_too_many_later_ones_gets_the_long_form(monkeypatch, tmp_path):
    async with after_an_outage(monkeypatch) as (node, hashes):
        genesis = node.network.genesis
        short = [await proof_of(node, each) for each in hashes]
        monkeypatch.setattr(receipt_proofs, "PROOF_IDS_MAX", 2)
        proofs = [await proof_of(node, each) for each in hashes]
    assert [len(ReceiptProof.decode(each).following) for each in short] == [4, 3, 2, 1, 0]
    assert proofs[2:] == short[2:]
    assert [len(LongProof.decode(each).shard_headers) for each in proofs[:2]] == [4, 3]
    for long, same in zip(proofs[:2], short, strict=False):
        assert verify_receipt_proof(long, genesis) == replace(verify_receipt_proof(same, genesis), is_long=True)
    (tmp_path / "genesis").write_text(genesis.to_json())
    for content in (proofs[0], json.dumps({"proof": "0x" + proofs[0].hex()}).encode()):
        (tmp_path / "proof").write_bytes(content)
        assert run("verify-receipt", tmp_path / "proof", "--genesis", tmp_path / "genesis") == 0


async def test_long_form_also_replaces_a_proof_that_turns_out_too_large(monkeypatch):
    async with after_an_outage(monkeypatch) as (node, hashes):
        monkeypatch.setattr(receipt_proof, "PROOF_IDS_MAX", 2)
        assert LongProof.decode(await proof_of(node, hashes[0])).base.following == ()


@pytest.mark.parametrize(("limit", "value"), [("PROOF_SHARD_HEADERS_MAX", 3), ("PROOF_BYTES_MAX", 2000)])
async def test_message_with_too_many_later_blocks_too_gets_an_error(monkeypatch, limit, value):
    async with after_an_outage(monkeypatch) as (node, hashes):
        monkeypatch.setattr(receipt_proofs, "PROOF_IDS_MAX", 2)
        monkeypatch.setattr(receipt_proofs, limit, value)
        assert await node("shard_getReceiptProof", hashes[0]) == SERVER
        assert LongProof.decode(await proof_of(node, hashes[1]))
