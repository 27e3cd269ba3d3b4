"""Pruning of the node's own store, and checkpoints for peers that lack the removed blocks (docs/contributing/decisions/storage.md).

- `bounds` reports the oldest stored beacon block, and which beacon blocks the shards still need.
- `pruning` lists the records to delete. `node.driver.pruning` writes its batches.
- `checkpoints` saves, recomputes and serves a beacon state. `node.core.checkpoint_sync` is the receiving side.
- `checkpoint_start` says when the operator wants a checkpoint, although peers have the blocks.
- `gaps` remembers the blocks that a checkpoint skipped. `node.core.backfill` fetches them.
- `joiners` delays pruning while a peer downloads a shard's state.

Invariant: pruning never deletes a beacon committee's last block, that block's finalization, or the proof of the next committee.
Receipt proofs, bridges and new nodes need these records to verify every committee change since genesis. A node that started from a
checkpoint on request has them only from its trusted block on (`bounds.lineage_begins`).
"""
