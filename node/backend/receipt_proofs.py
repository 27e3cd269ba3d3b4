"""Builds proofs that a cross-shard receipt is final."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress

from consensus.beacon.lineage import Handover, SetProof, genesis_committee, header_of, needed_changes
from consensus.beacon.receipt_proof import (
    PROOF_BYTES_MAX,
    PROOF_HEADERS_MAX,
    PROOF_IDS_MAX,
    PROOF_SHARD_HEADERS_MAX,
    LongProof,
    ReceiptProof,
    build_long_proof,
    build_receipt_proof,
)
from node.backend.beacon_reads import find_crosslink, pruned_error, skipped_committees_error
from node.backend.turns import take_turn
from node.core.core import Core
from node.core.history.bounds import beacon_begins, lineage_begins
from node.core.records import beacon_block_key, certificate_key, set_proof_key
from node.driver.store import NodeStore
from node.executors.executor import Executor
from node.executors.requests.calls import EncodedHeaders, ReceiptPath
from primitives.blocks import BeaconBlock
from primitives.errors import ExecutorLost, InvalidProof, ProofReason
from primitives.headers import ShardHeader
from primitives.receipts import CrossShardReceipt, Summary
from primitives.votes import Certificate
from shard.views import OutgoingPath, OutgoingReceipt

HEADERS_PER_READ = 256
"""Number of shard headers per request to the executor. The record of a full block is large, and each request has a deadline."""
_CHAIN_PREFIX_BYTES = 5
"""Length of a database key's prefix, which holds the record type and the chain number."""


class ReceiptProofs:
    """Builds finality proofs for receipts sent by locally hosted shards (docs/contributing/decisions/bridges.md)."""

    def __init__(self, core: Core, links: Mapping[int, Executor], store: NodeStore) -> None:
        self._core = core
        self._links = links
        self._store = store
        self._beacon = core.beacon.number

    async def prove(self, receipt: OutgoingReceipt) -> ReceiptProof | LongProof | None:
        """Return a proof that a cross-shard receipt is final, or None if its block has not been crosslinked yet.

        It is a `ReceiptProof` whenever that fits, and a `LongProof` only otherwise.

        Raises:
            InvalidProof: the proof would be too large (TOO_LARGE).
            InvalidQuery: this node lacks the old blocks that the proof needs (HISTORY_BEGINS).
            Interrupted, Unavailable: the executor timed out or cannot serve the request.
        """
        crosslinked = self._core.beacon.final_state.shards[receipt.source].height
        found = find_crosslink(self._store, receipt.source, receipt.block_number, crosslinked)
        if found is None:
            return None
        blocks, finalization = await self._up_to_a_finalization(found[0])
        crosslink = next(link for link in blocks[0].crosslinks if link.shard == receipt.source)
        count = next(change.totals.count for change in crosslink.outgoing if change.chain == receipt.destination)
        end = ShardHeader.decode(crosslink.header).number
        handovers = await self._handovers(finalization.instance.epoch)

        def build(path: OutgoingPath) -> ReceiptProof:
            sent = CrossShardReceipt.decode(path.receipt)
            return build_receipt_proof(sent, path.accumulator_before, path.following, blocks, finalization, handovers)

        if count - receipt.nonce - 1 <= PROOF_IDS_MAX:
            with suppress(InvalidProof):  # With fewer ids, it may still fit.
                path = await self._link(receipt.source).request(ReceiptPath(receipt.id, count))
                return None if path is None else build(path)
        path = await self._link(receipt.source).request(ReceiptPath(receipt.id, None))
        if path is None:
            return None
        base = build(path)
        if receipt.block_number == end:
            return base
        return build_long_proof(base, Summary.decode(path.summary), await self._shard_headers(receipt.source, receipt.block_number, end))

    def _link(self, shard: int) -> Executor:
        if shard not in self._links:
            raise ExecutorLost(f"this node has just stopped hosting shard {shard}, try again")
        return self._links[shard]

    async def _shard_headers(self, shard: int, first: int, end: int) -> list[bytes]:
        """Return a shard's encoded headers at the heights [first, end). Raise `InvalidProof` if no proof could hold them."""
        too_large = InvalidProof(
            ProofReason.TOO_LARGE, f"the proof would need {end - first} shard headers, which take more than {PROOF_BYTES_MAX} bytes"
        )
        if end - first > PROOF_SHARD_HEADERS_MAX:
            raise too_large
        headers: list[bytes] = []
        for start in range(first, end, HEADERS_PER_READ):
            headers += await self._link(shard).request(EncodedHeaders(start, min(start + HEADERS_PER_READ, end)))
            if sum(map(len, headers)) > PROOF_BYTES_MAX:
                raise too_large
        return headers

    async def _up_to_a_finalization(self, height: int) -> tuple[list[BeaconBlock], Certificate]:
        """Return (blocks, certificate): the beacon blocks from `height` through the first one with a finalization certificate."""
        start = certificate_key(self._beacon, height)
        found = self._store.first_from(start, start[:_CHAIN_PREFIX_BYTES])
        assert found is not None, "the final head has a finalization of its own"
        last = int.from_bytes(found[0][_CHAIN_PREFIX_BYTES:], "big")
        count = last - height + 1
        if count > PROOF_HEADERS_MAX:
            raise InvalidProof(ProofReason.TOO_LARGE, f"the proof would need {count} beacon blocks, but the limit is {PROOF_HEADERS_MAX}")
        return [await self._block(at) for at in range(height, last + 1)], Certificate.decode(found[1])

    async def _block(self, height: int) -> BeaconBlock:
        # Decoding a block can take 20 ms.
        await take_turn(calls=1)
        stored = self._store.read(beacon_block_key(self._beacon, height))
        if stored is None:
            raise pruned_error(beacon_begins(self._store.read))
        return BeaconBlock.decode(stored)

    async def _handovers(self, epoch: int) -> list[Handover]:
        """Return proofs of the beacon committee changes that a light client needs to get from genesis to `epoch`."""
        if begins := lineage_begins(self._store.read):
            raise skipped_committees_error(begins)
        parameters = self._core.context.parameters
        found = list[tuple[int, Certificate, SetProof]]()
        prefix = set_proof_key(self._beacon, 0)[:_CHAIN_PREFIX_BYTES]
        for key, record in self._store.scan(prefix).items():
            began = int.from_bytes(key[_CHAIN_PREFIX_BYTES:], "big")
            if began > epoch:
                break
            await take_turn(calls=1)
            boundary = began * parameters.epoch_length
            certificate = self._store.read(certificate_key(self._beacon, boundary))
            assert certificate is not None, "a boundary has a finalization of its own"
            found.append((boundary, Certificate.decode(certificate), SetProof.decode(record)))
        if parameters.rules.skips_handovers:
            changes = [(certificate, proof.members.everyone) for _, certificate, proof in found]
            found = [found[place] for place in needed_changes(genesis_committee(self._core.context.genesis), changes)]
        return [Handover(header_of(await self._block(boundary)), certificate, proof) for boundary, certificate, proof in found]
