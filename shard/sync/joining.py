"""Joining a shard at a recent final block, by downloading its state and headers instead of executing all earlier blocks."""

from __future__ import annotations

import itertools
from collections.abc import Sequence

from primitives.errors import BlockReason, InvalidBlock, InvalidEncoding
from primitives.headers import ShardHeader
from primitives.receipts import Summary
from shard.engine.interface import ANCESTORS_MAX
from shard.executor.blocks.rules import decode_header
from shard.executor.blocks.terms import ELASTICITY, base_fee_after
from shard.executor.executor import ShardExecutor
from shard.executor.store.schema import StoredBlock
from shard.results import BlockResult, HeadInfo, JoinStep
from shard.sync.nodes import Part, split
from shard.sync.state import TrieSync
from shard.views import big

ACCOUNTS_PER_STEP = 5000
"""Batch size for summing all account balances after a state download. Each call of `ShardJoin.end` sums one batch."""
GAS_AND_TIME_LIMIT = 1 << 63


class ShardJoin:
    """Brings an executor from genesis to a later block by state sync."""

    def __init__(self, executor: ShardExecutor) -> None:
        self._executor = executor
        self._headers: tuple[ShardHeader, ...] = ()
        """Header of the block whose state is being downloaded, followed by its ancestors' headers."""
        self._summary = b""
        self._state: TrieSync | None = None
        self._counted = b""
        """Trie key of the last account whose balance was added to `_supply`."""
        self._supply = 0
        """Running sum in wei of all balances, which are added up after the download."""

    def begin(self, above: bytes, headers: Sequence[bytes], summary: bytes, is_direct: bool = False) -> None:
        """Start downloading the state of a final block, called the target.

        Args:
            above: hash of the target's child block. The caller must have verified that the child is final.
            headers: a chain of headers, newest first. The first has the hash `above`.
            summary: the target's `Summary`, SSZ-encoded.
            is_direct: pass True if `above` is the hash of the target itself.

        Raises:
            InvalidBlock: the headers are invalid, or the summary belongs to another block.
            InvalidEncoding: a header or the summary is malformed.
        """
        decoded = [decode_header(header) for header in headers]
        hashes = [above, *(header.parent_hash for header in decoded)]
        if len(decoded) < 2 or any(header.hash() != expected for header, expected in zip(decoded, hashes, strict=False)):
            raise InvalidBlock(BlockReason.WRONG_PARENT, "the downloaded headers are not a chain that ends in the requested block")
        if any(child.number != parent.number + 1 for child, parent in itertools.pairwise(decoded)):
            raise InvalidBlock(BlockReason.WRONG_HEIGHT, "the downloaded headers do not have consecutive block numbers")
        if len(decoded) <= min(ANCESTORS_MAX, decoded[0].number):
            raise InvalidBlock(BlockReason.WRONG_PARENT, f"the download has too few headers ({len(decoded)}) for the BLOCKHASH opcode")
        kept = tuple(decoded[: ANCESTORS_MAX + 1] if is_direct else decoded[1:])
        if kept[0].requests_hash != Summary.decode(summary).requests_hash():
            raise InvalidBlock(BlockReason.BAD_BODY, "the downloaded Summary does not match the requests hash in its block's header")
        self._check_form(kept, Summary.decode(summary))
        if self._headers[:1] != kept[:1]:
            self._headers = kept
            self._summary = summary
            has_older = self._state is not None and self._state.is_whole
            self._state = TrieSync(self._executor.store.database, kept[0].state_root, has_older)
            self._counted = b""
            self._supply = 0
        assert self._state is not None
        self._state.reset_requests()

    def _check_form(self, headers: Sequence[ShardHeader], summary: Summary) -> None:
        """Check that downloaded headers and their summary are well formed and match our genesis. Raise `InvalidBlock` if not."""
        if {len(summary.outgoing), len(summary.incoming)} != {self._executor.parameters.shard_count + 1}:
            raise InvalidBlock(BlockReason.BAD_BODY, "the downloaded Summary has totals for the wrong number of chains")
        for header in headers:
            if header.gas_limit < ELASTICITY or max(header.gas_limit, header.gas_used, header.timestamp) >= GAS_AND_TIME_LIMIT:
                raise InvalidBlock(BlockReason.BAD_HEADER, f"block {header.number} has an invalid gas limit, gas used or timestamp")
        if headers[-1].number == 0 and headers[-1].encode() != self._executor.head().genesis_header:
            raise InvalidBlock(BlockReason.WRONG_PARENT, "the downloaded headers descend from a genesis block other than this node's")
        if headers[0].number:
            headers[0].extra()

    def step(self, asked: Sequence[Part], nodes: bytes, requests: int) -> JoinStep:
        """Store the trie nodes and code that a peer sent during state sync. Return the next requests to send.

        `asked` lists the items that we requested, and `nodes` is the peer's encoded response.
        `requests` is the maximum number of requests to return.

        Raises:
            InvalidEncoding: the response contains a node that was not requested.
            InvalidBlock: the block's state is not a valid trie.
        """
        state = self._state
        assert state is not None, "begin comes first"
        if asked:
            try:
                found = split(nodes)
            except InvalidEncoding:
                state.receive(asked, ())
                raise
            state.receive(asked, found)
        return JoinStep(tuple(state.next_requests(requests)), state.nodes, state.share, state.is_whole)

    def _count(self) -> bool:
        """Add the next batch of account balances to the running total of the shard's coins. Return True once all accounts are summed."""
        root = self._headers[0].state_root
        accounts = itertools.islice(self._executor.engine.iterate_accounts(root, self._counted), ACCOUNTS_PER_STEP)
        count = 0
        for key, account in accounts:
            count = count + 1
            self._counted = key
            self._supply = self._supply + account.balance
        return count < ACCOUNTS_PER_STEP

    def end(self) -> HeadInfo | None:
        """Do one step of the work that completes a state sync. Return the shard's new head when done, otherwise None.

        The steps sum the account balances in batches, then store the downloaded block as the head.
        """
        if not self._count():
            return None
        blocks = [self._block(header) for header in self._headers]
        self._executor.chain.begin_at(blocks)
        self._state = None
        return self._executor.head()

    def _block(self, header: ShardHeader) -> StoredBlock:
        is_newest = header is self._headers[0]
        result = BlockResult(
            hash=header.hash(),
            parent=header.parent_hash,
            number=header.number,
            timestamp=header.timestamp,
            header=header.encode(),
            summary=self._summary if is_newest else b"",
            gas_used=header.gas_used,
            base_fee=big(header.base_fee_per_gas),
            next_base_fee=big(base_fee_after(header, self._executor.parameters)),
            transaction_hashes=(),
            senders={},
            execution_ms=0,
            supply=big(self._supply if is_newest else 0),
        )
        return StoredBlock(result, 0, {}, 0)
