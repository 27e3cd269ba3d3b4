"""Validates and executes the blocks that other nodes have built."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from primitives.blocks import ShardReference
from primitives.receipts import CrossShardReceipt
from shard.engine.interface import Meter
from shard.executor.blocks.edits import EditStore
from shard.executor.blocks.records import ExecutedBlock
from shard.executor.blocks.rules import check_header, decode_header
from shard.executor.blocks.runner import BlockRunner
from shard.executor.blocks.senders import SenderCache
from shard.executor.blocks.validation import (
    check_body_and_size,
    check_inbound_proven,
    decode_block,
    decode_body,
    execute_body,
    finish_and_check,
    known_result,
    split_body,
)
from shard.executor.store.store import BlockStore
from shard.results import BlockResult
from shard.views import small


class BlockImporter:
    """Imports a shard's blocks into its store. `claim` is `shard.executor.store.stamps.claim` for the shard's database."""

    def __init__(
        self,
        runner: BlockRunner,
        store: BlockStore,
        edits: EditStore,
        senders: SenderCache,
        claim: Callable[[bytes, bytes], bool],
        monotonic: Callable[[], float],
    ) -> None:
        self._runner = runner
        self._parameters = runner.parameters
        self._store = store
        self._edits = edits
        self._senders = senders
        self._claim = claim
        self._monotonic = monotonic

    def execute(
        self,
        block: bytes,
        reference: ShardReference,
        coinbase: bytes,
        available: Mapping[int, tuple[CrossShardReceipt, ...]] | None = None,
        meter: Meter | None = None,
    ) -> BlockResult:
        """Validate, execute and store a block, and return its result. A known block returns its stored result.

        Args:
            block: the SSZ-encoded ShardBlock.
            reference: data of the beacon block that the header refers to.
            coinbase: the proposer's registered address.
            available: verified inbound receipts by source chain, from the first undelivered one on. None skips the inbound check, for a
                block that the caller has checked or knows to be final (docs/reference/protocol/consensus.md#simplex).
            meter: can interrupt the execution. None runs it to the end.

        Raises:
            InvalidBlock: BAD_BODY means that the body does not match the header, and says nothing about the header. BAD_INBOUND includes
                receipts that neither `available` nor the block proves. See `BlockReason` for the others.
            Interrupted: raised by `meter`. Nothing is stored.
        """
        started = self._monotonic()
        decoded = decode_block(block)
        if (known := known_result(self._store, decoded.header, block)) is not None:
            return known
        header = decode_header(decoded.header)
        parent, parent_header, before = self._runner.parent(header.parent_hash)
        raws, edits = split_body(header, decoded, self._parameters)
        root = self._edits.replay(parent_header, edits)
        terms = self._runner.terms(parent_header, root, reference, coinbase)
        extra = check_header(header, parent_header, terms, self._parameters)
        check_body_and_size(header, decoded, len(block), self._parameters)
        if available is not None:
            check_inbound_proven(
                height=header.number,
                before=before,
                reference=reference,
                block=decoded,
                extra=extra,
                available=available,
                parameters=self._parameters,
                shard=self._runner.shard,
            )
        transactions = decode_body(raws, self._runner.decode, self._senders)
        execution = self._runner.begin(
            parent_hash=header.parent_hash,
            parent=parent_header,
            root=root,
            before=before,
            terms=terms,
            timestamp=header.timestamp,
            version=extra.version,
            may_open=self._claim,
        )
        execute_body(execution, decoded.inbound, transactions, self._parameters, meter, self._runner.crashes, extra.version)
        executed = finish_and_check(execution, header)
        if edits:
            self._edits.accept(header.parent_hash, root)
        done = ExecutedBlock(
            header=header,
            body=block,
            inbound=decoded.inbound,
            beacon_height=reference.height,
            before=before,
            supply_before=small(parent.supply),
            result=executed,
        )
        return self._runner.store(done, self._monotonic() - started)
