"""Builds proofs that a cross-shard receipt is final."""

from __future__ import annotations

from collections.abc import Mapping

import trio

from consensus.beacon.lineage import Handover, SetProof, genesis_committee, header_of, needed_changes
from consensus.beacon.receipt_proof import PROOF_HEADERS_MAX, PROOF_IDS_MAX, ReceiptProof, build_receipt_proof
from node.backend.beacon_reads import find_crosslink, pruned_error, skipped_committees_error
from node.core.core import Core
from node.core.history.bounds import beacon_begins, lineage_begins
from node.core.records import beacon_block_key, certificate_key, set_proof_key
from node.driver.store import NodeStore
from node.executors.executor import Executor
from node.executors.requests.calls import ReceiptPath
from primitives.blocks import BeaconBlock
from primitives.errors import ExecutorLost, InvalidProof, ProofReason
from primitives.receipts import CrossShardReceipt
from primitives.votes import Certificate
from shard.views import OutgoingReceipt

_CHAIN_PREFIX_BYTES = 5
"""Length of a database key's prefix, which holds the record type and the chain number."""


class ReceiptProofs:
    """Builds finality proofs for receipts sent by locally hosted shards (docs/decisions/0012-proofs-of-receipts.md)."""

    def __init__(self, core: Core, links: Mapping[int, Executor], store: NodeStore) -> None:
        self._core = core
        self._links = links
        self._store = store
        self._beacon = core.beacon.number

    async def prove(self, receipt: OutgoingReceipt) -> ReceiptProof | None:
        """Return a proof that a cross-shard receipt is final, or None if its block has not been crosslinked yet.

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
        followed = count - receipt.nonce - 1
        if followed > PROOF_IDS_MAX:
            raise InvalidProof(
                ProofReason.TOO_LARGE, f"the proof would need the ids of {followed} later receipts, but the limit is {PROOF_IDS_MAX}"
            )
        if receipt.source not in self._links:
            raise ExecutorLost(f"this node has just stopped hosting shard {receipt.source}, try again")
        path = await self._links[receipt.source].request(ReceiptPath(receipt.id, count))
        if path is None:
            return None
        sent = CrossShardReceipt.decode(path.receipt)
        handovers = await self._handovers(finalization.instance.epoch)
        return build_receipt_proof(sent, path.accumulator_before, path.following, blocks, finalization, handovers)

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
        await trio.lowlevel.checkpoint()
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
            await trio.lowlevel.checkpoint()
            boundary = began * parameters.epoch_length
            certificate = self._store.read(certificate_key(self._beacon, boundary))
            assert certificate is not None, "a boundary has a finalization of its own"
            found.append((boundary, Certificate.decode(certificate), SetProof.decode(record)))
        if parameters.rules.skips_handovers:
            changes = [(certificate, proof.members.everyone) for _, certificate, proof in found]
            found = [found[place] for place in needed_changes(genesis_committee(self._core.context.genesis), changes)]
        return [Handover(header_of(await self._block(boundary)), certificate, proof) for boundary, certificate, proof in found]
