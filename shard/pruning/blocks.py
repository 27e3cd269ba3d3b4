"""Deletes the canonical blocks below a shard's oldest retained height, with their receipts and index entries."""

from __future__ import annotations

from collections.abc import Iterator

from primitives.rules import Rules
from shard.database import Item
from shard.database.interface import prefix_end
from shard.engine.interface import ANCESTORS_MAX
from shard.executor.store import schema
from shard.executor.store.index import entries_of
from shard.executor.store.pages import transaction_keys
from shard.executor.store.skipped import range_key
from shard.executor.store.store import BlockStore
from shard.transactions.encoding import may_be_impersonated

HEADERS_KEPT = ANCESTORS_MAX + 2
"""Number of headers that stay below the oldest whole block. BLOCKHASH reads them, and a joining peer requests them."""


def first_undeleted(store: BlockStore) -> int:
    """Return the height of the oldest block whose transactions are still stored, apart from genesis."""
    stored = store.database.get(schema.PRUNED_KEY)
    return max(1, store.begins) if stored is None else int.from_bytes(stored, "big")


def begin_history_at(store: BlockStore, height: int) -> None:
    """Make all reads of blocks below `height` fail from now on. Call `delete_blocks` afterwards to remove those blocks."""
    items: list[Item] = [(schema.PRUNED_KEY, first_undeleted(store).to_bytes(8, "big")), (schema.BEGINS_KEY, height.to_bytes(8, "big"))]
    store.database.write_batch(items, sync=False)
    store.begins = height


def delete_blocks(store: BlockStore, rules: Rules) -> Iterator[None]:
    """Delete the blocks that are too old to keep, oldest first. Yield after each block, so that the caller can pause."""
    for height in store.skipped.other_heights(first_undeleted(store), store.begins):
        keys = [*_content_keys(store, height, rules), *_edit_keys(store, height - 1), *_header_keys(store, height - HEADERS_KEPT)]
        if (skipped := store.skipped.at(height - 1)) is not None:  # The skipped heights would have deleted these headers.
            keys += [key for older in range(skipped.first - HEADERS_KEPT, skipped.first) for key in _header_keys(store, older)]
        items: list[Item] = [(key, None) for key in keys]
        store.database.write_batch([*items, store.header_only(height), (schema.PRUNED_KEY, (height + 1).to_bytes(8, "big"))], sync=False)
        yield
    if first_undeleted(store) < store.begins:  # The history begins in a skipped range.
        store.database.write_batch([(schema.PRUNED_KEY, store.begins.to_bytes(8, "big"))], sync=False)


def _content_keys(store: BlockStore, height: int, rules: Rules) -> list[bytes]:
    block_hash = store.canonical(height)
    assert block_hash is not None, "a header outlives its block's content"
    transactions = tuple(store.transactions(block_hash))
    keys = [table + block_hash for table in (b"B", b"O", schema.LOAD_TABLE)]
    keys += transaction_keys(store.database, block_hash)
    keys += [b"I" + one.hash for one in transactions if not _is_repeated(store, one, block_hash, rules)]
    keys += [key for key, _ in entries_of(height, transactions)]
    keys += [b"P" + sent.id for sent in store.block_outgoing(block_hash)]
    return keys


def _is_repeated(store: BlockStore, transaction: schema.StoredTransaction, block_hash: bytes, rules: Rules) -> bool:
    """Return whether a later block contains the same transaction. If so, pruning must keep the transaction's index entry.

    This happens only on development chains, which allow transactions from contract addresses. Moving a contract between shards can lower
    its nonce, so the same transaction can be mined twice. If a developer may lower nonces, so can a signed one.
    """
    may_repeat = rules.allows_lower_nonce or may_be_impersonated(transaction.raw)
    return may_repeat and (store.locate(transaction.hash) or (block_hash,))[0] != block_hash


def _edit_keys(store: BlockStore, height: int) -> list[bytes]:
    block_hash = store.canonical(height) if height > 0 else None
    if block_hash is None or store.database.get(schema.EDITS_TABLE + block_hash) is None:
        return []
    prefix = schema.EDITS_TABLE + block_hash
    return [key for key, _ in store.database.iterate(prefix, prefix_end(prefix))]


def _header_keys(store: BlockStore, height: int) -> list[bytes]:
    block_hash = store.canonical(height) if height > 0 else None
    if block_hash is None or store.is_genesis(block_hash):
        return []
    keys = [schema.height_key(height), b"R" + block_hash]
    return keys if store.skipped.at(height - 1) is None else [*keys, range_key(height)]
