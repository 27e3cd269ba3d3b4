"""The blocks that the stand-in executor has executed, shared by all nodes of a simulation."""

from __future__ import annotations

import functools
from collections.abc import Sequence
from dataclasses import dataclass
from types import SimpleNamespace
from typing import Any

from primitives.blocks import ShardBlock
from primitives.genesis import Genesis
from primitives.headers import EMPTY_TRIE_ROOT, ShardHeader
from primitives.receipts import CrossShardReceipt, empty_summary
from shard.engine.encoding import EMPTY_BLOOM
from shard.engine.list_root import list_root
from shard.executor.blocks.rules import genesis_header
from shard.executor.blocks.terms import next_base_fee
from shard.results import BlockResult
from shard.transactions import Transaction, decode_transaction, recover_sender
from shard.views import big
from shardnet.simulator.executors.ledger import Ledger, State, genesis_state


@dataclass(frozen=True, slots=True)
class Block:
    """A block that the stand-in executor (a fast model without an EVM) has executed, with its post-state."""

    result: BlockResult
    body: bytes
    header: ShardHeader
    state: State
    received: int
    sent: tuple[CrossShardReceipt, ...]
    users: tuple[tuple[bytes, bytes], ...]
    """The block's user transactions, as (signed bytes, sender)."""

    def ranges(self, before: State) -> dict[int, tuple[int, int]]:
        """Return the [start, end) nonce range of the receipts that this block sent, by destination. `before` is the parent's state."""
        pairs = enumerate(zip(before.summary.outgoing, self.state.summary.outgoing, strict=True))
        return {chain: (old.count, new.count) for chain, (old, new) in pairs if old.count != new.count}


def decode_with_sender(raw: bytes) -> tuple[Transaction, bytes]:
    """Decode a transaction and recover its sender. Raise `InvalidTransaction` if it is malformed."""
    decoded = decode_transaction(raw)
    return decoded, bytes(recover_sender(decoded))


class BlockCache:
    """Execution results shared by all nodes of a simulation, so that each block is executed only once."""

    def __init__(self, genesis: Genesis) -> None:
        self.genesis = genesis
        self.blocks: dict[bytes, Block] = {}
        """Executed blocks, keyed by their encoding."""
        self.transaction = functools.cache(decode_with_sender)
        self.first = {shard: self._first(shard) for shard in range(genesis.parameters.shard_count)}

    def _first(self, shard: int) -> Block:
        genesis = self.genesis
        summary = empty_summary(self.genesis.parameters.shard_count)
        accounts = {a.address: (a.nonce, a.balance) for a in genesis.accounts if a.shards is None or shard in a.shards}
        state = genesis_state(accounts, summary)
        header = genesis_header(genesis.parameters, genesis.timestamp, state.root, summary)
        result = BlockResult(
            hash=header.hash(),
            parent=header.parent_hash,
            number=0,
            timestamp=header.timestamp,
            header=header.encode(),
            summary=summary.encode(),
            gas_used=0,
            base_fee=big(header.base_fee_per_gas),
            next_base_fee=big(next_base_fee(header)),
            transaction_hashes=(),
            senders={},
            execution_ms=0,
            supply=big(sum(wei for _, wei in accounts.values())),
        )
        return Block(
            result=result, body=ShardBlock(header.encode(), (), ()).encode(), header=header, state=state, received=0, sent=(), users=()
        )

    def finish(self, ledger: Ledger, receipts: Sequence[CrossShardReceipt], transactions: Sequence[bytes]) -> tuple[State, Any]:
        """Return the state after a block, and the header fields that result from its execution."""
        state = ledger.finish()
        form = self.genesis.parameters.receipt_form
        leaves = [*(receipt.transaction_bytes(form) for receipt in receipts), *transactions]
        root = list_root(leaves) if leaves else EMPTY_TRIE_ROOT
        return state, SimpleNamespace(
            state_root=state.root,
            transactions_root=root,
            receipts_root=root,
            logs_bloom=EMPTY_BLOOM,
            gas_used=ledger.gas_used,
            requests_hash=ledger.before.summary.requests_hash() if state is ledger.before else state.summary.requests_hash(),
        )

    def store(self, header: ShardHeader, body: bytes, ledger: Ledger, state: State, received: int, transactions: Sequence[bytes]) -> Block:
        users = tuple((raw, self.transaction(raw)[1]) for raw in transactions)
        senders = {sender: state.accounts[sender] for _, sender in users}
        result = BlockResult(
            hash=header.hash(),
            parent=header.parent_hash,
            number=header.number,
            timestamp=header.timestamp,
            header=header.encode(),
            summary=state.summary.encode(),
            gas_used=header.gas_used,
            base_fee=big(header.base_fee_per_gas),
            next_base_fee=big(next_base_fee(header)),
            transaction_hashes=tuple(self.transaction(raw)[0].hash for raw in transactions),
            senders={sender: (nonce, big(wei)) for sender, (nonce, wei) in senders.items()},
            execution_ms=0,
            supply=big(sum(wei for _, wei in state.accounts.values())),
        )
        block = Block(result=result, body=body, header=header, state=state, received=received, sent=tuple(ledger.sent), users=users)
        return self.blocks.setdefault(body, block)
